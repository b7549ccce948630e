/** The arguments of a command as the shards know them: a key of another database than 0 has a name of its own there. */

import type { VersionGate } from "../../foundation/base/cluster-version.ts";
import {
  DATABASE_MARK_BYTES,
  DATABASE_MARK_START,
  DATABASES,
  databaseOf,
  keyOf,
  nameIn,
} from "../../foundation/base/databases.ts";
import { KEY_BYTES_MAX } from "../../foundation/base/limits.ts";
import { STORED_SINCE } from "../../foundation/base/stored-versions.ts";
import type { OfDatabaseQuery } from "../../storage/shard/queries/of-database.ts";
import type { Query } from "../../storage/shard/query.ts";
import type { Reply } from "../../storage/shard/reply.ts";
import type { CommandContext } from "./command-context.ts";
import { type CommandFacts, forEachKey } from "./command-facts.ts";
import { keyTooLong, NOT_AN_INTEGER } from "./replies/error-text.ts";
import { parseInteger } from "./shared/number-arguments.ts";

export const DATABASE_OUT_OF_RANGE = "ERR DB index is out of range";
const RESERVED =
  "ERR a key must not begin with the bytes that stand in front of keys of other databases, see docs/reference/limits.md";

/** Why a client must not use `key` in `database`; null when it may. `entry` is the log entry of a script. */
export function refusalOfKey(key: string, database: number, entry?: VersionGate): string | null {
  const bytesMax = database === 0 ? KEY_BYTES_MAX : KEY_BYTES_MAX - DATABASE_MARK_BYTES;
  if ((key === "" && entry?.allows(STORED_SINCE.emptyKey) === false) || key.length > bytesMax)
    return keyTooLong(key.length, bytesMax);
  return key.charCodeAt(0) === DATABASE_MARK_START && databaseOf(key) !== 0 ? RESERVED : null;
}

/** `args` of `spec` with the names that their keys, and patterns of keys, have in `database`. */
export function argumentsIn(
  database: number,
  spec: CommandFacts,
  args: readonly string[],
): readonly string[] {
  const named = [...args];
  forEachKey(spec, args, (key, at) => {
    named[at] = nameIn(database, key);
  });
  for (const at of spec.findPatterns?.(args) ?? []) named[at] = nameIn(database, args[at] as string);
  return named;
}

/** `query`, of the database that `context` concerns. */
export function inDatabase({ database }: CommandContext, query: OfDatabaseQuery["query"]): Query {
  return database === 0 ? query : { type: "of-database", database, query };
}

/** The database that `text` means, or the error to answer. */
export function databaseArgument(text: string): number | string {
  const index = parseInteger(text);
  if (index === null) return NOT_AN_INTEGER;
  return index >= 0 && index < DATABASES ? Number(index) : DATABASE_OUT_OF_RANGE;
}

/** Tells keys in place of their names: `which` says where they stand in a list. */
export function withKeys(value: Reply, which: "first" | "every-other"): Reply {
  if (!Array.isArray(value)) return value;
  const items: readonly Reply[] = value;
  return items.map((item, at) => {
    const isKey = which === "first" ? at === 0 : at % 2 === 0;
    return isKey && typeof item === "string" ? keyOf(item) : item;
  });
}
