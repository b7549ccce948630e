/**
 * Clock marks record how a shard's machine time related to the clocks of its replicas' nodes at one moment. A later leader reads the same
 * clocks again to learn how much time has passed while nobody counted it. Each clock is compared only with itself, so clocks need not agree.
 * @see docs/decisions/0007-machine-time.md
 */
import type { BootNonce, NodeId } from "../../foundation/base/ids.ts";

/** The clocks of one node. Adding an offset to a later reading gives a machine time that has certainly been reached. */
export interface ClockMark {
  readonly node: NodeId;
  /** The process that was read. Its monotonic clock means nothing in any other. */
  readonly boot: BootNonce;
  readonly monotonicOffsetMs: number;
  readonly wallOffsetMs: number;
}

export interface ClockMarks {
  /** The machine time at which the leader took the marks. */
  readonly atMs: number;
  /** Milliseconds since 1970 at machine time 0, for reporting when a key with a relative TTL ends. */
  readonly epochMs: number;
  readonly nodes: readonly ClockMark[];
}

/** The maximum number of nodes in one set of marks. */
export const CLOCK_MARKS_MAX = 16;

/** The expiry time since 1970 of a key for which none is known. */
export const NO_MOMENT = 0;
