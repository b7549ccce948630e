/** The moment at which the replica of a shard's leader is known to hold every write that was acknowledged before it was asked for. */
import { CremaError } from "../base/errors.ts";
import type { ShardId } from "../base/ids.ts";
import type { CacheMachine } from "../cache/cache-machine.ts";
import type { Reply } from "../cache/reply.ts";
import type { Clock } from "../host/ports.ts";
import type { RaftGroup } from "../host/raft-group.ts";
import { quarantinedError } from "./pending-request.ts";
import { refusalBy, type ShardService } from "./shard-service.ts";

/** How long a leader is looked for, and a barrier waited for. */
export const BARRIER_TIMEOUT_MS = 5_000;
export const LEADER_POLL_MS = 50;

/** What `begin` answers or throws, which is called in the turn in which a quorum confirms that this node leads. Else rejects with CREMA_NOT_LEADER or CREMA_TIMEOUT. */
export function atReadBarrier<Result>(
  shards: ShardService,
  clock: Clock,
  shard: ShardId,
  begin: (group: RaftGroup<Reply>, cache: CacheMachine) => Result,
): Promise<Result> {
  const group = shards.group(shard);
  if (refusalBy(group) === "quarantined") return Promise.reject(quarantinedError(shard, false));
  if (group === undefined) return Promise.reject(notLeader(shard));
  return new Promise((resolve, reject) => {
    let waiting = true;
    const timer = clock.setTimer(BARRIER_TIMEOUT_MS, () => {
      waiting = false;
      reject(new CremaError("CREMA_TIMEOUT", `no quorum of shard ${shard} answered`, { retryable: true }));
    });
    const settle = (isGranted: boolean): void => {
      if (!waiting) return;
      waiting = false;
      timer.cancel();
      const machine = shards.machine(shard);
      try {
        if (isGranted && machine !== undefined && group.isReadyLeader) resolve(begin(group, machine.cache));
        else reject(notLeader(shard));
      } catch (error) {
        reject(error);
      }
    };
    group.read({ granted: () => settle(true), dropped: () => settle(false) });
  });
}

export function notLeader(shard: ShardId): CremaError {
  return new CremaError("CREMA_NOT_LEADER", `this node does not lead shard ${shard}`, { retryable: true });
}

export function noLeader(shard: ShardId): CremaError {
  return new CremaError("CREMA_NO_LEADER", `shard ${shard} has no leader that is known here`, {
    retryable: true,
  });
}

/** A failure that another leader, or the same one a moment later, may not have. */
export function isAboutLeader(error: unknown): boolean {
  if (!(error instanceof CremaError)) return false;
  return ["CREMA_NO_LEADER", "CREMA_NOT_LEADER", "CREMA_UNREACHABLE"].includes(error.code);
}
