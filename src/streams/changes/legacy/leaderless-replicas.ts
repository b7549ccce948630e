/**
 * Finds the watched replicas of this node that have had no leader for seconds. Watchers before release 0.7.0 expect no confirmed progress, and
 * would stay on a cut-off replica for ever. The node therefore turns them away, and they continue on another replica.
 */
import type { ShardId } from "../../../foundation/base/ids.ts";
import type { Clock, Timer } from "../../../foundation/ports/clock.ts";
import type { Replicas } from "../../../requests/replica/shard-service.ts";

const CHECK_MS = 1_000;
/** An ordinary election takes fewer checks. */
const CHECKS_MAX = 3;

export class LeaderlessReplicas {
  readonly #shards: Pick<Replicas, "group">;
  readonly #clock: Pick<Clock, "setTimer">;
  readonly #onLeaderless: (shard: ShardId) => void;
  /** For each shard that an old watcher has subscribed to, the number of consecutive checks without a leader. */
  readonly #checks = new Map<ShardId, number>();
  #timer: Timer | null = null;

  constructor(
    shards: Pick<Replicas, "group">,
    clock: Pick<Clock, "setTimer">,
    onLeaderless: (shard: ShardId) => void,
  ) {
    this.#shards = shards;
    this.#clock = clock;
    this.#onLeaderless = onLeaderless;
  }

  /** Returns whether an old watcher may subscribe to `shard`, and checks the replica from now on. */
  admits(shard: ShardId): boolean {
    const checks = this.#checks.get(shard) ?? 0;
    this.#checks.set(shard, checks);
    this.#timer ??= this.#clock.setTimer(CHECK_MS, () => this.#check());
    return checks < CHECKS_MAX;
  }

  close(): void {
    this.#timer?.cancel();
  }

  #check(): void {
    for (const [shard, checks] of this.#checks) {
      const raft = this.#shards.group(shard)?.raft;
      if (raft === undefined) this.#checks.delete(shard);
      else this.#checks.set(shard, raft.leader === null ? checks + 1 : 0);
      if (this.#checks.get(shard) === CHECKS_MAX) this.#onLeaderless(shard);
    }
    this.#timer = this.#checks.size === 0 ? null : this.#clock.setTimer(CHECK_MS, () => this.#check());
  }
}
