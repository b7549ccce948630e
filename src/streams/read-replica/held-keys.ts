/** A replica of some prefixes cannot tell whether another key exists, so it refuses to read one. */

import { SHARD_COMMANDS } from "../../execution/commands/command-table.ts";
import { keyOf } from "../../foundation/base/databases.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { textFromBinary } from "../../network/wire/binary-text.ts";
import type { Query } from "../../storage/shard/query.ts";
import { querySpec } from "../../storage/shard/query-table.ts";

/** The error for a query that names a key outside `prefixes`, or a pattern that only such keys can match; otherwise null. */
export function refusalOfKeys(prefixes: readonly string[], query: Query): CremaError | null {
  if (isHeld(prefixes, query)) return null;
  const held = prefixes.map(textFromBinary).join(", ");
  return new CremaError(
    "CREMA_NOT_REPLICATED",
    `this replica holds only keys that begin with ${held}: read others from the cluster`,
  );
}

function isHeld(prefixes: readonly string[], query: Query): boolean {
  const holds = (name: string): boolean => prefixes.some((prefix) => keyOf(name).startsWith(prefix));
  if (query.type === "of-database" || query.type === "uncounted") return isHeld(prefixes, query.query);
  if (query.type === "scan" || query.type === "keys") {
    const [start = ""] = (query.pattern ?? "").split(/[*?[\\]/, 1);
    return holds(start) || prefixes.some((prefix) => prefix.startsWith(start));
  }
  const names: string[] = [];
  querySpec(query).carry(query, { key: (name) => void names.push(name), value: () => {} }, SHARD_COMMANDS);
  if (query.type === "call")
    for (const at of SHARD_COMMANDS.find(query.args[0] ?? "")?.findPatterns?.(query.args) ?? [])
      names.push(query.args[at]?.split("*", 1)[0] ?? "");
  return names.every(holds);
}
