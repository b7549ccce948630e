/**
 * The pieces of large transactions that a shard has received and not applied. They are replicated state, but invisible to reads.
 * A collection is assembled as its pieces arrive, so that the commit only swaps it in.
 * @see docs/decisions/0033-transactions.md
 */

import { STRING_BYTES_MAX } from "../../../foundation/base/limits.ts";
import { PagedString } from "../../store/collections/paged-string.ts";
import { unpackCollection } from "../../store/engine/packed-collection.ts";
import { collectionKindOf } from "../../store/value-table.ts";
import { attachValues, type DetachedValue } from "../long-strings/op-values.ts";
import { FAULTS, type Reply } from "../reply.ts";
import type { ShardState } from "../shard-state.ts";
import type { StagedRef } from "./part-options.ts";
import type { StageOp } from "./stage-op.ts";
import type { Step } from "./step.ts";
import type { StagedRecord } from "./transaction-records.ts";

interface StagedPart {
  /**
   * The pieces are kept for snapshots, because a collection cannot be split before it is complete. A piece of a long string is kept without
   * its bytes, which lie in `values` from `start` to `end`.
   */
  readonly pieces: (StageOp & { readonly start?: number; readonly end?: number })[];
  readonly steps: Step[];
  /** Long strings by slot, and their total length. */
  readonly values: Map<number, DetachedValue>;
  valueBytes: number;
  /** The machine time at which the part expires. */
  untilMs: number;
}

export class StagedParts {
  readonly #parts = new Map<number, StagedPart>();

  get size(): number {
    return this.#parts.size;
  }

  /** Returns the growth that all parts but `id` have announced. A piece is accepted only if its part fits beside that. */
  growthBeside(id: number | null): number {
    let bytes = 0;
    for (const [other, { pieces }] of this.#parts) if (other !== id) bytes += pieces[0]?.growth.bytes ?? 0;
    return bytes;
  }

  /** Returns the bytes of long strings that have arrived for all parts but `id`, and those that their first pieces have announced. */
  valueBytesBeside(id: number | null): {
    readonly parts: number;
    readonly arrived: number;
    readonly announced: number;
  } {
    let [parts, arrived, announced] = [0, 0, 0];
    for (const [other, { pieces, values, valueBytes }] of this.#parts) {
      if (other === id || values.size === 0) continue;
      parts++;
      arrived += valueBytes;
      announced += pieces[0]?.growth.bytes ?? 0;
    }
    return { parts, arrived, announced };
  }

  /** Returns as much as has arrived of the long string in `slot` of part `id`. The caller must not change it. */
  valueAt(id: number, slot: number): PagedString | undefined {
    return this.#parts.get(id)?.values.get(slot)?.value;
  }

  apply(shard: ShardState, op: StageOp): Reply {
    if (op.keepMs === 0) {
      const part = this.#parts.get(op.id);
      if (part !== undefined) part.untilMs = 0;
      return 1;
    }
    const bytes = op.growth.bytes > 0 ? op.growth.bytes + this.growthBeside(op.id) : 0;
    const entries = op.growth.entries;
    if (!shard.hasRoomFor(entries)) return FAULTS["shard-full"];
    return (
      shard.entryMeter.refusalOfGrowth(bytes, entries) ??
      Number(this.add(op, shard.machineTimeMs + op.keepMs))
    );
  }

  /** Returns false if `op` does not continue its part. */
  add(op: StageOp, untilMs: number): boolean {
    const part: StagedPart = this.#parts.get(op.id) ?? {
      pieces: [],
      steps: [],
      values: new Map(),
      valueBytes: 0,
      untilMs,
    };
    if (op.piece !== part.pieces.length || !addContent(part, op)) return false;
    for (const step of op.steps) part.steps.push(step);
    const end = op.target === undefined ? undefined : part.values.get(op.target.slot)?.value.length;
    part.pieces.push(end === undefined ? op : { ...op, members: "", start: end - op.members.length, end });
    part.untilMs = untilMs;
    this.#parts.set(op.id, part);
    return true;
  }

  isComplete({ id, pieces }: StagedRef): boolean {
    return this.#parts.get(id)?.pieces.length === pieces;
  }

  /** `steps` with the long strings that were staged for them. */
  withValues({ id }: StagedRef, steps: readonly Step[]): readonly Step[] {
    const part = this.#parts.get(id);
    return part === undefined ? steps : attachValues(steps, part.values);
  }

  /** Removes a part. Returns the steps `before` it and its own, with their long strings. */
  take(staged: StagedRef, before: readonly Step[] = []): readonly Step[] {
    const { id } = staged;
    const steps = this.withValues(staged, [...before, ...(this.#parts.get(id)?.steps ?? [])]);
    this.#parts.delete(id);
    return steps;
  }

  /** The parts that have expired at `machineMs`. */
  expired(machineMs: number): StagedRef[] {
    return [...this.#parts]
      .filter(([, { untilMs }]) => untilMs <= machineMs)
      .map(([id, { pieces }]) => ({ id, pieces: pieces.length }));
  }

  records(): StagedRecord[] {
    return [...this.#parts.values()].flatMap(({ pieces, values, untilMs }) => {
      const copies = new Map([...values].map(([slot, { value }]) => [slot, value.copy()]));
      return pieces.map(({ start = 0, end = 0, ...op }): StagedRecord => {
        const value = op.target && copies.get(op.target.slot);
        if (value === undefined) return { type: "staged", command: op, untilMs };
        // The bytes are copied only when the snapshot reaches this record.
        const command = {
          ...op,
          get members() {
            return value.slice(start, end);
          },
        };
        return { type: "staged", command, untilMs };
      });
    });
  }
}

function addContent(part: StagedPart, op: StageOp): boolean {
  const { target, members } = op;
  if (target === undefined) return members === "" || addMembers(part.steps, members);
  const leftBytes = (part.pieces[0] ?? op).growth.bytes - part.valueBytes;
  const staged = part.values.get(target.slot) ?? { ...target, value: new PagedString(leftBytes) };
  const { key, value } = staged;
  // Clients stage values too, so a part must keep to the size for which its first piece was admitted.
  const isAdmitted = members.length <= leftBytes;
  if (!isAdmitted || key !== target.key || value.length + members.length > STRING_BYTES_MAX) return false;
  value.set(value.length, members);
  part.values.set(target.slot, staged);
  part.valueBytes += members.length;
  return true;
}

function addMembers(steps: Step[], packed: string): boolean {
  const last = steps.at(-1);
  if (last?.command?.type !== "put-value") return false;
  const { value } = last.command;
  const members = unpackCollection(packed);
  const kind = collectionKindOf(members);
  if (value === null) steps[steps.length - 1] = { ...last, command: { ...last.command, value: members } };
  else if (kind.is(value)) kind.join(value, members);
  else return false;
  return true;
}
