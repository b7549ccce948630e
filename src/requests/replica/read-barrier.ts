/**
 * The moment at which the replica of a shard's leader is known to hold every write that was acknowledged before it was asked for.
 *
 * A quorum round is not enough: a transaction over several shards is acknowledged once it is decided, possibly before this shard has applied
 * its part. Such a part is prepared here by then, so the barrier also waits for the end of each part that the quorum round found prepared.
 */

import type { RaftGroup } from "../../consensus/host/raft-group.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import type { ShardId } from "../../foundation/base/ids.ts";
import type { Clock, Timer } from "../../foundation/ports/clock.ts";
import { quarantinedError } from "../../requests/contracts/quarantine.ts";
import type { CacheMachine } from "../../storage/shard/cache-machine.ts";
import type { Reply } from "../../storage/shard/reply.ts";
import type { PrepareOp } from "../../storage/shard/transactions/two-phase-ops.ts";
import { refusalBy, type ShardService } from "./shard-service.ts";

/** How long a barrier is waited for. */
const BARRIER_TIMEOUT_MS = 5_000;
/** How often the prepared parts of transactions are checked. Most end within one round trip. */
const PREPARED_POLL_MS = 2;

/** What `begin` answers or throws, which is called on the leader in the turn in which the barrier is passed. Else rejects with CREMA_NOT_LEADER or CREMA_TIMEOUT. */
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
    /** The parts that were prepared when the quorum answered; null before that. */
    let awaited: ReadonlySet<PrepareOp> | null = null;
    let poll: Timer | null = null;
    const timer = clock.setTimer(BARRIER_TIMEOUT_MS, () => {
      waiting = false;
      poll?.cancel();
      const why =
        awaited === null
          ? `no quorum of shard ${shard} responded`
          : `a transaction on shard ${shard} is still undecided`;
      reject(new CremaError("CREMA_TIMEOUT", why, { retryable: true }));
    });
    const cache = shards.machine(shard)?.cache;
    const check = (isGranted: boolean): void => {
      if (!waiting) return;
      const leads =
        isGranted && cache !== undefined && cache === shards.machine(shard)?.cache && group.isReadyLeader;
      if (leads) {
        const prepared = cache.transactions.heldSince(Number.POSITIVE_INFINITY);
        awaited ??= new Set(prepared);
        if (prepared.some((part) => awaited?.has(part))) {
          poll = clock.setTimer(PREPARED_POLL_MS, () => check(true));
          return;
        }
      }
      waiting = false;
      timer.cancel();
      try {
        if (leads) resolve(begin(group, cache));
        else reject(notLeader(shard));
      } catch (error) {
        reject(error);
      }
    };
    group.read({ granted: () => check(true), dropped: () => check(false) });
  });
}

function notLeader(shard: ShardId): CremaError {
  return new CremaError("CREMA_NOT_LEADER", `this node does not lead shard ${shard}`, { retryable: true });
}
