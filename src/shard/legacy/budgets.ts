/**
 * The budget of entries of cluster versions 1 and 2. Releases 0.1.0 and 0.2.0 apply these without a meter, so it stops only work that
 * outlasts every request timeout there.
 */
import { COMMAND_MEMORY_BYTES_MAX } from "../../base/limits.ts";
import type { Budget } from "../metering/budget.ts";

export const UNMETERED_BUDGET: Budget = {
  commandSteps: 500_000_000,
  entrySteps: Number.POSITIVE_INFINITY,
  predictedSteps: 400_000_000,
  blockingWeight: 1,
  replyBytes: (shardBytes) => COMMAND_MEMORY_BYTES_MAX + shardBytes,
};
