import type { OutcomeSink, ProposalFailure } from "../../consensus/host/state-machine.ts";
import type { Reply } from "../../storage/shard/reply.ts";

/** The reason why an attempt ended without a reply. */
export type AttemptFailure =
  | ProposalFailure
  /** The write was not appended, because the shard may not grow now. */
  | "capacity"
  /** The write was not appended, because no replica of the shard can apply its log. */
  | "quarantined"
  /** The write was not appended, because an earlier write of its lane has failed here and must be resent first. */
  | "out-of-order"
  /** The write was not appended, because a source of credit has none for it. It should be resent gradually. */
  | "paced"
  /** The write was not appended, because the cluster is a store in memory that cannot write its backups. */
  | "unprotected"
  /** The request was executed, but its reply is too large to send. */
  | "too-large";

/** Receives the outcome of one attempt, on this node or over a link. */
export interface AttemptSink extends OutcomeSink<Reply, AttemptFailure> {
  /** Whether the requester can no longer receive the reply. Absent if that cannot happen. */
  readonly isGone?: boolean;
  /** The monotonic time at which the requester stops waiting, if it is known. */
  readonly deadlineMs?: number | undefined;
  /** Whether so many replies wait for the requester's link that a further large one should not be computed yet. */
  readonly isCongested?: boolean;
  /** Whether this is a read whose caller no longer waits. */
  isAbandoned?(): boolean;
  /** Called when a read that takes long has been queued. Sending it again would only repeat the work. */
  accepted?(): void;
}

/** Receives the outcomes of a batch of requests. Each call of a method concerns the next request, in order. */
export interface BatchSink extends AttemptSink {
  /** Returns a sink of its own for the next request, whose outcome may then come at any time. */
  split(): AttemptSink;
}

/** Concatenated encoded session commands. They are valid only during the call that receives them. */
export interface EncodedCommands {
  readonly bytes: Uint8Array;
  readonly count: number;
  /** The end offset of each command. */
  readonly ends: readonly number[];
}
