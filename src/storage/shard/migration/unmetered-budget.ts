/** The budget of log entries before `STORED_SINCE.meteredEntries`. */
import type { Budget } from "../metering/budget.ts";

/** Releases 0.1.0 and 0.2.0 have no meter, so this stops only work that outlasts every request timeout there. */
export const UNMETERED_BUDGET: Budget = {
  commandSteps: 500_000_000,
  entrySteps: Number.POSITIVE_INFINITY,
  scriptSteps: 20_000_000,
  predictedSteps: 400_000_000,
  blockingWeight: 1,
  replyBytes: (shardBytes) => 128 * 1024 * 1024 + shardBytes,
};
