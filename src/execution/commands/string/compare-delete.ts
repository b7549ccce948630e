/** DELEX and DELIFEQ, which delete a string if it has a certain value, and DIGEST. */

import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import { events } from "../../../storage/shard/effects/key-events.ts";
import { BY_VALUE } from "../../../storage/shard/effects/replication.ts";
import { wrongArguments } from "../../../storage/shard/execution/arguments.ts";
import type { ShardContext } from "../../../storage/shard/execution/shard-context.ts";
import { ErrorReply, type Reply, refusal } from "../../../storage/shard/reply.ts";
import { wholeString } from "../../../storage/shard/string-values.ts";
import { comparisonOf, comparisonSteps, digestSteps, passes } from "../../../storage/shard/value-test.ts";
import { isString } from "../../../storage/store/value-table.ts";
import { xxh3 } from "../../../storage/store/xxh3.ts";
import { defineCommand, oneKey } from "../define-command.ts";

export const DELEX = defineCommand({
  name: "delex",
  executes: "shard",
  arity: -2,
  flags: ["write", "fast"],
  keys: oneKey((args) => (args.length > 2 ? "RW delete" : "RM delete")),
  group: "string",
  syntax: "key [IFEQ ifeq-value|IFNE ifne-value|IFDEQ ifdeq-digest|IFDNE ifdne-digest]",
  summary: "Deletes a key, or a string if its value or its digest meets a condition.",
  since: STORED_SINCE.commandsOfVersion3,
  notifies: events("generic", "del"),
  replicates: BY_VALUE,
  price: (context) =>
    comparisonSteps(comparisonOf(context.args[2] ?? ""), context.stringLength(context.arg(1))),
  run(context) {
    const { length } = context.args;
    if (length !== 2 && length !== 4) return wrongArguments("delex");
    const value = context.valueOf(context.arg(1));
    if (value === undefined || length === 2) return deleteIf(context, value !== undefined);
    if (!isString(value)) return refusal("ERR Key should be of string type if conditions are specified");
    const comparison = comparisonOf(context.arg(2));
    if (comparison === undefined) return refusal("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE");
    const text = wholeString(value, context);
    return text instanceof ErrorReply
      ? text
      : deleteIf(context, passes({ comparison, operand: context.arg(3) }, text));
  },
});

export const DELIFEQ = defineCommand({
  name: "delifeq",
  executes: "shard",
  arity: 3,
  flags: ["write", "fast"],
  keys: oneKey("RM delete"),
  group: "string",
  syntax: "key value",
  summary: "Deletes a string if it has the given value.",
  differences: "A command of Valkey.",
  since: STORED_SINCE.commandsOfVersion3,
  notifies: events("generic", "del"),
  replicates: BY_VALUE,
  price: (context) => comparisonSteps("IFEQ", context.stringLength(context.arg(1))),
  run(context) {
    const value = context.findWholeString(context.arg(1));
    return deleteIf(context, value instanceof ErrorReply ? value : value === context.arg(2));
  },
});

export const DIGEST = defineCommand({
  name: "digest",
  executes: "shard",
  arity: 2,
  flags: ["readonly", "fast"],
  keys: oneKey("RO access"),
  group: "string",
  syntax: "key",
  summary: "Returns the XXH3 hash of a string.",
  since: STORED_SINCE.commandsOfVersion3,
  price: (context) => digestSteps(context.stringLength(context.arg(1))),
  run(context) {
    const value = context.findWholeString(context.arg(1));
    return typeof value === "string" ? xxh3(value) : (value ?? null);
  },
});

function deleteIf(context: ShardContext, holds: boolean | ErrorReply): Reply {
  if (holds === true) context.remove(context.arg(1));
  return holds instanceof ErrorReply ? holds : Number(holds);
}
