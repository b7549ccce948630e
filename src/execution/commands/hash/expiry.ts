/** Expiry of hash fields: HEXPIRE, HTTL, HPERSIST and their variants. @see docs/decisions/0007-machine-time.md */

import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import { events } from "../../../storage/shard/effects/key-events.ts";
import type { ShardContext } from "../../../storage/shard/execution/shard-context.ts";
import { STEPS_PER_LOOKUP } from "../../../storage/shard/metering/prices.ts";
import { ErrorReply, type Reply } from "../../../storage/shard/reply.ts";
import type { Hash } from "../../../storage/store/collections/hash.ts";
import { hashKind } from "../../../storage/store/values/hash.ts";
import type { CommandSpec } from "../command-spec.ts";
import { defineCommand, oneKey } from "../define-command.ts";
import type { ExpiryUnit } from "../keys/expiry-arguments.ts";
import {
  type ExpireArguments,
  expireArguments,
  FIELDS_AT,
  fieldListError,
  fieldSteps,
  wallMsOf,
} from "./field-arguments.ts";
import { expiryEffects } from "./replication.ts";

/** The replies for one field. */
const NO_FIELD = -2;
const NO_EXPIRY = -1;
const NOT_MET = 0;
const CHANGED = 1;
const DELETED = 2;

const FIELDS = "FIELDS numfields:integer field [field ...]";

export const HEXPIRE = expireCommand("hexpire", "EX", "seconds", "time to live in seconds");
export const HPEXPIRE = expireCommand("hpexpire", "PX", "milliseconds", "time to live in milliseconds");
export const HEXPIREAT = expireCommand(
  "hexpireat",
  "EXAT",
  "unix-time-seconds",
  "expiry as a Unix time in seconds",
);
export const HPEXPIREAT = expireCommand(
  "hpexpireat",
  "PXAT",
  "unix-time-milliseconds",
  "expiry as a Unix time in milliseconds",
);

export const HTTL = timeCommand("httl", "EX", "time to live in seconds");
export const HPTTL = timeCommand("hpttl", "PX", "time to live in milliseconds");
export const HEXPIRETIME = timeCommand("hexpiretime", "EXAT", "expiry as a Unix time in seconds");
export const HPEXPIRETIME = timeCommand("hpexpiretime", "PXAT", "expiry as a Unix time in milliseconds");

export const HPERSIST = defineCommand({
  name: "hpersist",
  executes: "shard",
  arity: -5,
  flags: ["write", "fast"],
  keys: oneKey("RW update"),
  group: "hash",
  syntax: `key ${FIELDS}`,
  summary: "Removes the expiry of fields in a hash.",
  since: STORED_SINCE.fieldExpiry,
  notifies: events("hash", "hpersist"),
  replicates: (args, _reply, after) => expiryEffects(after, args[1] as string, args.slice(FIELDS_AT)),
  price: fieldSteps,
  run(context) {
    const hash = context.open(context.arg(1), hashKind);
    if (hash instanceof ErrorReply) return hash;
    const malformed = fieldListError(context.args);
    if (malformed !== null) return malformed;
    const replies = context.args.slice(FIELDS_AT).map((field) => {
      if (hash?.value.has(field) !== true) return NO_FIELD;
      return hash.value.persist(field) ? CHANGED : NO_EXPIRY;
    });
    if (replies.includes(CHANGED)) hash?.save();
    return replies;
  },
});

function expireCommand(name: string, unit: ExpiryUnit, argument: string, what: string): CommandSpec {
  return defineCommand({
    name,
    executes: "shard",
    arity: -6,
    flags: ["write", "fast"],
    keys: oneKey("RW update"),
    group: "hash",
    syntax: `key ${argument} [NX|XX|GT|LT] ${FIELDS}`,
    summary: `Sets the ${what} of fields in a hash.`,
    since: STORED_SINCE.fieldExpiry,
    notifies: events("hash", "hexpire", "hdel"),
    replicates: (args, _reply, after) =>
      expiryEffects(after, args[1] as string, (expireArguments(args, unit, 0) as ExpireArguments).fields),
    price: fieldSteps,
    run: (context) => expire(context, unit),
  });
}

function expire(context: ShardContext, unit: ExpiryUnit): Reply {
  const hash = context.open(context.arg(1), hashKind);
  if (hash instanceof ErrorReply) return hash;
  const nowMs = wallMsOf(context.clock);
  const given = context.refusalOfFieldExpiry() ?? expireArguments(context.args, unit, nowMs);
  if (given instanceof ErrorReply) return given;
  const replies = given.fields.map((field) => {
    if (hash?.value.has(field) !== true) return NO_FIELD;
    if (!conditionHolds(given, hash.value.momentOf(field))) return NOT_MET;
    return expireField(context, hash.value, field, given.momentMs) ? CHANGED : DELETED;
  });
  if (replies.includes(CHANGED)) hash?.save();
  else if (replies.includes(DELETED)) hash?.save("hdel");
  return replies;
}

/** Lets an existing field expire at `momentMs` since 1970. If that has passed, deletes the field and returns false. */
export function expireField({ clock }: ShardContext, hash: Hash, field: string, momentMs: number): boolean {
  const isAhead = momentMs > wallMsOf(clock);
  if (isAhead) hash.expireAt(field, momentMs, clock.epochMs);
  else hash.delete(field);
  return isAhead;
}

function conditionHolds({ condition, momentMs }: ExpireArguments, currentMs: number | undefined): boolean {
  if (currentMs === undefined) return condition !== "XX" && condition !== "GT";
  if (condition === "GT") return momentMs > currentMs;
  return condition === "LT" ? momentMs < currentMs : condition !== "NX";
}

function timeCommand(name: string, unit: ExpiryUnit, what: string): CommandSpec {
  return defineCommand({
    name,
    executes: "shard",
    arity: -5,
    flags: ["readonly", "fast"],
    keys: oneKey("RO access"),
    group: "hash",
    syntax: `key ${FIELDS}`,
    summary: `Returns the ${what} of fields in a hash.`,
    since: STORED_SINCE.fieldExpiry,
    price: ({ args }) => args.length * 4 * STEPS_PER_LOOKUP,
    run(context) {
      const hash = context.find(context.arg(1), hashKind);
      if (hash instanceof ErrorReply) return hash;
      const fromMs = unit.endsWith("AT") ? 0 : context.clock.machineTimeMs;
      const timeOf = (field: string): number => {
        const atMs = unit.endsWith("AT") ? hash?.momentOf(field) : hash?.deadlineOf(field);
        if (atMs === undefined) return hash?.has(field) === true ? NO_EXPIRY : NO_FIELD;
        return Math.ceil(Math.max(0, atMs - fromMs) / (unit.startsWith("EX") ? 1_000 : 1));
      };
      return fieldListError(context.args) ?? context.args.slice(FIELDS_AT).map(timeOf);
    },
  });
}
