/** Holds back the writes to a shard while a consumer that asked for this is about to fall out of its backlog. */
import type { ShardId } from "../../../foundation/base/ids.ts";
import type { ChangeLog } from "./change-log.ts";
import type { ServedConsumers } from "./served-consumers.ts";

export interface BrakeDeps {
  readonly consumers: ServedConsumers;
  readonly backlogBytes: number;
  /** The shards whose writes wait. */
  readonly slowed: Set<ShardId>;
  /** Returns the backlog of a shard, or null unless this node leads it. */
  readonly ledLog: (shard: ShardId) => ChangeLog | null;
}

export class WriterBrake {
  readonly #deps: BrakeDeps;
  /** The logs in which some consumer holds frames. */
  readonly #held = new Map<ShardId, ChangeLog>();
  /** Shards with a hold that takes effect when this node leads them, such as the child of a split. */
  readonly #notLed = new Set<ShardId>();

  constructor(deps: BrakeDeps) {
    this.#deps = deps;
  }

  /** Called when the log of `shard` has changed. */
  advanced(shard: ShardId): void {
    if (this.#held.has(shard) || this.#notLed.has(shard)) this.update(shard);
  }

  /** Recomputes whether writes to `shard` wait, as after a change of a hold. All held frames together may take half of the backlog. */
  update(shard: ShardId): void {
    const { consumers, backlogBytes, slowed, ledLog } = this.#deps;
    const before = this.#held.get(shard);
    if (before !== undefined) before.heldAfter = null;
    this.#held.delete(shard);
    slowed.delete(shard);
    const log = ledLog(shard);
    this.#notLed.delete(shard);
    if (log === null) {
      for (const { holds } of consumers.values()) if (holds.has(shard)) this.#notLed.add(shard);
      return;
    }
    let oldest = Number.POSITIVE_INFINITY;
    for (const { holds } of consumers.values()) {
      const sequence = holds.get(shard) ?? -1;
      // A consumer that has lost its place gains nothing from waiting writers.
      if (sequence >= log.base.sequence) oldest = Math.min(oldest, sequence);
    }
    if (oldest === Number.POSITIVE_INFINITY) return;
    log.heldAfter = oldest;
    this.#held.set(shard, log);
    if (log.bytesAfter(oldest) > backlogBytes / 2 / this.#held.size) slowed.add(shard);
  }
}
