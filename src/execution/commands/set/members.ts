/** Sets one by one: who belongs to them, and random members. */

import { type Aftermath, type Effect, onKey, onKeyWith } from "../../../storage/shard/effects/effect.ts";
import { events } from "../../../storage/shard/effects/key-events.ts";
import { VERBATIM } from "../../../storage/shard/effects/replication.ts";
import {
  drawCount,
  fitsAnswer,
  MEMBERS_AT_ONCE_MAX,
  positiveArgument,
  SYNTAX_ERROR,
  TOO_MANY_MEMBERS,
} from "../../../storage/shard/execution/arguments.ts";
import { EFFORT_OF_MEMBER, EFFORT_OF_TOLD, inSteps } from "../../../storage/shard/execution/incremental.ts";
import type { ShardContext } from "../../../storage/shard/execution/shard-context.ts";
import { removalSteps } from "../../../storage/shard/metering/prices.ts";
import { ErrorReply, FAULTS, type Reply } from "../../../storage/shard/reply.ts";
import { setKind } from "../../../storage/store/values/set.ts";
import { finish, PIECE_MEMBERS, type Work } from "../../../storage/store/work.ts";
import { defineCommand, oneKey } from "../define-command.ts";
import { RANDOM_COUNT_LIMIT, SCAN_LIMIT } from "../shared/differences.ts";
import { byName, forEachMember, listingPage, lookUpEach, setPacked } from "../shared/each-member.ts";
import { drawMembers } from "../shared/random-members.ts";
import { scanTable } from "../shared/scan-members.ts";
import { inIntegerOrder } from "./integer-order.ts";

export const SADD = defineCommand({
  name: "sadd",
  executes: "shard",
  arity: -3,
  flags: ["write", "denyoom", "fast"],
  keys: oneKey("RW insert"),
  group: "set",
  syntax: "key member [member ...]",
  summary: "Adds one or more members to a set. Creates the key if it doesn't exist.",
  notifies: events("set", "sadd"),
  replicates: VERBATIM,
  ...forEachMember({
    kind: setKind,
    creates: true,
    width: 1,
    change: byName((set, name) => set.set(name)),
    changeAll: setPacked,
  }),
});

export const SREM = defineCommand({
  name: "srem",
  executes: "shard",
  arity: -3,
  flags: ["write", "fast"],
  keys: oneKey("RW delete"),
  group: "set",
  syntax: "key member [member ...]",
  summary: "Removes one or more members from a set. Deletes the set if the last member was removed.",
  notifies: events("set", "srem"),
  replicates: VERBATIM,
  ...forEachMember({
    kind: setKind,
    creates: false,
    width: 1,
    change: byName((set, name) => set.delete(name)),
  }),
});

export const SMOVE = defineCommand({
  name: "smove",
  executes: "shard",
  arity: 4,
  flags: ["write", "fast"],
  keys: { first: 1, last: 2, flags: ["RW access delete", "RW insert"] },
  group: "set",
  syntax: "source:key destination:key member",
  summary: "Moves a member from one set to another.",
  notifies: events("set", "srem", "sadd"),
  replicates: VERBATIM,
  *split([, source = "", target = "", member = ""]) {
    const sourceType = yield { typeOf: source };
    if (sourceType === "none") return 0;
    const targetType = yield { typeOf: target };
    if (sourceType !== "set" || (targetType !== "set" && targetType !== "none")) return FAULTS["wrong-type"];
    const removed = yield ["srem", source, member];
    if (removed === 1) yield ["sadd", target, member];
    return removed;
  },
  run(context) {
    const member = context.arg(3);
    const source = context.open(context.arg(1), setKind);
    if (source === undefined || source instanceof ErrorReply) return source ?? 0;
    if (context.arg(1) === context.arg(2)) return Number(source.value.has(member));
    const target = context.openOrCreate(context.arg(2), setKind);
    if (target instanceof ErrorReply) return target;
    if (!source.value.delete(member)) return 0;
    source.save("srem");
    if (target.value.set(member)) target.save("sadd");
    return 1;
  },
});

export const SCARD = defineCommand({
  name: "scard",
  executes: "shard",
  arity: 2,
  flags: ["readonly", "fast"],
  keys: oneKey("RO"),
  group: "set",
  syntax: "key",
  summary: "Returns the number of members in a set.",
  run(context) {
    const set = context.find(context.arg(1), setKind);
    return set instanceof ErrorReply ? set : (set?.size ?? 0);
  },
});

export const SISMEMBER = defineCommand({
  name: "sismember",
  executes: "shard",
  arity: 3,
  flags: ["readonly", "fast"],
  keys: oneKey("RO"),
  group: "set",
  syntax: "key member",
  summary: "Determines whether a member belongs to a set.",
  run(context) {
    const set = context.find(context.arg(1), setKind);
    return set instanceof ErrorReply ? set : Number(set?.has(context.arg(2)) ?? false);
  },
});

export const SMISMEMBER = defineCommand({
  name: "smismember",
  executes: "shard",
  arity: -3,
  flags: ["readonly", "fast"],
  keys: oneKey("RO access"),
  group: "set",
  syntax: "key member [member ...]",
  summary: "Determines whether multiple members belong to a set.",
  ...lookUpEach(setKind, (set, member) => Number(set?.has(member) ?? false)),
});

const LISTING = listingPage(
  setKind,
  inSteps(
    sizeOfFirst,
    function* (context) {
      const set = context.find(context.arg(1), setKind);
      if (set === undefined || set instanceof ErrorReply) return set ?? [];
      return set.size > MEMBERS_AT_ONCE_MAX ? TOO_MANY_MEMBERS : yield* set.collecting("names");
    },
    EFFORT_OF_TOLD,
  ),
);

export const SMEMBERS = defineCommand({
  name: "smembers",
  executes: "shard",
  arity: 2,
  flags: ["readonly"],
  keys: oneKey("RO access"),
  group: "set",
  syntax: "key",
  summary: "Returns all members of a set.",
  form: "set",
  ...LISTING,
  run: (context) => inIntegerOrder(context, LISTING.run(context)),
});

export const SPOP = defineCommand({
  name: "spop",
  executes: "shard",
  arity: -2,
  flags: ["write", "fast"],
  keys: oneKey("RW access delete"),
  group: "set",
  syntax: "key [count]",
  summary:
    "Returns one or more random members from a set after removing them. Deletes the set if the last member was popped.",
  notifies: events("set", "spop"),
  replicates: replicateSpop,
  form: (args) => (args.length > 2 ? "set" : "plain"),
  ...inSteps(poppedCount, popMany, EFFORT_OF_MEMBER, (context) => {
    if (context.args.length > 3) return SYNTAX_ERROR;
    const count = context.args.length === 2 ? null : positiveArgument(context.arg(2));
    if (count instanceof ErrorReply) return count;
    const set = context.open(context.arg(1), setKind);
    if (set instanceof ErrorReply) return set;
    if (set === undefined) return count === null ? null : [];
    if (count === 0) return [];
    const members = finish(drawMembers(context, set.value, count ?? 1));
    if (members instanceof ErrorReply) return members;
    if (!fitsAnswer(members)) return FAULTS["value-too-large"];
    const refused = context.spend(removalSteps(members));
    if (refused !== null) return refused;
    for (const member of members) set.value.delete(member);
    set.save();
    return count === null ? (members[0] ?? null) : members;
  }),
});

export const SRANDMEMBER = defineCommand({
  name: "srandmember",
  executes: "shard",
  arity: -2,
  flags: ["readonly"],
  keys: oneKey("RO access"),
  group: "set",
  syntax: "key [count]",
  summary: "Get one or multiple random members from a set",
  differences: RANDOM_COUNT_LIMIT,
  ...inSteps(drawnCount, function* (context) {
    if (context.args.length > 3) return SYNTAX_ERROR;
    const count = context.args.length === 2 ? null : drawCount(context.arg(2), false, context);
    if (count instanceof ErrorReply) return count;
    const set = context.find(context.arg(1), setKind);
    if (set instanceof ErrorReply) return set;
    if (set === undefined) return count === null ? null : [];
    const members = yield* drawMembers(context, set, count ?? 1);
    if (members instanceof ErrorReply) return members;
    return count === null ? (members[0] ?? null) : members;
  }),
});

export const SSCAN = defineCommand({
  name: "sscan",
  executes: "shard",
  arity: -3,
  flags: ["readonly"],
  keys: oneKey("RO access"),
  group: "set",
  syntax: "key cursor [MATCH pattern] [COUNT count]",
  summary: "Iterates over members of a set.",
  differences: SCAN_LIMIT,
  run: (context) => scanTable(context, setKind),
});

function sizeOfFirst(context: ShardContext): number {
  const set = context.find(context.arg(1), setKind);
  return set === undefined || set instanceof ErrorReply ? 0 : set.size;
}

/** How many members SPOP will take; 0 if it will refuse. */
function poppedCount(context: ShardContext): number {
  const count = context.args.length === 3 ? positiveArgument(context.arg(2)) : 1;
  return count instanceof ErrorReply ? 0 : Math.min(count, sizeOfFirst(context));
}

/** How many members SRANDMEMBER will draw; 0 if it will refuse. */
function drawnCount(context: ShardContext): number {
  const count = context.args.length === 3 ? drawCount(context.arg(2), false, context) : 1;
  if (count instanceof ErrorReply) return 0;
  return count < 0 ? -count : Math.min(count, sizeOfFirst(context));
}

/** As SPOP does it with many members. */
function* popMany(context: ShardContext): Work<Reply> {
  const set = context.find(context.arg(1), setKind);
  if (set === undefined || set instanceof ErrorReply) return set ?? [];
  const members = yield* drawMembers(context, set, poppedCount(context));
  if (members instanceof ErrorReply) return members;
  if (!fitsAnswer(members)) return FAULTS["value-too-large"];
  const refused = context.spend(removalSteps(members));
  if (refused !== null) return refused;
  const left = members.length === set.size ? context.create(setKind) : setKind.freeze(set);
  for (const [at, member] of left.size === 0 ? [] : members.entries()) {
    left.delete(member);
    if (at % PIECE_MEMBERS === 0) yield;
  }
  context.replace(context.arg(1), setKind, left);
  return members;
}

/** A replica would draw other members, so it is sent those that were drawn here. */
function replicateSpop([, key = ""]: readonly string[], drawn: Reply, after: Aftermath): readonly Effect[] {
  if (typeof drawn === "string") return [onKey("SREM", key, drawn)];
  const members = drawn as readonly string[];
  const isEmptied = members.length > 1 && after.valueOf(key) === undefined;
  return [isEmptied ? onKey("DEL", key) : onKeyWith("SREM", key, members)];
}
