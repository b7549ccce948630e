/**
 * Applies the transactions of entries before `STORED_SINCE.completeRollback`. They are undone at fewer limits, or at none, and without a dry run.
 * Every replica must repeat that exactly, including those that replay an old log.
 */

import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import { NO_GROWTH } from "../growth.ts";
import { certainGrowthOf } from "../metering/amplifiers.ts";
import { isLimitReply } from "../metering/limit-replies.ts";
import { needsOtherShards, type Reply } from "../reply.ts";
import { UndoJournal } from "../scripts/undo-journal.ts";
import type { ShardState } from "../shard-state.ts";
import {
  BOUNDED_STEPS_MAX,
  canUndoScripts,
  hasOwnWrites,
  isBounded,
  JOURNALED_KEYS_MAX,
} from "../transactions/journaling.ts";
import { runSteps, type Step } from "../transactions/step.ts";

export function runWithPartialRollback(shard: ShardState, steps: readonly Step[], index: number): Reply {
  const { entry, entryMeter } = shard;
  const { bytes, entries } = entry.allows(STORED_SINCE.meteredEntries)
    ? certainGrowthOf(shard, steps)
    : NO_GROWTH;
  const refused = entryMeter.refusalOfGrowth(bytes, entries);
  if (refused !== null) return refused;
  const isAtomic = entry.allows(STORED_SINCE.atomicLimits);
  if (!(isAtomic && mayExceedLimit(shard, steps)) && !mayLeaveShard(shard, steps))
    return runSteps(shard, steps, index);
  const journal = new UndoJournal(shard, false);
  const replies = runSteps(shard, steps, index);
  const failure = replies.find(
    (reply) => needsOtherShards(reply) || (isAtomic && isLimitReply(reply, entry)),
  );
  if (failure === undefined) journal.commit();
  else journal.rollBack();
  return failure ?? replies;
}

function mayExceedLimit(shard: ShardState, steps: readonly Step[]): boolean {
  if (steps.length < 2) return false;
  if (steps.length <= BOUNDED_STEPS_MAX && shard.hasRoomFor(steps.length) && steps.every(isBounded))
    return false;
  const changesDatabase = ({ command }: Step): boolean =>
    command?.type === "clear-database" || command?.type === "swap-databases";
  return hasOwnWrites(steps) && !(shard.keyspace.size > JOURNALED_KEYS_MAX && steps.some(changesDatabase));
}

/** Before `STORED_SINCE.scriptInspection`, a script had no reason to leave the only shard. */
function mayLeaveShard({ entry, commands }: ShardState, steps: readonly Step[]): boolean {
  const mayLeave = ({ command }: Step): boolean =>
    command !== null &&
    "order" in command &&
    (command.order.shardCount > 1 || entry.allows(STORED_SINCE.scriptInspection));
  return (
    entry.allows(STORED_SINCE.crossShardExecution) && steps.some(mayLeave) && canUndoScripts(steps, commands)
  );
}
