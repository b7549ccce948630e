/** Finds the commands that describe a log operation to Redis replicas. */
import type { LogOp } from "../log-op.ts";
import { logOpSpec } from "../log-op-table.ts";
import type { Reply } from "../reply.ts";
import type { Aftermath, Effect } from "./effect.ts";

/** The commands that `op` declares for Redis replicas; null: its keys are sent whole. */
export function replicationOf(op: LogOp, reply: Reply, after: Aftermath): readonly Effect[] | null {
  const spec = logOpSpec(op);
  return spec.applied === "staged" ? null : spec.replicates(op, reply, after);
}
