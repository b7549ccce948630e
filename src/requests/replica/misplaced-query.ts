import type { AttemptSink } from "../../requests/contracts/attempt.ts";
import type { CacheMachine } from "../../storage/shard/cache-machine.ts";
import type { Query } from "../../storage/shard/query.ts";
import { querySpec } from "../../storage/shard/query-table.ts";
import { MISPLACED } from "../../storage/shard/reply.ts";

/** Whether `query` names a key that the shard does not own, and so must not report as absent. A retired shard has only sessions. */
export function isMisplacedQuery(cache: CacheMachine, query: Query): boolean {
  const { fence } = cache;
  if (fence === null) return false;
  return fence.isRetired
    ? query.type !== "session-owner"
    : fence.refuses(querySpec(query), query, cache.commands);
}

/** Sends the refusal to `sink` if `query` is misplaced, and returns whether it is. */
export function refusedAsMisplaced(cache: CacheMachine, query: Query, sink: AttemptSink): boolean {
  if (!isMisplacedQuery(cache, query)) return false;
  sink.answered(MISPLACED, cache.appliedIndex);
  return true;
}
