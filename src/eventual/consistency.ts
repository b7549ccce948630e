/** How many members a call on an eventual keyspace waits for. */
import { CremaError } from "../base/errors.ts";
import type { NodeId } from "../base/ids.ts";

/**
 * `none`: nobody but this node. `one`, `two`, `three`: so many other members. `quorum`: a majority of the replicas, this node's included.
 * `local-quorum`: a majority of those in this node's zone. `each-quorum`: a majority in every zone that has any. `all`: every replica. Members
 * that the cluster holds for dead do not count.
 */
export type Consistency =
  | "none"
  | "one"
  | "two"
  | "three"
  | "quorum"
  | "local-quorum"
  | "each-quorum"
  | "all";

/** What a call waits for. */
export interface Demand {
  readonly consistency: Consistency;
  readonly timeoutMs: number;
}

export const CONSISTENCIES: readonly Consistency[] = Object.freeze([
  "none",
  "one",
  "two",
  "three",
  "quorum",
  "local-quorum",
  "each-quorum",
  "all",
]);

/** Throws `TypeError` for what is no level. */
export function checkConsistency(consistency: Consistency): void {
  if (!CONSISTENCIES.includes(consistency))
    throw new TypeError(`consistency is one of ${CONSISTENCIES.join(", ")}, not ${String(consistency)}`);
}

/** Fewer members than wanted have answered in time. A write stays on this node, and spreads as soon as it can. */
export class TooFewAnswersError extends CremaError {
  /** What that means for the call. */
  readonly what: string;
  /** Who has answered, beside this node. */
  readonly answered: readonly NodeId[];
  /** How many others were to. */
  readonly needed: number;

  /** A read is retryable. A write is not, and is `ambiguous`: it has been applied, but not confirmed. */
  constructor(what: string, answered: readonly NodeId[], needed: number, retryable: boolean) {
    const who = answered.length === 0 ? "nobody" : answered.join(", ");
    super(
      "CREMA_TOO_FEW_ANSWERS",
      `${what}: ${answered.length} of ${needed} other members answered (${who})`,
      {
        retryable,
        ambiguous: !retryable,
      },
    );
    this.what = what;
    this.answered = answered;
    this.needed = needed;
  }
}
