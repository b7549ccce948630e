/**
 * The messages between replicas of one group. `term` is the sender's, except in a granted pre-vote, where it
 * is the term that the candidate would campaign in.
 */
import type { LogIndex, NodeId, Term } from "../../foundation/base/ids.ts";
import type { Configuration } from "./configuration.ts";
import type { Entry } from "./entry.ts";

interface Envelope {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly term: Term;
}

/** Asks whether the receiver would vote for the sender. Changes nobody's term. @see Raft dissertation §9.6 */
export interface PreVoteRequest extends Envelope {
  readonly type: "pre-vote-request";
  readonly lastIndex: LogIndex;
  readonly lastTerm: Term;
}

export interface PreVoteResponse extends Envelope {
  readonly type: "pre-vote-response";
  readonly granted: boolean;
}

export interface VoteRequest extends Envelope {
  readonly type: "vote-request";
  readonly lastIndex: LogIndex;
  readonly lastTerm: Term;
  /** The leader asked for this election, so voters take part although they still hear it. */
  readonly transfer: boolean;
}

export interface VoteResponse extends Envelope {
  readonly type: "vote-response";
  readonly granted: boolean;
}

export interface AppendRequest extends Envelope {
  readonly type: "append-request";
  /**
   * Numbers the leader's replication to a member; a new number whenever it starts over with that member. See
   * {@link AppendResponse.session}.
   */
  readonly session: number;
  readonly previousIndex: LogIndex;
  readonly previousTerm: Term;
  readonly entries: readonly Entry[];
  readonly commit: LogIndex;
}

export interface AppendResponse extends Envelope {
  readonly type: "append-response";
  /**
   * The request's session; 0 for a snapshot, or for a heartbeat that relies on entries which are not there. A
   * node that was removed, wiped and added again gets a new session. So a late acknowledgement from its
   * former life does not count for its now empty log.
   */
  readonly session: number;
  readonly rejected: boolean;
  /**
   * Accepted: the last index known to match. Rejected: the request's `previousIndex`, or the heartbeat's
   * commit index.
   */
  readonly index: LogIndex;
  /**
   * Rejected: the follower's last index with a term <= the leader's at `index`, and its term. Otherwise 0 and 0.
   */
  readonly hintIndex: LogIndex;
  readonly hintTerm: Term;
}

export interface Heartbeat extends Envelope {
  readonly type: "heartbeat";
  /** Never above what the follower is known to hold. */
  readonly commit: LogIndex;
  /** A read round to confirm; 0 if there is none. Rounds only grow within a leader's term. */
  readonly readRound: number;
  /**
   * The group is idle, so stop ticking until something happens. Only a follower that holds everything up to
   * `commit` obeys.
   */
  readonly quiesce: boolean;
}

export interface HeartbeatResponse extends Envelope {
  readonly type: "heartbeat-response";
  readonly readRound: number;
}

/** The position of a snapshot: it contains everything up to and including `index`. */
export interface SnapshotMetadata {
  readonly index: LogIndex;
  readonly term: Term;
  readonly configuration: Configuration;
}

/** The host passes this to the receiving replica once the whole snapshot has arrived on its own stream. */
export interface InstallSnapshot extends Envelope {
  readonly type: "install-snapshot";
  readonly snapshot: SnapshotMetadata;
}

/** The leader hands over: campaign at once. @see Raft dissertation §3.10 */
export interface TimeoutNow extends Envelope {
  readonly type: "timeout-now";
}

/** Asks the leader for a read lease. @see leases/leasing.ts */
export interface LeaseRequest extends Envelope {
  readonly type: "lease-request";
  /** The sender's monotonic clock. The lease counts from this time, which also identifies the request. */
  readonly askedMs: number;
  /** The sender takes that earlier request back, and no longer uses its lease. */
  readonly returns: boolean;
}

export interface LeaseGrant extends Envelope {
  readonly type: "lease-grant";
  /** The `askedMs` of the request that is granted. */
  readonly askedMs: number;
  /** The leader's monotonic clock and its machine time when the request arrived. */
  readonly receivedMs: number;
  readonly machineMs: number;
  /** The holder's log must reach this index. Later commits wait for the holder. */
  readonly commit: LogIndex;
}

/** Lets a follower commit what it has stored of the entries up to `index`. @see follower-commit.ts */
export interface CommitOffer extends Envelope {
  readonly type: "commit-offer";
  /** The leader has stored its log up to this entry, which has the leader's term. */
  readonly index: LogIndex;
}

export type RaftMessage =
  | PreVoteRequest
  | PreVoteResponse
  | VoteRequest
  | VoteResponse
  | AppendRequest
  | AppendResponse
  | Heartbeat
  | HeartbeatResponse
  | InstallSnapshot
  | TimeoutNow
  | CommitOffer
  | LeaseRequest
  | LeaseGrant;
