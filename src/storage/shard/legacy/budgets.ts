/** The budgets of log entries of earlier cluster versions. They are frozen with their releases. */
import type { VersionGate } from "../../../foundation/base/cluster-version.ts";
import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import type { Budget } from "../metering/budget.ts";

const REPLY_BYTES = 128 * 1024 * 1024;

/** Releases 0.1.0 and 0.2.0 have no meter, so this stops only work that outlasts every request timeout there. */
const VERSION_2: Budget = {
  commandSteps: 500_000_000,
  entrySteps: Number.POSITIVE_INFINITY,
  scriptSteps: 20_000_000,
  predictedSteps: 400_000_000,
  blockingWeight: 1,
  replyBytes: (shardBytes) => REPLY_BYTES + shardBytes,
};

const VERSION_3: Budget = {
  commandSteps: 400_000_000,
  entrySteps: 160_000_000,
  scriptSteps: 20_000_000,
  predictedSteps: 1_000_000,
  blockingWeight: 4,
  replyBytes: () => REPLY_BYTES,
};

export function legacyBudgetOf(entry: VersionGate): Budget {
  return entry.allows(STORED_SINCE.meteredEntries) ? VERSION_3 : VERSION_2;
}
