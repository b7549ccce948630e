import type { OutcomeSink, ProposalFailure } from "../host/state-machine.ts";
import type { Reply } from "../shard/reply.ts";

/** How one attempt ended without an answer. */
export type AttemptFailure =
  | ProposalFailure
  /** Not appended, because the shard may not grow now. */
  | "capacity"
  /** Not appended, because no replica of the shard can apply its log. */
  | "quarantined"
  /** Decided, but the answer cannot travel. */
  | "too-large";

/** Where the outcome of one attempt goes, on this node or over a link. */
export interface AttemptSink extends OutcomeSink<Reply, AttemptFailure> {
  /** The requester can no longer receive the reply. Absent if that cannot happen. */
  readonly isGone?: boolean;
}
