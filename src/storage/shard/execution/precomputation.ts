/**
 * A long call that is gone through before its entry is applied. It reads the shard and changes nothing: what it would
 * change is noted, and carried out at once when the entry is applied.
 *
 * Each replica may rehearse a call or not. What is carried out is what the call would have done, because it is used
 * only if all that it has read still has the same versions, and the same numbers were drawn before it.
 */

import type { DeterministicRandom } from "../../store/deterministic-random.ts";
import { dueHashOf } from "../../store/keyspace.ts";
import { bytesOf, collectionKindOf, isString, type StoredValue } from "../../store/value-table.ts";
import type { Work } from "../../store/work.ts";
import { DeferredCharges, type MeteredCharges } from "../metering/call-charges.ts";
import { TOO_MUCH_MEMORY } from "../metering/entry-meter.ts";
import { ErrorReply, type Reply, replyMemoryBytes } from "../reply.ts";
import type { ShardState } from "../shard-state.ts";
import {
  type CommandInvocation,
  type ExecutionStage,
  type PlannedChange,
  ShardContext,
} from "./shard-context.ts";

/** The entry that a call belongs to, and what earlier calls of it will have done. */
export interface ComingEntry {
  readonly index: number;
  readonly timeMs: number;
  readonly chance: DeterministicRandom;
  /** The newest planned changes by key. */
  readonly planned: Map<string, Planned>;
}

/** The version that a planned change has given its key: known once it is carried out. */
interface Planned {
  readonly value: StoredValue | undefined;
  version: number | null;
}

interface Look {
  readonly key: string;
  /** 0: the key was absent. */
  readonly version: number | Planned;
}

export class Precomputation implements ExecutionStage {
  /** What the call has charged while it ran. */
  readonly charges: DeferredCharges;
  readonly #shard: ShardState;
  readonly #call: CommandInvocation;
  readonly #entry: ComingEntry;
  readonly #looks = new Map<string, Look>();
  readonly #changes: (readonly [PlannedChange, Planned])[] = [];
  readonly #seedsBefore: number;
  #seeds = 0;
  #reply: Reply = null;

  constructor(shard: ShardState, call: CommandInvocation, entry: ComingEntry) {
    this.charges = new DeferredCharges(shard.entryMeter);
    this.#shard = shard;
    this.#call = call;
    this.#entry = entry;
    this.#seedsBefore = entry.chance.drawnFor(entry.index);
  }

  /** Goes through the call, which `begin` starts or does at once. The shard must not change before it is done. */
  *run(begin: () => Work<Reply> | Reply): Work<void> {
    // What was looked at to find out how long it takes does not count.
    this.#looks.clear();
    const begun = begin();
    this.#reply = isWork(begun) ? yield* begun : begun;
  }

  /** Memory that its reply and its new values take until the entry is applied. */
  get resultBytes(): number {
    let bytes = replyMemoryBytes(this.#reply);
    for (const [{ value, isNew }] of this.#changes) if (isNew && value !== null) bytes += bytesOf(value);
    return bytes;
  }

  valueOf(key: string): StoredValue | undefined {
    const planned = this.#entry.planned.get(key);
    const entry = planned === undefined ? this.#shard.keyspace.get(key) : undefined;
    const isThere = entry !== undefined && this.#shard.keyspace.expiryOf(entry) > this.#entry.timeMs;
    if (!this.#looks.has(key))
      this.#looks.set(key, { key, version: planned ?? (isThere ? entry.version : 0) });
    return planned === undefined ? (isThere ? entry.value : undefined) : planned.value;
  }

  nextSeed(): number {
    this.#seeds++;
    return this.#entry.chance.next(this.#entry.index, this.#entry.timeMs);
  }

  change(change: PlannedChange): void {
    const { key, value } = change;
    const isThere =
      typeof value === "string" || (value !== null && collectionKindOf(value).sizeOf(value) > 0);
    const planned: Planned = { value: isThere ? value : undefined, version: null };
    this.#changes.push([change, planned]);
    this.#entry.planned.set(key, planned);
  }

  /** Does what was rehearsed, as a part of its entry; undefined when the shard is not as it was, or the meter may refuse the call. */
  carryOut(charges: MeteredCharges): Reply | undefined {
    const shard = this.#shard;
    const { steps, bytes, refusal } = this.charges;
    if (refusal !== null || this.#reply === TOO_MUCH_MEMORY || !charges.admits(steps, bytes))
      return undefined;
    if (this.#seeds > 0 && shard.seedsDrawn !== this.#seedsBefore) return undefined;
    for (const { key, version } of this.#looks.values()) {
      // The call has not seen that fields have expired. `live` would remove some, which other replicas do not.
      const entry = shard.keyspace.get(key);
      if (entry !== undefined && dueHashOf(shard.keyspace, entry, shard.machineTimeMs) !== null)
        return undefined;
      const expected = typeof version === "number" ? version : version.version;
      if ((shard.live(key)?.version ?? 0) !== expected) return undefined;
    }
    charges.spend(steps, bytes);
    shard.skipSeeds(this.#seeds);
    const call = new ShardContext(shard, this.#call, true);
    for (const [change, planned] of this.#changes) {
      const refused = this.#change(call, change);
      if (refused instanceof ErrorReply) return refused;
      planned.version = shard.keyspace.get(change.key)?.version ?? 0;
    }
    return this.#reply;
  }

  #change(call: ShardContext, { key, value, isNew, event }: PlannedChange): ErrorReply | null | undefined {
    if (isString(value)) return call.put(key, value);
    if (value === null) call.remove(key);
    else if (isNew) return call.store(key, collectionKindOf(value), value);
    else call.replace(key, collectionKindOf(value), value, event);
    return null;
  }
}

function isWork(begun: Work<Reply> | Reply): begun is Work<Reply> {
  return typeof begun === "object" && begun !== null && "next" in begun;
}
