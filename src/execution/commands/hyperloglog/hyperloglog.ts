/** PFADD, PFCOUNT and PFMERGE: about how many different members there were. */

import { events } from "../../../storage/shard/effects/key-events.ts";
import { BY_VALUE, VERBATIM } from "../../../storage/shard/effects/replication.ts";
import type { ShardContext } from "../../../storage/shard/execution/shard-context.ts";
import { valueBytes } from "../../../storage/shard/growth.ts";
import { ErrorReply, type Reply, refusal } from "../../../storage/shard/reply.ts";
import { wholeString } from "../../../storage/shard/string-values.ts";
import {
  DENSE_BYTES,
  isHyperLogLog,
  isSparse,
  REGISTERS,
  SPARSE_BYTES_MAX,
} from "../../../storage/store/collections/register-text.ts";
import { Registers, withMember } from "../../../storage/store/collections/registers.ts";
import { isString } from "../../../storage/store/value-table.ts";
import { defineCommand, oneKey } from "../define-command.ts";

const NOT_ONE = refusal("WRONGTYPE Key is not a valid HyperLogLog string value.");
const DAMAGED = refusal("INVALIDOBJ Corrupted HLL object detected");
/** What one member may add to a short form, and what an empty one has. */
const MEMBER_BYTES = 4;
const EMPTY_BYTES = 18;
const EMPTY = String(new Registers());
/** For more members it is quicker to decode all registers once. */
const FEW_MEMBERS_MAX = 8;
/** The price of decoding, encoding or counting all registers. */
const STEPS_PER_PASS = 5_000;

export const PFADD = defineCommand({
  name: "pfadd",
  executes: "shard",
  arity: -2,
  flags: ["write", "denyoom", "fast"],
  keys: oneKey("RW insert"),
  group: "hyperloglog",
  syntax: "key [element [element ...]]",
  summary: "Adds elements to a HyperLogLog key. Creates the key if it doesn't exist.",
  differences: "A key takes at most 12 KiB. Values that Redis wrote can be read.",
  notifies: events("string", "pfadd"),
  replicates: VERBATIM,
  makes(shard, args) {
    const key = args[1] as string;
    const bytes = Math.max(valueBytes(shard, key), EMPTY_BYTES) + (args.length - 2) * MEMBER_BYTES;
    return { key, bytes: bytes > SPARSE_BYTES_MAX ? DENSE_BYTES : bytes };
  },
  run(context): Reply {
    const key = context.arg(1);
    const found = find(context, key);
    if (found instanceof ErrorReply) return found;
    const members = context.args.slice(2);
    if (members.length > 0 && members.length <= FEW_MEMBERS_MAX) return addFew(context, key, found, members);
    const registers = unionOf(context, [key]);
    if (registers instanceof ErrorReply) return registers;
    let isChanged = found === undefined;
    for (const member of members) if (registers.add(member)) isChanged = true;
    return isChanged ? (context.put(key, String(registers), true) ?? 1) : 0;
  },
});

export const PFCOUNT = defineCommand({
  name: "pfcount",
  executes: "shard",
  arity: -2,
  flags: ["readonly"],
  keys: { first: 1, last: -1, flags: "RW access" },
  group: "hyperloglog",
  syntax: "key [key ...]",
  summary: "Returns the approximated cardinality of the set(s) observed by the HyperLogLog key(s).",
  run(context) {
    const union = unionOf(context, context.args.slice(1));
    return union instanceof ErrorReply ? union : union.count();
  },
});

export const PFMERGE = defineCommand({
  name: "pfmerge",
  executes: "shard",
  arity: -2,
  flags: ["write", "denyoom"],
  keys: { first: 1, last: -1, flags: ["RW access insert", "RO access"] },
  group: "hyperloglog",
  syntax: "destkey [sourcekey [sourcekey ...]]",
  summary: "Merges one or more HyperLogLog values into a single key.",
  notifies: events("string", "pfadd"),
  replicates: BY_VALUE,
  form: "status",
  makes: (_, args) => ({ key: args[1] as string, bytes: DENSE_BYTES }),
  run(context) {
    const union = unionOf(context, context.args.slice(1));
    return union instanceof ErrorReply ? union : (context.put(context.arg(1), String(union), true) ?? "OK");
  },
});

/** Adds a few members, each by changing one register of the encoded form. */
function addFew(
  context: ShardContext,
  key: string,
  found: string | undefined,
  members: readonly string[],
): Reply {
  let changed = found === undefined ? EMPTY : undefined;
  for (const member of members) {
    const text = changed ?? found ?? EMPTY;
    const refused = context.spend(isSparse(text) ? Math.min(text.length, REGISTERS) >>> 1 : 0);
    if (refused !== null) return refused;
    const next = withMember(text, member);
    if (next === null) return DAMAGED;
    if (next === undefined) continue;
    const tooMuch = context.spend(Math.min(next.length, SPARSE_BYTES_MAX) >>> 1);
    if (tooMuch !== null) return tooMuch;
    changed = next;
  }
  return changed === undefined ? 0 : (context.put(key, changed, true) ?? 1);
}

function unionOf(context: ShardContext, keys: readonly string[]): Registers | ErrorReply {
  const union = new Registers();
  const refused = context.spend(STEPS_PER_PASS);
  if (refused !== null) return refused;
  for (const key of new Set(keys)) {
    const text = find(context, key);
    if (text === undefined) continue;
    if (text instanceof ErrorReply) return text;
    const tooMuch = context.spend(Math.min(text.length, STEPS_PER_PASS));
    if (tooMuch !== null) return tooMuch;
    if (!union.merge(text)) return DAMAGED;
  }
  return union;
}

function find(context: ShardContext, key: string): string | undefined | ErrorReply {
  const value = context.findString(key);
  if (!isString(value)) return value;
  // One byte more than a dense value tells that it is too long for one.
  return isHyperLogLog(value.slice(0, DENSE_BYTES + 1)) ? wholeString(value) : NOT_ONE;
}
