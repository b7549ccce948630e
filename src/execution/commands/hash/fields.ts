/** Fields of hashes by name: HSET, HGET and their like. */

import { COMMAND_BYTES_MAX } from "../../../foundation/base/limits.ts";
import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import { onKeyWith } from "../../../storage/shard/effects/effect.ts";
import { events } from "../../../storage/shard/effects/key-events.ts";
import { VERBATIM } from "../../../storage/shard/effects/replication.ts";
import { wrongArguments } from "../../../storage/shard/execution/arguments.ts";
import { inSteps } from "../../../storage/shard/execution/incremental.ts";
import type { ShardContext } from "../../../storage/shard/execution/shard-context.ts";
import { ErrorReply, FAULTS, type Reply, replyBytes } from "../../../storage/shard/reply.ts";
import { hashKind } from "../../../storage/store/values/hash.ts";
import { PIECE_MEMBERS, type Work } from "../../../storage/store/work.ts";
import { defineCommand, oneKey } from "../define-command.ts";
import { byName, forEachMember, lookUpEach, setPacked } from "../shared/each-member.ts";
import { FIELDS_AT, fieldListError } from "./field-arguments.ts";

const SETTING = forEachMember({
  kind: hashKind,
  creates: true,
  width: 2,
  change(hash, args, from, end) {
    let added = 0;
    for (let at = from; at < end; at += 2) if (hash.set(args[at] as string, args[at + 1] as string)) added++;
    return added;
  },
  changeAll: setPacked,
  changesAlways: true,
});

export const HSET = defineCommand({
  name: "hset",
  executes: "shard",
  arity: -4,
  flags: ["write", "denyoom", "fast"],
  keys: oneKey("RW update"),
  group: "hash",
  syntax: "key field value [field value ...]",
  summary: "Creates or modifies the value of a field in a hash.",
  notifies: events("hash", "hset"),
  replicates: VERBATIM,
  ...SETTING,
  effort: fieldEffort,
  run: setFields,
});

export const HMSET = defineCommand({
  name: "hmset",
  executes: "shard",
  arity: -4,
  flags: ["write", "denyoom", "fast"],
  keys: oneKey("RW update"),
  group: "hash",
  syntax: "key field value [field value ...]",
  summary: "Sets the values of multiple fields.",
  notifies: events("hash", "hset"),
  replicates: VERBATIM,
  form: "status",
  effort: fieldEffort,
  *work(context) {
    const added = yield* SETTING.work(context);
    return added instanceof ErrorReply ? added : "OK";
  },
  run(context) {
    const added = setFields(context);
    return added instanceof ErrorReply ? added : "OK";
  },
});

export const HSETNX = defineCommand({
  name: "hsetnx",
  executes: "shard",
  arity: 4,
  flags: ["write", "denyoom", "fast"],
  keys: oneKey("RW insert"),
  group: "hash",
  syntax: "key field value",
  summary: "Sets the value of a field in a hash only when the field doesn't exist.",
  notifies: events("hash", "hset"),
  replicates: VERBATIM,
  run(context) {
    const hash = context.openOrCreate(context.arg(1), hashKind);
    if (hash instanceof ErrorReply) return hash;
    if (hash.value.has(context.arg(2))) return 0;
    hash.value.set(context.arg(2), context.arg(3));
    hash.save();
    return 1;
  },
});

export const HDEL = defineCommand({
  name: "hdel",
  executes: "shard",
  arity: -3,
  flags: ["write", "fast"],
  keys: oneKey("RW delete"),
  group: "hash",
  syntax: "key field [field ...]",
  summary: "Deletes one or more fields and their values from a hash. Deletes the hash if no fields remain.",
  notifies: events("hash", "hdel"),
  replicates: VERBATIM,
  ...forEachMember({
    kind: hashKind,
    creates: false,
    width: 1,
    change: byName((hash, name) => hash.delete(name)),
  }),
});

export const HGETDEL = defineCommand({
  name: "hgetdel",
  executes: "shard",
  arity: -5,
  flags: ["write", "fast"],
  keys: oneKey("RW access delete"),
  group: "hash",
  syntax: "key FIELDS numfields:integer field [field ...]",
  summary: "Returns the values of fields and deletes them from a hash. Deletes the hash if no fields remain.",
  differences: "Refused if the values exceed 24 MiB together.",
  since: STORED_SINCE.commandsOfVersion3,
  notifies: events("hash", "hdel"),
  replicates: (args) => [onKeyWith("HDEL", args[1] as string, args.slice(FIELDS_AT))],
  ...inSteps((context) => context.args.length - FIELDS_AT, takeFields),
});

export const HGET = defineCommand({
  name: "hget",
  executes: "shard",
  arity: 3,
  flags: ["readonly", "fast"],
  keys: oneKey("RO access"),
  group: "hash",
  syntax: "key field",
  summary: "Returns the value of a field in a hash.",
  run(context) {
    const hash = context.find(context.arg(1), hashKind);
    return hash instanceof ErrorReply ? hash : (hash?.get(context.arg(2)) ?? null);
  },
});

export const HMGET = defineCommand({
  name: "hmget",
  executes: "shard",
  arity: -3,
  flags: ["readonly", "fast"],
  keys: oneKey("RO access"),
  group: "hash",
  syntax: "key field [field ...]",
  summary: "Returns the values of all fields in a hash.",
  ...lookUpEach(hashKind, (hash, field) => hash?.get(field) ?? null),
});

export const HEXISTS = defineCommand({
  name: "hexists",
  executes: "shard",
  arity: 3,
  flags: ["readonly", "fast"],
  keys: oneKey("RO"),
  group: "hash",
  syntax: "key field",
  summary: "Determines whether a field exists in a hash.",
  run(context) {
    const hash = context.find(context.arg(1), hashKind);
    return hash instanceof ErrorReply ? hash : Number(hash?.has(context.arg(2)) ?? false);
  },
});

export const HSTRLEN = defineCommand({
  name: "hstrlen",
  executes: "shard",
  arity: 3,
  flags: ["readonly", "fast"],
  keys: oneKey("RO"),
  group: "hash",
  syntax: "key field",
  summary: "Returns the length of the value of a field.",
  run(context) {
    const hash = context.find(context.arg(1), hashKind);
    return hash instanceof ErrorReply ? hash : (hash?.get(context.arg(2))?.length ?? 0);
  },
});

/** One that will be refused takes none. */
function fieldEffort(context: ShardContext): number {
  return context.count % 2 === 0 ? SETTING.effort(context) : 0;
}

function setFields(context: ShardContext): Reply {
  if (context.count % 2 !== 0) return wrongArguments(context.arg(0).toLowerCase());
  return SETTING.run(context);
}

function* takeFields(context: ShardContext): Work<Reply> {
  const hash = context.open(context.arg(1), hashKind);
  if (hash instanceof ErrorReply) return hash;
  const malformed = fieldListError(context.args);
  if (malformed !== null) return malformed;
  const taken = new Map<string, string>();
  const values: (string | null)[] = [];
  for (const field of context.args.slice(FIELDS_AT)) {
    // A field that is named twice is gone the second time.
    const value = taken.has(field) ? undefined : hash?.value.get(field);
    if (value !== undefined) taken.set(field, value);
    if (values.push(value ?? null) % PIECE_MEMBERS === 0) yield;
  }
  if (hash === undefined || taken.size === 0) return values;
  // A reply that is too large to deliver would lose the values.
  if (replyBytes(values) > COMMAND_BYTES_MAX) return FAULTS["value-too-large"];
  let deleted = 0;
  for (const field of taken.keys()) {
    hash.value.delete(field);
    if (++deleted % PIECE_MEMBERS === 0) yield;
  }
  hash.save();
  return values;
}
