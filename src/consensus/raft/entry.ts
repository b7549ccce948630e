/** The entries of a log. The core never reads `data`, which only the state machine understands. */
// @public
import type { LogIndex, Term } from "../../foundation/base/ids.ts";
import type { Configuration } from "./configuration.ts";

/** A leader appends one of these first, so that entries of older terms commit by Raft §5.4.2. */
export interface NoopEntry {
  readonly kind: "noop";
  readonly index: LogIndex;
  readonly term: Term;
}

/**
 * What the state machine applies. Encoded once, when it is proposed; the log and the followers use the same
 * bytes.
 */
export interface DataEntry {
  readonly kind: "data";
  readonly index: LogIndex;
  readonly term: Term;
  readonly data: Uint8Array;
}

/** The whole configuration that applies from this entry on. @see Raft §6 */
export interface MembershipEntry {
  readonly kind: "membership";
  readonly index: LogIndex;
  readonly term: Term;
  readonly configuration: Configuration;
}

/** An entry of a Raft log. */
export type Entry = NoopEntry | DataEntry | MembershipEntry;
