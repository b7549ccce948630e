/** HGETEX and HSETEX: read or write fields of a hash, and change their expiry in the same step. */

import { COMMAND_BYTES_MAX } from "../../../foundation/base/limits.ts";
import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import { events } from "../../../storage/shard/effects/key-events.ts";
import { ErrorReply, FAULTS, replyBytes } from "../../../storage/shard/reply.ts";
import { hashKind } from "../../../storage/store/values/hash.ts";
import { defineCommand, oneKey } from "../define-command.ts";
import { expireField } from "./expiry.ts";
import { type AccessArguments, accessArguments, fieldSteps, wallMsOf } from "./field-arguments.ts";
import { expiryEffects, setEffects } from "./replication.ts";

const TIMES = "EX seconds|PX milliseconds|EXAT unix-time-seconds|PXAT unix-time-milliseconds";

export const HGETEX = defineCommand({
  name: "hgetex",
  executes: "shard",
  arity: -5,
  flags: ["write", "fast"],
  keys: oneKey("RW access update"),
  group: "hash",
  syntax: `key [${TIMES}|PERSIST] FIELDS numfields:integer field [field ...]`,
  summary: "Returns the values of fields in a hash, and sets or removes their expiry.",
  differences: "Refused if the values exceed 24 MiB together.",
  since: STORED_SINCE.fieldExpiry,
  notifies: events("hash", "hexpire", "hpersist", "hdel"),
  replicates: (args, _reply, after) => expiryEffects(after, args[1] as string, fieldsOf(args)),
  price: fieldSteps,
  run(context) {
    const hash = context.open(context.arg(1), hashKind);
    if (hash instanceof ErrorReply) return hash;
    const nowMs = wallMsOf(context.clock);
    const given = context.refusalOfFieldExpiry() ?? accessArguments(context.args, nowMs);
    if (given instanceof ErrorReply) return given;
    const { expiry, fields } = given;
    const deletes = typeof expiry === "number" && expiry <= nowMs;
    const found = new Set<string>();
    const values = fields.map((field) => {
      // A field that is named twice is gone the second time.
      const value = deletes && found.has(field) ? undefined : hash?.value.get(field);
      if (value !== undefined) found.add(field);
      return value ?? null;
    });
    // A reply that is too large to deliver would lose the values.
    if (replyBytes(values) > COMMAND_BYTES_MAX) return FAULTS["value-too-large"];
    if (hash === undefined || expiry === null || found.size === 0) return values;
    if (typeof expiry === "number") {
      for (const field of found) expireField(context, hash.value, field, expiry);
      hash.save(deletes ? "hdel" : "hexpire");
    } else if ([...found].filter((field) => hash.value.persist(field)).length > 0) {
      hash.save("hpersist");
    }
    return values;
  },
});

export const HSETEX = defineCommand({
  name: "hsetex",
  executes: "shard",
  arity: -6,
  flags: ["write", "denyoom", "fast"],
  keys: oneKey("RW update"),
  group: "hash",
  syntax: `key [FNX|FXX] [${TIMES}|KEEPTTL] FIELDS numfields:integer field value [field value ...]`,
  summary: "Sets the values of fields in a hash, and their expiry.",
  since: STORED_SINCE.fieldExpiry,
  notifies: events("hash", "hset", "hexpire", "hdel"),
  replicates: (args, _reply, after) => setEffects(after, args[1] as string, fieldsOf(args)),
  price: fieldSteps,
  run(context) {
    const nowMs = wallMsOf(context.clock);
    const given = context.refusalOfFieldExpiry() ?? accessArguments(context.args, nowMs);
    if (given instanceof ErrorReply) return given;
    const { expiry, condition, fields: pairs } = given;
    const key = context.arg(1);
    const hash = condition === "FXX" ? context.open(key, hashKind) : context.openOrCreate(key, hashKind);
    if (hash === undefined || hash instanceof ErrorReply) return hash ?? 0;
    const fields = pairs.filter((_, at) => at % 2 === 0);
    if (condition !== null && fields.some((field) => hash.value.has(field) === (condition === "FNX")))
      return 0;
    for (const [at, field] of fields.entries()) hash.value.update(field, pairs[2 * at + 1] as string);
    for (const field of fields) {
      if (typeof expiry === "number") expireField(context, hash.value, field, expiry);
      else if (expiry === null) hash.value.persist(field);
    }
    const deletes = typeof expiry === "number" && expiry <= nowMs;
    hash.save(deletes ? "hdel" : "hset");
    if (typeof expiry === "number" && !deletes) context.note(key, "hexpire");
    return 1;
  },
});

function fieldsOf(args: readonly string[]): readonly string[] {
  return (accessArguments(args, 0) as AccessArguments).fields;
}
