/** The core's answers to requests. A refusal is a value, not an error, because nobody made a mistake. */
import type { LogIndex, NodeId, Term } from "../../foundation/base/ids.ts";

/** This replica does not lead. As far as it knows, `leader` does. */
export interface NotLeader {
  readonly type: "not-leader";
  readonly leader: NodeId | null;
}

/** The reason, for people: one sentence without a full stop. */
export interface Refused {
  readonly type: "refused";
  readonly reason: string;
}

/** The entry was appended to the leader's log. It is not committed yet, and may still be overwritten. */
export type ProposeResult =
  | {
      readonly type: "proposed";
      readonly term: Term;
      /** The first of the proposed items; the others follow without gaps. */
      readonly firstIndex: LogIndex;
    }
  | NotLeader
  /** `uncommittedBytesMax` is used up. */
  | { readonly type: "busy" }
  /** Leadership is being handed over; ask again soon. */
  | { readonly type: "transferring" };

export type MembershipResult =
  { readonly type: "proposed"; readonly term: Term; readonly index: LogIndex } | NotLeader | Refused;

export type TransferResult = { readonly type: "started" } | NotLeader | Refused;

/**
 * `queued`: the outcome comes in `Ready.reads` or `Ready.readsLost`. `not-ready`: this term has no committed
 * entry yet.
 */
export type ReadResult = "queued" | "not-leader" | "not-ready";
