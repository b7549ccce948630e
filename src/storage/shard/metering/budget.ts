/** How much work and memory a log entry may use. These limits decide results, so changing one needs a new cluster version. */
import {
  COMMAND_MEMORY_BYTES_MAX,
  COMMAND_STEPS_MAX,
  ENTRY_STEPS_MAX,
  SCRIPT_STEPS_DEFAULT,
  SCRIPT_STEPS_MAX,
} from "../../../foundation/base/limits.ts";

export interface Budget {
  /** Weighted steps of one command or transaction. */
  readonly commandSteps: number;
  /** Weighted steps after which the entry starts no further work that has a price. */
  readonly entrySteps: number;
  readonly scriptSteps: number;
  /** The most steps of one script that count towards its command and entry. Absent: all. */
  readonly countedScriptSteps?: number;
  /** The highest price of a transaction part whose replies may be predicted. The meter cannot refuse such a part later. */
  readonly predictedSteps: number;
  /** Work that cannot pause blocks the event loop, so each of its steps counts this many times. */
  readonly blockingWeight: number;
  /** Memory of the replies of one transaction, on a shard of `shardBytes`. */
  replyBytes(shardBytes: number): number;
}

export const BLOCKING_WEIGHT = 4;

export const BUDGET: Budget = {
  commandSteps: COMMAND_STEPS_MAX,
  entrySteps: ENTRY_STEPS_MAX,
  scriptSteps: SCRIPT_STEPS_MAX,
  predictedSteps: 1_000_000,
  blockingWeight: BLOCKING_WEIGHT,
  replyBytes: () => COMMAND_MEMORY_BYTES_MAX,
};

const DEFAULT_BUDGET: Budget = {
  ...BUDGET,
  scriptSteps: SCRIPT_STEPS_DEFAULT,
  countedScriptSteps: SCRIPT_STEPS_MAX,
};

/** The budget of cluster version 3. Its entries have it, and so has the query `try-calls`, which carries no version. */
export const VERSION_3_BUDGET: Budget = {
  commandSteps: 400_000_000,
  entrySteps: 160_000_000,
  scriptSteps: 20_000_000,
  predictedSteps: 1_000_000,
  blockingWeight: 4,
  replyBytes: () => 128 * 1024 * 1024,
};

/** The budget of an entry whose scripts have `scriptSteps`. */
export function budgetWith(scriptSteps: number): Budget {
  return scriptSteps === DEFAULT_BUDGET.scriptSteps ? DEFAULT_BUDGET : { ...DEFAULT_BUDGET, scriptSteps };
}

/** As {@link budgetWith} before `STORED_SINCE.longScripts`. Commands and entries grow with a higher limit, so that such scripts fit. */
export function scaledBudget(scriptSteps: number): Budget {
  if (scriptSteps === BUDGET.scriptSteps) return BUDGET;
  const factor = Math.max(1, scriptSteps / BUDGET.scriptSteps);
  return {
    ...BUDGET,
    scriptSteps,
    commandSteps: factor * BUDGET.commandSteps,
    entrySteps: factor * BUDGET.entrySteps,
  };
}
