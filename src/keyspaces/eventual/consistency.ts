/** How many members a call on an eventual keyspace waits for. */
import { CremaError } from "../../foundation/base/errors.ts";
import type { NodeId } from "../../foundation/base/ids.ts";

/**
 * The members that a call on an eventual keyspace waits for. Members that are declared dead do not count.
 *
 * - `none`: only this node.
 * - `one`, `two`, `three`: that many other members.
 * - `quorum`: a majority of the replicas, including this node's.
 * - `local-quorum`: a majority of the replicas in this node's zone.
 * - `each-quorum`: a majority in every zone that has replicas.
 * - `all`: every replica.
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

/** Returns `demand` with the part of its timeout that is left after `elapsedMs`. */
export function remainingDemand({ consistency, timeoutMs }: Demand, elapsedMs: number): Demand {
  return { consistency, timeoutMs: Math.max(1, timeoutMs - Math.floor(elapsedMs)) };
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
    throw new TypeError(`consistency must be one of ${CONSISTENCIES.join(", ")}, got ${String(consistency)}`);
}

/** Too few members responded in time. A write remains on this node and is replicated when possible. */
export class TooFewAnswersError extends CremaError {
  /** What the failure means for the call. */
  readonly what: string;
  /** The other members that responded. */
  readonly answered: readonly NodeId[];
  /** The required number of other members. */
  readonly needed: number;

  /** A read is retryable. A write is not, and is `ambiguous`: it was applied but not confirmed. */
  constructor(what: string, answered: readonly NodeId[], needed: number, retryable: boolean) {
    const who = answered.length === 0 ? "nobody" : answered.join(", ");
    super(
      "CREMA_TOO_FEW_ANSWERS",
      `${what}: ${answered.length} of ${needed} other members responded (${who})`,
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
