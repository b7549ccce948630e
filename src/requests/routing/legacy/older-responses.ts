/** Translates the responses to forwarded requests for a node or client of an earlier release, which would fail to decode the current ones. */
import { SINCE } from "../../../foundation/base/cluster-version.ts";
import { shardCountIn } from "../../../foundation/sharding/layout-version.ts";
import { withoutReferences } from "../../../storage/shard/long-strings/references.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import type { AttemptFailure } from "../../contracts/attempt.ts";

/** Returns what a requester that speaks `protocol` may be told of the layout version `layout`, or 0 for nothing. */
export function layoutFor(protocol: number, layout: number, isFailure: boolean): number {
  if (protocol >= SINCE.shardMerges) return layout;
  return isFailure || layout === 0 || protocol < SINCE.shardSplits ? 0 : shardCountIn(layout);
}

/** Replaces the references to long strings with errors, if the requester cannot fetch such strings. */
export function replyFor(protocol: number, reply: Reply, isRead: boolean): Reply {
  if (protocol >= SINCE.wholeLongStrings) return reply;
  // A transaction has been applied, so only its step with the long string may fail.
  return !isRead && Array.isArray(reply) ? reply.map(withoutReferences) : withoutReferences(reply);
}

/** Returns a failure that the requester knows, and to which it reacts as it would to `failure`. */
export function failureFor(protocol: number, failure: AttemptFailure, hasRound: boolean): AttemptFailure {
  if (failure === "quarantined" && protocol < SINCE.skippedEntries) return "busy";
  const known = failure === "paced" && protocol < SINCE.pacedWrites ? "out-of-order" : failure;
  return known === "out-of-order" && !hasRound ? "not-leader" : known;
}
