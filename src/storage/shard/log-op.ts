/**
 * Everything that can change a shard. A command is data: its effect depends only on the state, the command
 * and the stamp of its entry, so every replica does the same. Each is declared in its own file in
 * `commands/`.
 *
 * Keys and values are binary strings: one UTF-16 code unit per byte, each 0 .. 255. This is the cheapest way
 * to hold them in V8, and they never keep a network buffer alive (docs/decisions/0004).
 */
// @public
import type * as leases from "./locks/lease-ops.ts";
import type * as locks from "./locks/lock-ops.ts";
import type { LogOpOf } from "./log-op-spec.ts";
import type * as merges from "./merge/merge-ops.ts";
import type * as all from "./ops/all-ops.ts";
import type * as splits from "./split/split-ops.ts";
import type * as transactions from "./transactions/all-transaction-ops.ts";

export { KEEP_TTL, NO_TTL } from "./time-to-live.ts";
export { NO_MARK } from "./transactions/absence-marks.ts";
export { firstKeyOf, isSingle } from "./transactions/step.ts";

export type LogOp =
  | LogOpOf<(typeof all)[keyof typeof all]>
  | LogOpOf<(typeof leases)[keyof typeof leases]>
  | LogOpOf<(typeof locks)[keyof typeof locks]>
  | LogOpOf<(typeof merges)[keyof typeof merges]>
  | LogOpOf<(typeof splits)[keyof typeof splits]>
  | LogOpOf<(typeof transactions)[keyof typeof transactions]>;

/** A command with what makes it apply once. */
export interface SessionOp {
  /** Session id from `open-session`; 0 for commands that are idempotent by nature. */
  readonly session: number;
  /** 1, 2, 3, ... per session. */
  readonly sequence: number;
  /** The caller has the answers to all sequences below this one, so their replies can be forgotten. */
  readonly lowWater: number;
  readonly command: LogOp;
}
