import type { MultiRaft } from "../../consensus/host/multi-raft.ts";
import { shardOfGroup } from "../../foundation/base/ids.ts";
import { IDLE, SOON } from "../../foundation/scheduler/tasks.ts";
import { ShardMachine } from "./shard-machine.ts";
import type { ShardService } from "./shard-service.ts";

/** The leader's duties for blocked clients: it ends overdue long polls, and drops the waiters of nodes that no longer poll. */
export class BlockedClientSweep {
  readonly #groups: MultiRaft;
  readonly #service: ShardService;

  constructor(groups: MultiRaft, service: ShardService) {
    this.#groups = groups;
    this.#service = service;
  }

  /** Checks the shards that have blocked clients. Returns the delay until its next run. */
  run(): number {
    let delayMs = IDLE;
    for (const group of this.#groups.groups()) {
      const { machine } = group;
      if (!(machine instanceof ShardMachine)) continue;
      const { cache, questions } = machine;
      if (questions.size === 0 && !cache.waits.isBusy) continue;
      if (!group.isReadyLeader) {
        questions.drop();
        continue;
      }
      delayMs = SOON;
      const nowMs = group.machineClock.nowMs();
      questions.release(cache, nowMs);
      for (const missed of questions.missed(cache.waits.owners(), nowMs))
        this.#service.dropWaits(shardOfGroup(group.id), missed);
    }
    return delayMs;
  }
}
