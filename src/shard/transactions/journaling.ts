/** Decides whether a transaction on one shard runs with an undo journal, which copies the page list of each collection that it changes. */
import { SINCE } from "../../base/cluster-version.ts";
import type { ShardState } from "../shard-state.ts";
import { isScript, keysOfSteps, type Step } from "./step.ts";

/** The journal of a command on a whole database takes heap for each key, so it is kept only up to this size of the shard. */
const JOURNALED_KEYS_MAX = 250_000;
/** Frequent writes that add at most one key, and whose work and growth follow from their arguments. A few of them reach no limit. */
const BOUNDED_OPS: ReadonlySet<string> = new Set(["set", "delete", "expire", "increment"]);
const BOUNDED_CALLS = /^(?:hm?set|hincrby|hdel|[lr]push|[sz]add|[sz]rem|zincrby)$/i;
const BOUNDED_STEPS_MAX = 64;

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

/** Whether a limit could leave the part half applied, and the journal can undo it. Replayed steps were checked by their trial. */
function rollsBackAtLimits(shard: ShardState, steps: readonly Step[]): boolean {
  const { entry, keyspace } = shard;
  if (steps.length < 2 || !entry.allows(SINCE.atomicLimits)) return false;
  if (steps.length <= BOUNDED_STEPS_MAX && shard.hasRoomFor(steps.length) && steps.every(isBounded))
    return false;
  const changesDatabase = ({ command }: Step): boolean =>
    command?.type === "clear-database" || command?.type === "swap-databases";
  if (keyspace.size > JOURNALED_KEYS_MAX && steps.some(changesDatabase)) return false;
  return steps.some(({ command, seed }) => command !== null && seed === undefined);
}

/** Whether the work and growth of the step follow from its arguments. */
export function isBounded({ command }: Step): boolean {
  return command?.type === "call"
    ? BOUNDED_CALLS.test(command.args[0] ?? "")
    : BOUNDED_OPS.has(command?.type ?? "");
}
