/**
 * Keeps forwarded requests from overtaking a write that was not applied. A lane sends its requests without waiting, so a node may refuse the
 * first write as a follower and be the leader when the second arrives. The lane will then send both again, in a new round. Until that round
 * arrives, the node refuses the rest of the old one.
 */
import type { ShardId } from "../../foundation/base/ids.ts";
import type { Channel } from "../../network/transport/channel.ts";

/** The round of a request that names none. It is never fenced. */
export const NO_ROUND = -1;

export class RoundFences {
  /** The latest round of each of a peer's lanes in which a write has failed. */
  readonly #failed = new WeakMap<Channel, Map<ShardId, number>>();

  fence(channel: Channel, shard: ShardId, round: number): void {
    if (round === NO_ROUND || !channel.isOpen) return;
    const rounds = this.#failed.get(channel) ?? new Map<ShardId, number>();
    rounds.set(shard, Math.max(round, rounds.get(shard) ?? round));
    this.#failed.set(channel, rounds);
  }

  /** Whether a request of `round` must be refused. Rounds of one lane arrive in ascending order. */
  refuses(channel: Channel, shard: ShardId, round: number): boolean {
    return round !== NO_ROUND && round <= (this.#failed.get(channel)?.get(shard) ?? NO_ROUND);
  }
}
