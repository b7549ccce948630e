/** Holds back the writes to a shard while a consumer that asked for this is about to fall out of its backlog. */
import type { CreditSource } from "../../../consensus/host/catch-up/credit-source.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import type { ChangeLog } from "./change-log.ts";
import type { ServedConsumers } from "./served-consumers.ts";

const NO_CREDIT: CreditSource = Object.freeze({ cause: "consumer", covers: () => false });

export interface BrakeDeps {
  readonly consumers: ServedConsumers;
  readonly backlogBytes: number;
  readonly creditSourcesOf: (shard: ShardId) => Set<CreditSource> | undefined;
  /** Returns the backlog of a shard, or null unless this node leads it. */
  readonly ledLog: (shard: ShardId) => ChangeLog | null;
}

export class WriterBrake {
  /** The shards whose writes wait. */
  readonly slowed = new Set<ShardId>();
  readonly #deps: BrakeDeps;
  /** The logs in which some consumer holds frames. */
  readonly #held = new Map<ShardId, ChangeLog>();
  /** The shards with a hold, also one that takes effect only when this node leads them, such as the child of a split. */
  readonly #watched = new Set<ShardId>();

  constructor(deps: BrakeDeps) {
    this.#deps = deps;
  }

  /** Called when the log of `shard` has changed. */
  advanced(shard: ShardId): void {
    if (this.#watched.has(shard)) this.update(shard);
  }

  /** Recomputes whether writes to `shard` wait, as after a change of a hold. All held frames together may take half of the backlog. */
  update(shard: ShardId): void {
    const { consumers, backlogBytes, creditSourcesOf, ledLog } = this.#deps;
    const before = this.#held.get(shard);
    if (before !== undefined) before.heldAfter = null;
    for (const shards of [this.#held, this.#watched, this.slowed]) shards.delete(shard);
    creditSourcesOf(shard)?.delete(NO_CREDIT);
    const sequences = [...consumers.values()].flatMap(({ holds }) => holds.get(shard) ?? []);
    if (sequences.length > 0) this.#watched.add(shard);
    const log = ledLog(shard);
    // A consumer that has lost its place gains nothing from waiting writers.
    const oldest = Math.min(...sequences.filter((each) => log !== null && each >= log.base.sequence));
    if (log === null || oldest === Number.POSITIVE_INFINITY) return;
    log.heldAfter = oldest;
    this.#held.set(shard, log);
    if (log.bytesAfter(oldest) <= backlogBytes / 2 / this.#held.size) return;
    this.slowed.add(shard);
    creditSourcesOf(shard)?.add(NO_CREDIT);
  }
}
