import type { ShardId } from "../../base/ids.ts";
import { VALUE_BYTES_MAX } from "../../base/limits.ts";
import type { Random } from "../../base/random.ts";
import { Restart } from "../../shard/cross-shard/task.ts";
import { plannedBytesOf } from "../../shard/cross-shard/workspace.ts";
import type { ShardCommands } from "../../shard/execution/command-table.ts";
import { isLimitReply, LimitExceeded } from "../../shard/metering/limit-replies.ts";
import type { ErrorReply, Reply } from "../../shard/reply.ts";
import { discardOp, type StageOp } from "../../shard/transactions/stage-op.ts";
import { mayStepGrow, type Step } from "../../shard/transactions/step.ts";
import { packCollection } from "../../store/engine/packed-collection.ts";
import { collectionKindOf, plainBytesOf } from "../../store/value-table.ts";
import { misplacedError } from "../pending-request.ts";
import type { ShardPart } from "../transactions/shard-parts.ts";
import type { ShardWrites } from "../transactions/shard-writes.ts";
import { unchanged } from "../transactions/two-phase-coordinator.ts";

/** A piece has this share of the largest part that is sent whole. */
const PIECE_SHARE = 1 / 24;
const DISCARD_TIMEOUT_MS = 5_000;

export interface StagingDeps {
  readonly commands: ShardCommands;
  readonly random: Random;
  /** A larger part is staged. */
  readonly partBytesMax: number;
}

export class Staging {
  readonly #writes: ShardWrites;
  readonly #deps: StagingDeps;
  readonly #shardCount: number;
  readonly #begun: { readonly shard: ShardId; readonly id: number }[] = [];

  constructor(writes: ShardWrites, deps: StagingDeps) {
    this.#writes = writes;
    this.#deps = deps;
    this.#shardCount = writes.shardMap.count;
  }

  isNeeded({ steps, conditions }: ShardPart): boolean {
    // Without conditions, nothing would name the keys to lock. Such a part only flushes.
    if (conditions.length === 0) return false;
    const keyBytes = conditions.reduce((sum, { key }) => sum + key.length, 0);
    return (
      keyBytes + bytesOfSteps(steps) > this.#deps.partBytesMax ||
      steps.some(
        ({ command }) => command?.type === "put-value" && plainBytesOf(command.value ?? "") > VALUE_BYTES_MAX,
      )
    );
  }

  /** Resolves with `part` as it is to be committed. Rejects with {@link Restart}, {@link LimitExceeded} or an unambiguous `CremaError`. */
  async stage(part: ShardPart, deadlineMs: number): Promise<ShardPart> {
    const { commands, random, partBytesMax } = this.#deps;
    const { shard, conditions } = part;
    const steps = part.steps.filter(({ command }) => command?.type !== "hold");
    const id = random.nextU32() * 2 ** 16 + (random.nextU32() >>> 16);
    const growing = steps.filter((step) => mayStepGrow(step, commands));
    const entries = growing.length === 0 ? 0 : conditions.filter(({ version }) => version === 0).length;
    const growth = { bytes: bytesOfSteps(growing), entries };
    this.#begun.push({ shard, id });
    let pieces = 0;
    for (const content of piecesOf(steps, Math.ceil(partBytesMax * PIECE_SHARE))) {
      // The piece would wait for its shard to split, which may wait for the locks of this attempt.
      if (this.#writes.shardMap.count !== this.#shardCount) throw misplacedError(shard);
      const keepMs = Math.max(1, Math.ceil(deadlineMs - this.#writes.nowMs));
      const op: StageOp = { type: "stage", id, piece: pieces++, keepMs, growth, ...content };
      const reply = await new Promise<Reply>((resolve, reject) =>
        this.#writes.send(shard, op, deadlineMs, {
          reply: resolve,
          fail: (error) => reject(unchanged(error)),
        }),
      );
      if (isLimitReply(reply)) throw new LimitExceeded(reply as ErrorReply);
      if (reply !== 1) throw new Restart("changed");
    }
    return pieces === 0 ? part : { ...part, staged: { id, pieces } };
  }

  /** Drops the pieces that no transaction is prepared with. If that fails, they expire. */
  discard(): void {
    for (const { shard, id } of this.#begun.splice(0))
      this.#writes.send(shard, discardOp(id), this.#writes.nowMs + DISCARD_TIMEOUT_MS, {
        reply: () => {},
        fail: () => {},
      });
  }
}

function bytesOfSteps(steps: readonly Step[]): number {
  return steps.reduce((sum, { command }) => sum + (command === null ? 0 : plannedBytesOf(command)), 0);
}

function* piecesOf(all: readonly Step[], pieceBytes: number): Generator<Pick<StageOp, "steps" | "members">> {
  let steps: Step[] = [];
  let bytes = 0;
  for (const step of all) {
    const stepBytes = bytesOfSteps([step]);
    if (steps.length > 0 && bytes + stepBytes > pieceBytes) {
      yield { steps, members: "" };
      steps = [];
      bytes = 0;
    }
    const { command } = step;
    if (
      stepBytes > pieceBytes &&
      command?.type === "put-value" &&
      command.value !== null &&
      typeof command.value !== "string"
    ) {
      yield { steps: [{ ...step, command: { ...command, value: null } }], members: "" };
      for (const members of collectionKindOf(command.value).split(command.value, pieceBytes, false))
        yield { steps: [], members: packCollection(members) };
    } else {
      steps.push(step);
      bytes += stepBytes;
    }
  }
  if (steps.length > 0) yield { steps, members: "" };
}
