/** COPY: a value of any kind under another key, with its expiry. */

import { DATABASES, databaseOf, keyOf, nameIn } from "../../../foundation/base/databases.ts";
import { KEY_BYTES_MAX, VALUE_BYTES_MAX } from "../../../foundation/base/limits.ts";
import { onKey } from "../../../storage/shard/effects/effect.ts";
import { events } from "../../../storage/shard/effects/key-events.ts";
import { integerArgument, SYNTAX_ERROR } from "../../../storage/shard/execution/arguments.ts";
import { valueBytes } from "../../../storage/shard/growth.ts";
import { affordableOnce, copySteps } from "../../../storage/shard/metering/prices.ts";
import { ErrorReply, refusal } from "../../../storage/shard/reply.ts";
import { isString, plainBytesOf } from "../../../storage/store/value-table.ts";
import { defineCommand } from "../define-command.ts";

export const COPY = defineCommand({
  name: "copy",
  executes: "shard",
  arity: -3,
  flags: ["write", "denyoom"],
  keys: { first: 1, last: 2, flags: ["RO access", "OW update"] },
  group: "generic",
  syntax: "source destination [DB destination-db] [REPLACE]",
  summary: "Copies the value of a key to a new key.",
  notifies: events("generic", "copy_to"),
  replicates: ([, from = "", to = ""]) => [
    onKey("COPY", from, keyOf(to), "DB", `${databaseOf(to)}`, "REPLACE"),
  ],
  resolve,
  makes: (shard, args) => ({ key: args[2] as string, bytes: valueBytes(shard, args[1] as string) }),
  /** A copy shares the pages of a collection. That of a flat string is paged by its first change, which is paid here. */
  price(context) {
    const value = context.valueOf(context.arg(1));
    if (value === undefined) return 0;
    if (!isString(value)) return affordableOnce(copySteps(plainBytesOf(value) / 16));
    return context.chargesEdits ? copySteps(Math.min(value.length, VALUE_BYTES_MAX)) : 0;
  },
  run(context) {
    const replaces = parseOptions(context.args);
    if (replaces instanceof ErrorReply) return replaces;
    const [, from = "", to = ""] = context.args;
    if (from === to) return refusal("ERR source and destination objects are the same");
    return context.copy(from, to, replaces);
  },
});

/** The key after DB is one of that database. */
function resolve(args: readonly string[]): readonly string[] | ErrorReply {
  const at = args.findIndex((arg, index) => index > 2 && arg.toUpperCase() === "DB");
  const database = at < 0 ? Number.NaN : integerArgument(args[at + 1] ?? "");
  if (database instanceof ErrorReply || !(database >= 0 && database < DATABASES)) return args;
  const to = nameIn(database, keyOf(args[2] ?? ""));
  if (to.length > KEY_BYTES_MAX) return refusal(`ERR the key is too long for database ${database}`);
  return [...args.slice(0, 2), to, ...args.slice(3, at), ...args.slice(at + 2)];
}

/** Whether REPLACE is among the options. Another database than 0 has become a part of the key before. */
function parseOptions(args: readonly string[]): boolean | ErrorReply {
  let replaces = false;
  for (let at = 3; at < args.length; at++) {
    const option = (args[at] as string).toUpperCase();
    const next = args[at + 1];
    if (option === "REPLACE") {
      replaces = true;
    } else if (option === "DB" && next !== undefined) {
      const database = integerArgument(next);
      if (database instanceof ErrorReply) return database;
      if (database !== 0) return refusal("ERR DB index is out of range");
      at++;
    } else {
      return SYNTAX_ERROR;
    }
  }
  return replaces;
}
