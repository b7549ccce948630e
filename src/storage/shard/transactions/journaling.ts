/** Decides whether the steps of a transaction on one shard need an undo journal, which copies the page list of each collection that it changes. */

import { databaseOf } from "../../../foundation/base/databases.ts";
import type { ShardCommands } from "../execution/command-table.ts";
import { nameOfCall } from "../execution/encoded-call.ts";
import type { ShardState } from "../shard-state.ts";
import { isScript, keysOfSteps, type Step } from "./step.ts";

/** The journal of a command on a whole database takes heap for each key, so it is kept only for this many. */
export const JOURNALED_KEYS_MAX = 250_000;
/** Frequent writes that add at most one key, and whose work and growth follow from their arguments. A few of them reach no limit. */
const BOUNDED_OPS: ReadonlySet<string> = new Set(["set", "delete", "expire", "increment", "publish"]);
const BOUNDED_CALLS = /^(?:hm?set|hincrby|hdel|[lr]push|[sz]add|[sz]rem|zincrby)$/i;
export const BOUNDED_STEPS_MAX = 64;
/** Operations that change state which the journal does not record. No command of a client's transaction is among them. */
const UNJOURNALED_OPS: ReadonlySet<string> = new Set(["set-placement", "wait", "end-waits"]);

/** Whether a limit could leave the steps half applied, or a script among them may turn out to need another shard. */
export function needsJournal(shard: ShardState, steps: readonly Step[]): boolean {
  const mayExceedLimit =
    steps.length > 1 &&
    hasOwnWrites(steps) &&
    (steps.length > BOUNDED_STEPS_MAX || !reachesNoLimit(shard, steps));
  return mayExceedLimit || (steps.some(isScript) && canUndoScripts(steps, shard.commands));
}

/** Whether the writes beside the scripts of `steps` name all their keys, so that the journal can undo them. */
export function canUndoScripts(steps: readonly Step[], commands: ShardCommands): boolean {
  return steps.every(
    (step) => step.command === null || isScript(step) || keysOfSteps([step], commands) !== null,
  );
}

/** Whether any step writes and is not replayed. A replayed step was checked by its trial. */
export function hasOwnWrites(steps: readonly Step[]): boolean {
  return steps.some(({ command, seed }) => command !== null && seed === undefined);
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
