/**
 * Takes the replies to a lane's writes from the follower on this node. Every replica computes the same replies, and a follower can commit
 * one round trip before the leader's response arrives. That response is then ignored.
 * @see src/consensus/raft/follower-commit.ts
 */
import { LateResult } from "../../foundation/base/late-result.ts";
import type { LogOp, SessionOp } from "../../storage/shard/log-op.ts";
import { ErrorReply, type Reply } from "../../storage/shard/reply.ts";
import { changesNamedKeys } from "../replica/leases/written-keys.ts";
import type { AppliedEntry } from "../replica/shard-machine.ts";
import type { BatchQueue } from "./batches/batch-queue.ts";

/**
 * These operations end with their reply, as do those that change only their named keys. Others, such as waiting for a key or a lock, are
 * followed by requests that expect the leader to have applied them.
 */
const SELF_CONTAINED: ReadonlySet<LogOp["type"]> = new Set([
  "call-function",
  "end-waits",
  "pipeline",
  "run-script",
  "transaction",
]);

/**
 * Answers the oldest writes in `pending` that `entry` contains. It stops at the first write that was retried, has failed or needs the
 * leader's response, so that writes are still answered in order.
 */
export function takeAppliedReplies(pending: BatchQueue, session: number, entry: AppliedEntry): void {
  const { commands, replies, index } = entry;
  let batch = pending.first;
  for (let at = 0; at < commands.length; at++) {
    const sent = commands[at] as SessionOp;
    if (sent.session !== session) continue;
    if (batch?.unanswered === 0) batch = pending.first;
    while (batch !== null && batch.kind !== "write") batch = batch.next;
    if (batch === null) return;
    const position = batch.oldestAt;
    const reply = replies[at];
    if (!batch.awaitsOnlyAttempt(position, session, sent.sequence)) return;
    if (reply instanceof LateResult || reply instanceof ErrorReply) return;
    if (!(changesNamedKeys(sent.command) || SELF_CONTAINED.has(sent.command.type))) return;
    batch.answerAt(position, reply as Reply, index);
  }
}
