/** The leader's duties for the locks of its shards: it ends expired tickets and leases, and drops the waiters of processes that are gone. */

import type { MultiRaft } from "../../consensus/host/multi-raft.ts";
import { type ShardId, shardOfGroup } from "../../foundation/base/ids.ts";
import { IDLE, SOON } from "../../foundation/scheduler/tasks.ts";
import { SWEEP_ITEMS_MAX } from "../../storage/shard/locks/lock-table.ts";
import { ShardMachine } from "./shard-machine.ts";
import type { ShardService } from "./shard-service.ts";

export class LockSweep {
  readonly #groups: MultiRaft;
  readonly #service: ShardService;
  /** Shards whose last sweep is not decided yet. */
  readonly #underWay = new Set<ShardId>();
  readonly #leasesUnderWay = new Set<ShardId>();

  constructor(groups: MultiRaft, service: ShardService) {
    this.#groups = groups;
    this.#service = service;
  }

  /** Checks the shards that have locks. Returns the delay until its next run. */
  run(): number {
    let delayMs = IDLE;
    for (const group of this.#groups.groups()) {
      const { machine } = group;
      if (!(machine instanceof ShardMachine)) continue;
      const { cache, lockQuestions } = machine;
      if (lockQuestions.size === 0 && cache.locks.size === 0 && cache.locks.leases.size === 0) continue;
      if (!group.isReadyLeader) {
        lockQuestions.drop();
        continue;
      }
      delayMs = SOON;
      lockQuestions.release(cache, group.machineClock.nowMs());
      this.#sweep(shardOfGroup(group.id));
      this.#sweepLeases(shardOfGroup(group.id));
    }
    return delayMs;
  }

  #sweepLeases(shard: ShardId): void {
    const [group, machine] = [this.#service.group(shard), this.#service.machine(shard)];
    if (group?.isReadyLeader !== true || machine === undefined || this.#leasesUnderWay.has(shard)) return;
    if (!machine.cache.locks.leases.isDue(group.machineClock.nowMs())) return;
    this.#leasesUnderWay.add(shard);
    this.#service.sweepLocks(
      group,
      { type: "sweep-leases" },
      {
        answered: (hasMore) => {
          this.#leasesUnderWay.delete(shard);
          if (hasMore === 1) this.#sweepLeases(shard);
        },
        dropped: () => this.#leasesUnderWay.delete(shard),
      },
    );
  }

  #sweep(shard: ShardId): void {
    const [group, machine] = [this.#service.group(shard), this.#service.machine(shard)];
    if (group?.isReadyLeader !== true || machine === undefined || this.#underWay.has(shard)) return;
    const { locks } = machine.cache;
    const nowMs = group.machineClock.nowMs();
    const names = locks.due(nowMs);
    // Owners beyond the limit are reported again later.
    const missed = machine.lockQuestions.missed(locks.waitingOwners(), nowMs).slice(0, SWEEP_ITEMS_MAX);
    if (names.length === 0 && missed.length === 0) return;
    this.#underWay.add(shard);
    this.#service.sweepLocks(
      group,
      { type: "sweep-locks", names, absent: missed.map(({ owner }) => owner) },
      {
        answered: () => {
          this.#underWay.delete(shard);
          if (names.length === SWEEP_ITEMS_MAX) this.#sweep(shard);
        },
        dropped: () => this.#underWay.delete(shard),
      },
    );
  }
}
