import type { MultiRaft } from "../../consensus/host/multi-raft.ts";
import { shardOfGroup } from "../../foundation/base/ids.ts";
import { ShardMachine } from "./shard-machine.ts";
import type { ShardService } from "./shard-service.ts";

/** What the leader of a shard does for the calls that wait there: it lets nodes ask anew, and ends the calls of those that have died. */
export class BlockedClientSweep {
  readonly #groups: MultiRaft;
  readonly #service: ShardService;

  constructor(groups: MultiRaft, service: ShardService) {
    this.#groups = groups;
    this.#service = service;
  }

  /** Called ten times a second; cheap where nobody waits. */
  look(): void {
    for (const group of this.#groups.groups()) {
      const { machine } = group;
      if (!(machine instanceof ShardMachine)) continue;
      const { cache, questions } = machine;
      if (questions.size === 0 && !cache.waits.isBusy) continue;
      if (!group.isReadyLeader) {
        questions.drop();
        continue;
      }
      const nowMs = group.machineClock.nowMs();
      questions.release(cache, nowMs);
      for (const missed of questions.missed(cache.waits.owners(), nowMs))
        this.#service.dropWaits(shardOfGroup(group.id), missed);
    }
  }
}
