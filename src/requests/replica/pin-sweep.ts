import type { MultiRaft } from "../../consensus/host/multi-raft.ts";
import { IDLE, SOON } from "../../foundation/scheduler/tasks.ts";
import type { TransitBudget } from "../../foundation/scheduler/transit-budget.ts";
import type { GrowthGate } from "./capacity/growth-gate.ts";
import { ShardMachine } from "./shard-machine.ts";

/**
 * Drops unused pins of long strings, and returns the delay until its next run. Overwritten strings that are kept for their readers count
 * as replies in transit. They may also use memory that the data leaves free.
 */
export function sweepPins(groups: MultiRaft, transit: TransitBudget, gate: GrowthGate): number {
  let freeBytes: number | undefined;
  for (const { machine } of groups.groups()) {
    if (!(machine instanceof ShardMachine) || machine.cache.pinned.size === 0) continue;
    freeBytes ??= Math.max(transit.freeReplyBytes, gate.freeBytes);
    freeBytes = machine.cache.pinned.sweep(freeBytes);
  }
  return freeBytes === undefined ? IDLE : SOON;
}
