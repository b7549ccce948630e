/** Members of sorted sets by name: ZADD, ZSCORE and their like. */

import { events } from "../../../storage/shard/effects/key-events.ts";
import { VERBATIM } from "../../../storage/shard/effects/replication.ts";
import { SYNTAX_ERROR } from "../../../storage/shard/execution/arguments.ts";
import { EFFORT_OF_MEMBER } from "../../../storage/shard/execution/incremental.ts";
import type { ShardContext } from "../../../storage/shard/execution/shard-context.ts";
import { ErrorReply, type Reply, refusal } from "../../../storage/shard/reply.ts";
import { sortedSetKind } from "../../../storage/store/values/sorted-set.ts";
import { defineCommand, oneKey } from "../define-command.ts";
import { byName, forEachMember, lookUpEach } from "../shared/each-member.ts";
import { type AddOptions, addMany, addMembers, incrementMember } from "./add-members.ts";
import { scoreArgument } from "./score-arguments.ts";
import type { Member } from "./scored-members.ts";

export const ZADD = defineCommand({
  name: "zadd",
  executes: "shard",
  arity: -4,
  flags: ["write", "denyoom", "fast"],
  keys: oneKey("RW update"),
  group: "sorted-set",
  syntax: "key [NX|XX] [GT|LT] [CH] [INCR] score:double member [score:double member ...]",
  summary:
    "Adds one or more members to a sorted set, or updates their scores. Creates the key if it doesn't exist.",
  notifies: events("zset", "zadd", "zincr"),
  replicates: VERBATIM,
  form: "scored",
  effort: (context) => (context.args.length - 2) * (EFFORT_OF_MEMBER / 2),
  *work(context) {
    const given = givenMembers(context, false);
    return given instanceof ErrorReply ? given : yield* addMany(context, given.members, given.options);
  },
  run: (context) => addScored(context, false),
});

export const ZINCRBY = defineCommand({
  name: "zincrby",
  executes: "shard",
  arity: 4,
  flags: ["write", "denyoom", "fast"],
  keys: oneKey("RW access update"),
  group: "sorted-set",
  syntax: "key increment member",
  summary: "Increments the score of a member in a sorted set.",
  notifies: events("zset", "zincr"),
  replicates: VERBATIM,
  form: "scored",
  run: (context) => addScored(context, true),
});

export const ZREM = defineCommand({
  name: "zrem",
  executes: "shard",
  arity: -3,
  flags: ["write", "fast"],
  keys: oneKey("RW delete"),
  group: "sorted-set",
  syntax: "key member [member ...]",
  summary:
    "Removes one or more members from a sorted set. Deletes the sorted set if all members were removed.",
  notifies: events("zset", "zrem"),
  replicates: VERBATIM,
  ...forEachMember({
    kind: sortedSetKind,
    creates: false,
    width: 1,
    change: byName((set, name) => set.delete(name)),
  }),
});

export const ZCARD = defineCommand({
  name: "zcard",
  executes: "shard",
  arity: 2,
  flags: ["readonly", "fast"],
  keys: oneKey("RO"),
  group: "sorted-set",
  syntax: "key",
  summary: "Returns the number of members in a sorted set.",
  run(context) {
    const set = context.find(context.arg(1), sortedSetKind);
    return set instanceof ErrorReply ? set : (set?.size ?? 0);
  },
});

export const ZSCORE = defineCommand({
  name: "zscore",
  executes: "shard",
  arity: 3,
  flags: ["readonly", "fast"],
  keys: oneKey("RO access"),
  group: "sorted-set",
  syntax: "key member",
  summary: "Returns the score of a member in a sorted set.",
  form: "scored",
  run(context) {
    const set = context.find(context.arg(1), sortedSetKind);
    return set instanceof ErrorReply ? set : (set?.get(context.arg(2)) ?? null);
  },
});

export const ZMSCORE = defineCommand({
  name: "zmscore",
  executes: "shard",
  arity: -3,
  flags: ["readonly", "fast"],
  keys: oneKey("RO access"),
  group: "sorted-set",
  syntax: "key member [member ...]",
  summary: "Returns the score of one or more members in a sorted set.",
  form: "scored",
  ...lookUpEach(sortedSetKind, (set, member) => set?.get(member) ?? null),
});

/** `[options] score member [score member ...]` behind the key. */
function addScored(context: ShardContext, increments: boolean): Reply {
  const given = givenMembers(context, increments);
  if (given instanceof ErrorReply) return given;
  const { members, options } = given;
  const [first] = members;
  return options.increments && first !== undefined
    ? incrementMember(context, first, options)
    : addMembers(context, members, options);
}

function givenMembers(
  context: ShardContext,
  increments: boolean,
): { readonly members: readonly Member[]; readonly options: GivenOptions } | ErrorReply {
  const options = addOptions(context.args, increments);
  if (options instanceof ErrorReply) return options;
  const members: Member[] = [];
  for (let at = options.at; at < context.args.length; at += 2) {
    const score = scoreArgument(context.arg(at));
    if (score instanceof ErrorReply) return score;
    members.push([context.arg(at + 1), score]);
  }
  return { members, options };
}

interface GivenOptions extends AddOptions {
  readonly increments: boolean;
  /** Where scores and members begin. */
  readonly at: number;
}

const NO_OPTIONS: GivenOptions = Object.freeze({
  onlyNew: false,
  onlyPresent: false,
  onlyGreater: false,
  onlyLower: false,
  countsChanged: false,
  increments: false,
  at: 2,
});
const ONLY_INCREMENT: GivenOptions = Object.freeze({ ...NO_OPTIONS, increments: true });
/** Digits, signs and the point come before it, the letters of options behind. */
const FIRST_LETTER = 0x41;

function addOptions(args: readonly string[], increments: boolean): GivenOptions | ErrorReply {
  if (args.length % 2 === 0 && (args[2] ?? "").charCodeAt(0) < FIRST_LETTER)
    return increments ? ONLY_INCREMENT : NO_OPTIONS;
  const given = new Set<string>(increments ? ["INCR"] : []);
  let at = 2;
  for (; at < args.length; at++) {
    const word = args[at]?.toUpperCase() ?? "";
    if (!["NX", "XX", "GT", "LT", "CH", "INCR"].includes(word)) break;
    given.add(word);
  }
  const texts = args.length - at;
  if (texts === 0 || texts % 2 !== 0) return SYNTAX_ERROR;
  const has = (word: string): boolean => given.has(word);
  if (has("NX") && has("XX")) return refusal("ERR XX and NX options at the same time are not compatible");
  if ((has("NX") && (has("GT") || has("LT"))) || (has("GT") && has("LT")))
    return refusal("ERR GT, LT, and/or NX options at the same time are not compatible");
  if (has("INCR") && texts > 2) return refusal("ERR INCR option supports a single increment-element pair");
  return {
    onlyNew: has("NX"),
    onlyPresent: has("XX"),
    onlyGreater: has("GT"),
    onlyLower: has("LT"),
    countsChanged: has("CH"),
    increments: has("INCR"),
    at,
  };
}
