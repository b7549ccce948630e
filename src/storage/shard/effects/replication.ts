/** The usual ways in which a write reaches Redis replicas. A declaration names one of these, or has a function of its own. */
import { databaseOf, keyOf } from "../../../foundation/base/databases.ts";
import { type KeyLayout, keyPositions } from "../execution/command-metadata.ts";
import type { Reply } from "../reply.ts";
import type { Aftermath, Effect } from "./effect.ts";

/**
 * Returns commands that repeat a successful write on a Redis 7.0 replica; null sends the changed keys whole. Called only if a key has changed.
 * Keys in `args` and `reply` carry their database prefix.
 */
export type CommandReplication = (
  args: readonly string[],
  reply: Reply,
  after: Aftermath,
  keys: KeyLayout,
) => readonly Effect[] | null;

/** As {@link CommandReplication}, for a log operation. */
export type OpReplication<Op> = (op: Op, reply: Reply, after: Aftermath) => readonly Effect[] | null;

/** Sends the command itself. Correct only if Redis 7.0 has it, and it does not block or depend on time, randomness or rounding. */
export const VERBATIM: CommandReplication = (args, _reply, _after, keys) => {
  const positions = keyPositions(keys, args);
  const database = databaseOf(args[positions[0] ?? 0] ?? "");
  if (database === 0) return [{ database, args }];
  const unprefixed = [...args];
  for (const at of positions) unprefixed[at] = keyOf(args[at] as string);
  return [{ database, args: unprefixed }];
};

/** Sends the whole value of each changed key, if there is any. Always correct, but slow for large values. */
export const BY_VALUE = (): null => null;
