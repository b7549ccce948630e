/** How many members a call on an eventual keyspace waits for. */
import { CremaError } from "../../foundation/base/errors.ts";
import type { NodeId } from "../../foundation/base/ids.ts";

/**
 * The members that a call on an eventual keyspace waits for. Members that are declared dead do not count.
 *
 * - `one-if-reachable`: a write waits for one other member, unless none can be reached. A read is local.
 * - `none`: only this node.
 * - `one`, `two`, `three`: that many other members.
 * - `quorum`: a majority of the replicas, including this node's.
 * - `local-quorum`: a majority of the replicas in this node's zone.
 * - `each-quorum`: a majority in every zone that has replicas.
 * - `all`: every replica.
 */
export type Consistency =
  "one-if-reachable" | "none" | "one" | "two" | "three" | "quorum" | "local-quorum" | "each-quorum" | "all";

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
  "one-if-reachable",
  "none",
  "one",
  "two",
  "three",
  "quorum",
  "local-quorum",
  "each-quorum",
  "all",
]);

/** Whether a call at this level fails if too few other members can be reached. */
export function needsOthers(consistency: Consistency): boolean {
  return consistency !== "none" && consistency !== "one-if-reachable";
}

/** Throws `TypeError` for what is no level. */
export function checkConsistency(consistency: Consistency): void {
  if (!CONSISTENCIES.includes(consistency))
    throw new TypeError(`consistency must be one of ${CONSISTENCIES.join(", ")}, got ${String(consistency)}`);
}

/** Describes the outcome of a write that was not confirmed. */
export const APPLIED_HERE = "this node has applied the write and will replicate it";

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
