/** Finds a command's declaration, by the command or by its first byte on the wire. */

import type { KeyEvent } from "./effects/key-events.ts";
import * as leases from "./locks/lease-ops.ts";
import * as locks from "./locks/lock-ops.ts";
import type { LogOp } from "./log-op.ts";
import { LogOpIndex } from "./log-op-index.ts";
import type { LogOpSpec, StagedLogOpSpec } from "./log-op-spec.ts";
import * as merges from "./merge/merge-ops.ts";
import * as single from "./ops/all-ops.ts";
import * as splits from "./split/split-ops.ts";
import * as transactions from "./transactions/all-transaction-ops.ts";

/** Each declaration accepts only its own commands, so look it up by the command. */
export type AnyLogOpSpec = LogOpSpec<LogOp> | StagedLogOpSpec<LogOp>;

const specs: readonly unknown[] = [single, transactions, locks, leases, splits, merges].flatMap((each) =>
  Object.values(each),
);
const index = new LogOpIndex(specs as readonly AnyLogOpSpec[]);

/** The keyspace events that log operations declare. */
export const LOG_OP_EVENTS: readonly KeyEvent[] = Object.freeze(
  (specs as readonly AnyLogOpSpec[]).flatMap((spec) => (spec.applied === "staged" ? [] : spec.notifies)),
);

export const logOpSpec: (op: LogOp) => AnyLogOpSpec = index.of;

/** undefined: no known command starts with this byte. */
export function logOpSpecOfTag(tag: number): AnyLogOpSpec | undefined {
  return index.byTag[tag];
}
