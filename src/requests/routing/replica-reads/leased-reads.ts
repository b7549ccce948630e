/**
 * Decides which linearizable reads the replica on this node may answer at once under its lease. They do not enter the lane, where they would
 * wait for the writes of other callers.
 * @see docs/decisions/0076-read-leases.md
 */

import type { ShardId } from "../../../foundation/base/ids.ts";
import type { Clock } from "../../../foundation/ports/clock.ts";
import type { Query } from "../../../storage/shard/query.ts";
import type { Replicas } from "../../replica/shard-service.ts";
import type { Lanes } from "../lanes.ts";

/**
 * A program that awaits reads in a loop never returns to the event loop while they are answered at once, and its node would receive no
 * writes. After this many reads in one turn, the next goes through the lane.
 */
const READS_PER_TURN_MAX = 4_096;

export class LeasedReads {
  readonly #shards: Replicas;
  readonly #lanes: Lanes;
  readonly #clock: Clock;
  #recentReads = 0;

  constructor(shards: Replicas, lanes: Lanes, clock: Clock) {
    this.#shards = shards;
    this.#lanes = lanes;
    this.#clock = clock;
  }

  /** Whether a read may skip the lane. `ordered` is its query if it must follow this node's writes of its keys. */
  admits(shard: ShardId, ordered: Query | null): boolean {
    const cache = this.#shards.machine(shard)?.cache;
    // During a split or merge, the shard must first confirm the layout by which this node routes.
    if (cache === undefined || !this.#lanes.handover.admits(this.#lanes.of(shard))) return false;
    if (ordered === null) return true;
    // The reset is scheduled at half the limit, so most turns need no callback.
    if (++this.#recentReads === READS_PER_TURN_MAX / 2)
      this.#clock.defer(() => {
        this.#recentReads = 0;
      });
    return this.#recentReads <= READS_PER_TURN_MAX && !this.#lanes.of(shard).mayChange(ordered, cache);
  }
}
