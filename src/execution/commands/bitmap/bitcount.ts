/** Bits of a string that are counted and looked for: BITCOUNT and BITPOS. */

import { integerArgument, SYNTAX_ERROR } from "../../../storage/shard/execution/arguments.ts";
import type { ShardContext } from "../../../storage/shard/execution/shard-context.ts";
import { scanSteps } from "../../../storage/shard/metering/prices.ts";
import { ErrorReply, type Reply, refusal } from "../../../storage/shard/reply.ts";
import type { StringValue } from "../../../storage/store/value-table.ts";
import { defineCommand, oneKey } from "../define-command.ts";

const PIECE_BITS = 8 * 1_024;
/** By bit: finds the first byte that has it. */
const BYTE_WITH = [/[^\xff]/, /[^\0]/] as const;

/** By byte. */
const ONES = Uint8Array.from({ length: 256 }, (_, byte) => {
  let ones = 0;
  for (let rest = byte; rest > 0; rest >>= 1) ones += rest & 1;
  return ones;
});

export const BITCOUNT = defineCommand({
  name: "bitcount",
  executes: "shard",
  arity: -2,
  flags: ["readonly"],
  keys: oneKey("RO access"),
  group: "bitmap",
  syntax: "key [start end [BYTE|BIT]]",
  summary: "Counts the number of set bits (population counting) in a string.",
  run(context) {
    const value = context.findString(context.arg(1));
    if (value === undefined) return 0;
    if (value instanceof ErrorReply) return value;
    if (context.args.length === 3) return SYNTAX_ERROR;
    const range = bitRange(value, context.args, 2);
    if (range instanceof ErrorReply) return range;
    return context.spend(rangeSteps(range)) ?? countOnes(value, range.first, range.last);
  },
});

export const BITPOS = defineCommand({
  name: "bitpos",
  executes: "shard",
  arity: -3,
  flags: ["readonly"],
  keys: oneKey("RO access"),
  group: "bitmap",
  syntax: "key bit [start [end [BYTE|BIT]]]",
  summary: "Finds the first set (1) or clear (0) bit in a string.",
  run(context): Reply {
    const bit = integerArgument(context.arg(2));
    if (bit instanceof ErrorReply) return bit;
    if (bit !== 0 && bit !== 1) return refusal("ERR The bit argument must be 1 or 0.");
    const value = context.findString(context.arg(1));
    if (value === undefined) return bit === 0 ? 0 : -1;
    if (value instanceof ErrorReply) return value;
    const range = bitRange(value, context.args, 3);
    if (range instanceof ErrorReply) return range;
    const { first, last } = range;
    if (first > last) return -1;
    const found = findBit(context, value, bit, range);
    if (found instanceof ErrorReply) return found;
    // Without an end the value is taken to go on with zeros.
    return found === -1 && bit === 0 && context.args.length < 5 ? value.length * 8 : found;
  },
});

interface BitRange {
  /** Both included. Of an empty range the first is beyond the last. */
  readonly first: number;
  readonly last: number;
}

function rangeSteps({ first, last }: BitRange): number {
  return scanSteps((last - first) / 8);
}

/** As {@link firstBit}. Charges piece by piece, because the search mostly ends early. */
function findBit(
  context: ShardContext,
  value: StringValue,
  bit: 0 | 1,
  range: BitRange,
): number | ErrorReply {
  for (let first = range.first; first <= range.last; first += PIECE_BITS) {
    const last = Math.min(range.last, first + PIECE_BITS - 1);
    const found = context.spend(rangeSteps({ first, last })) ?? firstBit(value, bit, first, last);
    if (found !== -1) return found;
  }
  return -1;
}

/** The bits that `[start [end [BYTE|BIT]]]` names, which begins at `at`. */
function bitRange({ length }: StringValue, args: readonly string[], at: number): BitRange | ErrorReply {
  const [start = "0", end = "-1", given = "BYTE", ...more] = args.slice(at);
  const from = integerArgument(start);
  if (from instanceof ErrorReply) return from;
  const to = integerArgument(end);
  if (to instanceof ErrorReply) return to;
  const unit = given.toUpperCase();
  if (more.length > 0 || (unit !== "BYTE" && unit !== "BIT")) return SYNTAX_ERROR;
  const bits = unit === "BIT" ? 1 : 8;
  const units = (length * 8) / bits;
  const first = Math.max(0, from < 0 ? units + from : from);
  const last = Math.min(units - 1, Math.max(0, to < 0 ? units + to : to));
  // What ends before it begins is empty, also where both are before the value.
  const isEmpty = from < 0 && to < 0 && from > to;
  return isEmpty ? { first: 1, last: 0 } : { first: first * bits, last: (last + 1) * bits - 1 };
}

function countOnes(value: StringValue, first: number, last: number): number {
  if (first > last) return 0;
  const lastByte = last >>> 3;
  let ones = 0;
  if (typeof value === "string")
    for (let at = first >>> 3; at <= lastByte; at++) ones += ONES[value.charCodeAt(at)] as number;
  else for (const bytes of value.storedBytes(first >>> 3, lastByte + 1)) ones += onesIn(bytes);
  const before = value.charCodeAt(first >>> 3) >>> (8 - (first & 7));
  const behind = value.charCodeAt(lastByte) & ((1 << (7 - (last & 7))) - 1);
  return ones - (ONES[before] as number) - (ONES[behind] as number);
}

/** Counts four bytes at a time, by sums of neighbouring bits. */
function onesIn(bytes: Uint8Array): number {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  let ones = 0;
  let at = 0;
  for (; at + 4 <= bytes.length; at += 4) {
    const word = view.getInt32(at, true);
    const pairs = (word - ((word >>> 1) & 0x55555555)) | 0;
    const nibbles = (pairs & 0x33333333) + ((pairs >>> 2) & 0x33333333);
    ones += Math.imul((nibbles + (nibbles >>> 4)) & 0x0f0f0f0f, 0x01010101) >>> 24;
  }
  for (; at < bytes.length; at++) ones += ONES[bytes[at] as number] as number;
  return ones;
}

/** Where the first bit that equals `bit` is, from `first` to `last`; -1: nowhere. */
function firstBit(value: StringValue, bit: 0 | 1, first: number, last: number): number {
  const without = bit === 1 ? 0 : 0xff;
  const start = first >>> 3;
  const slice = value.slice(start, (last >>> 3) + 1);
  if (!BYTE_WITH[bit].test(slice)) return -1;
  for (let at = first; at <= last;) {
    const byte = slice.charCodeAt((at >>> 3) - start);
    if ((at & 7) === 0 && byte === without) {
      at += 8;
      continue;
    }
    if (((byte >>> (7 - (at & 7))) & 1) === bit) return at;
    at++;
  }
  return -1;
}
