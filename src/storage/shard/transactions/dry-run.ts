/**
 * Finds out whether steps would exceed a limit or have a required step refused, before a cross-shard transaction is decided: afterwards no shard can undo its part.
 * The steps run on the shard itself and are rolled back, so the dry run meets every limit that the real one would.
 */

import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import { exceededLimitIn } from "../metering/limit-replies.ts";
import { exceededLimitOnCopies } from "../migration/estimated-dry-run.ts";
import { leaseTakenBy } from "../migration/key-based-locks.ts";
import type { Reply } from "../reply.ts";
import { UndoJournal } from "../scripts/undo-journal.ts";
import type { ShardState } from "../shard-state.ts";
import { reachesNoLimit, undoableCount, usesScriptCache } from "./journaling.ts";
import { hasRequiredStep, refusalOfRequired } from "./required-steps.ts";
import { runSteps, type Step } from "./step.ts";

/** Step types that are sent to every shard. On its own, such a step succeeds on all shards or on none. */
const IDENTICAL_ON_ALL_SHARDS: ReadonlySet<string> = new Set([
  "change-libraries",
  "clear-all",
  "clear-database",
  "forget-scripts",
  "swap-databases",
]);

/** The error of the first limit that a part would exceed, or null. `checksLimits`: see `PartOptions`. */
export function exceededLimitOfPart(
  shard: ShardState,
  steps: readonly Step[],
  checksLimits: boolean,
  index: number,
): Reply {
  if (!shard.entry.allows(STORED_SINCE.completeRollback))
    return checksLimits ? exceededLimitOnCopies(shard, steps) : null;
  // Cross-shard execution has checked the steps that it replays.
  const isUnchecked = ({ command, seed }: Step): boolean =>
    command !== null && command.type !== "hold" && seed === undefined;
  const mayExceedLimit = (checksLimits || steps.some(isUnchecked)) && !reachesNoLimit(shard, steps);
  if (!mayExceedLimit && !hasRequiredStep(steps)) return null;
  if (steps.length === 1 && IDENTICAL_ON_ALL_SHARDS.has(steps[0]?.command?.type ?? "")) return null;
  shard.entryMeter.beginAccepted();
  return dryRun(shard, steps, index);
}

/** Runs and undoes `steps`, as far as a journal can. Returns the error of the first limit or required step, or null. */
export function dryRun(shard: ShardState, steps: readonly Step[], index: number): Reply {
  // The journal does not record the lock table.
  const takesLease = ({ command }: Step): boolean =>
    command?.type === "set" && leaseTakenBy(command, shard.entry.rules.version) !== null;
  const tried = steps.slice(0, undoableCount(shard, steps)).filter((step) => !takesLease(step));
  const { hits, misses, expirations } = shard;
  const journal = new UndoJournal(shard, tried.some(usesScriptCache));
  const replies = runSteps(shard, tried, index);
  journal.rollBack();
  Object.assign(shard, { hits, misses, expirations });
  shard.entryMeter.beginAccepted();
  return exceededLimitIn(replies) ?? refusalOfRequired(tried, replies, shard.commands);
}
