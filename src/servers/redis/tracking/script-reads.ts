/** Which keys a script has read, by the commands that it tells with its result. */

import { forEachKey } from "../../../execution/commands/command-facts.ts";
import { hasToldEnough, type ScriptNews } from "../../../execution/commands/replies/script-reply.ts";
import { scriptCommand } from "../../../execution/scripts/script-commands.ts";
import { nameIn } from "../../../foundation/base/databases.ts";
import { arityAllows } from "../../../storage/shard/execution/command-metadata.ts";

/** By their names in `database`, where the script began. null: any, because it has not told all, or has gone to another database. */
export function keysReadBy(calls: ScriptNews["calls"], database: number): ReadonlySet<string> | null {
  const keys = new Set<string>();
  let bytes = 0;
  for (const args of calls) {
    for (const arg of args) bytes += arg.length;
    const spec = scriptCommand(args[0] ?? "")?.spec;
    if (spec === undefined || !arityAllows(spec.arity, args.length)) continue;
    if (spec.name === "select") return null;
    if (spec.flags.includes("readonly")) forEachKey(spec, args, (key) => keys.add(nameIn(database, key)));
  }
  return hasToldEnough(calls.length, bytes) ? null : keys;
}
