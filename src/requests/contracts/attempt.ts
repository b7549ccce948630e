import type { OutcomeSink, ProposalFailure } from "../../consensus/host/state-machine.ts";
import type { Reply } from "../../storage/shard/reply.ts";

/** How one attempt ended without an answer. */
export type AttemptFailure =
  | ProposalFailure
  /** Not appended, because the shard may not grow now. */
  | "capacity"
  /** Not appended, because no replica of the shard can apply its log. */
  | "quarantined"
  /** Not appended, because an earlier write of its lane has failed here and has to be sent again first, or because writers are slowed. */
  | "out-of-order"
  /** Decided, but the answer cannot travel. */
  | "too-large";

/** Where the outcome of one attempt goes, on this node or over a link. */
export interface AttemptSink extends OutcomeSink<Reply, AttemptFailure> {
  /** The requester can no longer receive the reply. Absent if that cannot happen. */
  readonly isGone?: boolean;
}

/** Where the outcomes of a batch of requests go. Each call of a method concerns the next request, in order. */
export interface BatchSink extends AttemptSink {
  /** Returns a sink of its own for the next request, whose outcome may then come at any time. */
  split(): AttemptSink;
}

/** Encoded session commands, one after the other. Valid during the call that gets them. */
export interface EncodedCommands {
  readonly bytes: Uint8Array;
  readonly count: number;
  /** Where each command ends. */
  readonly ends: readonly number[];
}
