/**
 * `await-jobs key group dueBelowMs` is served when the group has new entries, jobs that are due before that time, or does not exist in its
 * stream. Workers wait for it by `await-turn`, so that a job wakes one of them. Redis clients cannot send it.
 */
import type { ShardCommand } from "../../../storage/shard/execution/shard-command.ts";
import type { ShardContext } from "../../../storage/shard/execution/shard-context.ts";
import { AWAIT_JOBS, dueMsOf, firstDueConsumer } from "../../../storage/shard/jobs/job-consumers.ts";
import { ErrorReply } from "../../../storage/shard/reply.ts";
import { streamKind } from "../../../storage/store/values/stream.ts";
import { waitingCommand } from "../shared/await-ready.ts";
import { hasEntriesAfter } from "./xread.ts";

export const awaitJobs: ShardCommand = {
  ...waitingCommand(AWAIT_JOBS, isServed),
  arity: 4,
  syntax: "key group due-below",
  summary: "Waits until a stream group has a job.",
};

function isServed(context: ShardContext): boolean {
  const stream = context.find(context.arg(1), streamKind);
  if (stream === undefined || stream instanceof ErrorReply) return stream !== undefined;
  const group = stream.groups.find(context.arg(2));
  if (group === undefined || hasEntriesAfter(stream, group.lastId)) return true;
  const owner = firstDueConsumer(stream, group.name);
  return owner !== undefined && dueMsOf(owner) < Number(context.arg(3));
}
