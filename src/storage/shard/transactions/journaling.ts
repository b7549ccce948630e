/** Decides whether the steps of a transaction on one shard need an undo journal, which copies the page list of each collection that it changes. */

import { SINCE } from "../../../foundation/base/cluster-version.ts";
import { databaseOf } from "../../../foundation/base/databases.ts";
import { nameOfCall } from "../execution/encoded-call.ts";
import type { ShardState } from "../shard-state.ts";
import { isScript, keysOfSteps, type Step } from "./step.ts";

/** The journal of a command on a whole database takes heap for each key, so it is kept only for this many. */
const JOURNALED_KEYS_MAX = 250_000;
/** Frequent writes that add at most one key, and whose work and growth follow from their arguments. A few of them reach no limit. */
const BOUNDED_OPS: ReadonlySet<string> = new Set(["set", "delete", "expire", "increment", "publish"]);
const BOUNDED_CALLS = /^(?:hm?set|hincrby|hdel|[lr]push|[sz]add|[sz]rem|zincrby)$/i;
const BOUNDED_STEPS_MAX = 64;
/** Operations that change state which the journal does not record. No command of a client's transaction is among them. */
const UNJOURNALED_OPS: ReadonlySet<string> = new Set(["set-placement", "wait", "end-waits"]);

export function needsJournal(shard: ShardState, steps: readonly Step[]): boolean {
  return rollsBackAtLimits(shard, steps) || canUndoScripts(shard, steps);
}

/** Whether the part has a script, and no write that the journal cannot undo. */
function canUndoScripts({ entry, commands }: ShardState, steps: readonly Step[]): boolean {
  const mayLeave = ({ command }: Step): boolean =>
    command !== null &&
    "order" in command &&
    (command.order.shardCount > 1 || entry.allows(SINCE.scriptInspection));
  if (!entry.allows(SINCE.crossShardExecution) || !steps.some(mayLeave)) return false;
  return steps.every(
    (step) => step.command === null || isScript(step) || keysOfSteps([step], commands) !== null,
  );
}

/** Whether a limit could leave the part half applied. Replayed steps were checked by their trial. */
function rollsBackAtLimits(shard: ShardState, steps: readonly Step[]): boolean {
  const { entry, keyspace } = shard;
  if (steps.length < 2 || !entry.allows(SINCE.atomicLimits)) return false;
  const writes = steps.some(({ command, seed }) => command !== null && seed === undefined);
  if (entry.allows(SINCE.completeRollback))
    return writes && (steps.length > BOUNDED_STEPS_MAX || !reachesNoLimit(shard, steps));
  if (steps.length <= BOUNDED_STEPS_MAX && shard.hasRoomFor(steps.length) && steps.every(isBounded))
    return false;
  const changesDatabase = ({ command }: Step): boolean =>
    command?.type === "clear-database" || command?.type === "swap-databases";
  return writes && !(keyspace.size > JOURNALED_KEYS_MAX && steps.some(changesDatabase));
}

/** Whether the arguments of `steps` show that they stay within all limits. */
export function reachesNoLimit(shard: ShardState, steps: readonly Step[]): boolean {
  let addedKeys = 0;
  for (const step of steps) {
    const { command } = step;
    if (command?.type === "set-many") addedKeys += command.pairs.length;
    else if (!isBounded(step) || (command?.type === "set" && command.returnOld)) return false;
    else if (command?.type !== "delete") addedKeys++;
  }
  return shard.hasRoomFor(addedKeys);
}

/** How many of `steps`, from the first on, a journal can undo. */
export function undoableCount(shard: ShardState, steps: readonly Step[]): number {
  const { keyspace, commands } = shard;
  const isTooLarge = ({ command }: Step, at: number): boolean => {
    if (command?.type === "swap-databases")
      return keyspace.sizeOf(command.first) + keyspace.sizeOf(command.second) > JOURNALED_KEYS_MAX;
    if (command?.type !== "clear-database" || keyspace.sizeOf(command.database) <= JOURNALED_KEYS_MAX)
      return false;
    // A flush of the only database replaces the keyspace, which needs no record for each key.
    const writes = steps.slice(0, at).filter((step) => step.command !== null);
    const staysAlone = keysOfSteps(writes, commands)?.every((key) => databaseOf(key) === command.database);
    return keyspace.sizeOf(command.database) < keyspace.size || staysAlone !== true;
  };
  const first = steps.findIndex(
    (step, at) => UNJOURNALED_OPS.has(step.command?.type ?? "") || isTooLarge(step, at),
  );
  return first < 0 ? steps.length : first;
}

export function usesScriptCache(step: Step): boolean {
  return step.command?.type === "run-script" || changesScriptCache(step);
}

export function changesScriptCache({ command }: Step): boolean {
  return command?.type === "load-script" || command?.type === "forget-scripts";
}

/** Whether the work and growth of the step follow from its arguments. */
export function isBounded({ command }: Step): boolean {
  return command?.type === "call"
    ? BOUNDED_CALLS.test(nameOfCall(command))
    : BOUNDED_OPS.has(command?.type ?? "");
}
