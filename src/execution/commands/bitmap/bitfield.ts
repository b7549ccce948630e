/** BITFIELD and BITFIELD_RO: integers of any width within a string. */

import { narrowInt64, parseInt64 } from "../../../foundation/base/integer-text.ts";
import { STRING_BYTES_MAX, VALUE_BYTES_MAX } from "../../../foundation/base/limits.ts";
import { events } from "../../../storage/shard/effects/key-events.ts";
import { VERBATIM } from "../../../storage/shard/effects/replication.ts";
import { SYNTAX_ERROR } from "../../../storage/shard/execution/arguments.ts";
import { valueBytes } from "../../../storage/shard/growth.ts";
import { copySteps } from "../../../storage/shard/metering/prices.ts";
import { ErrorReply, FAULTS, type Reply, refusal } from "../../../storage/shard/reply.ts";
import { type Patch, stringBytesMax } from "../../../storage/shard/string-values.ts";
import type { StringValue } from "../../../storage/store/value-table.ts";
import { defineCommand, oneKey } from "../define-command.ts";
import { stringLimitOf } from "../shared/string-limit.ts";

const OFFSET_INVALID = refusal("ERR bit offset is not an integer or out of range");
const TYPE_INVALID = refusal(
  "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.",
);
const STEPS_PER_FIELD = 250;

export const BITFIELD = defineCommand({
  name: "bitfield",
  executes: "shard",
  arity: -2,
  flags: ["write", "denyoom"],
  keys: oneKey("RW access update"),
  group: "bitmap",
  syntax:
    "key [GET encoding offset] [OVERFLOW (WRAP|SAT|FAIL)] [SET encoding offset value] [INCRBY encoding offset increment]",
  summary: "Performs arbitrary bitfield integer operations on strings.",
  notifies: events("string", "setbit"),
  replicates: VERBATIM,
  // What only reads goes past the log.
  asQuery: (args) =>
    args.some((arg) => /^(?:set|incrby)$/i.test(arg)) ? null : ["bitfield_ro", ...args.slice(1)],
  makes(shard, args) {
    const key = args[1] as string;
    const steps = parseSteps(args, stringBytesMax(shard));
    return {
      key,
      isEdit: true,
      bytes: Math.max(valueBytes(shard, key), steps instanceof ErrorReply ? 0 : bytesWritten(steps)),
    };
  },
  run(context): Reply {
    const { bytesMax, offsetTooLarge } = stringLimitOf(context);
    const steps = parseSteps(context.args, bytesMax, offsetTooLarge);
    if (steps instanceof ErrorReply) return steps;
    const key = context.arg(1);
    const value = context.findString(key) ?? "";
    if (value instanceof ErrorReply) return value;
    const length = Math.max(value.length, bytesWritten(steps));
    const refused = context.spend(
      steps.length * STEPS_PER_FIELD + copySteps(2 * context.rewrittenBytes(key, length)),
    );
    if (refused !== null) return refused;
    const patch = new BitPatch(value);
    const replies = steps.map((step) => doStep(patch, step));
    const patches = patch.patches();
    if (patches.length === 0 && length === value.length) return replies;
    return context.editString(key, value, { patches, length }) ?? replies;
  },
});

export const BITFIELD_RO = defineCommand({
  name: "bitfield_ro",
  executes: "shard",
  arity: -2,
  flags: ["readonly", "fast"],
  keys: oneKey("RO access"),
  group: "bitmap",
  syntax: "key [GET encoding offset [GET encoding offset ...]]",
  summary: "Performs arbitrary read-only bitfield integer operations on strings.",
  run(context): Reply {
    const steps = parseSteps(context.args, VALUE_BYTES_MAX);
    if (steps instanceof ErrorReply) return steps;
    if (bytesWritten(steps) > 0) return refusal("ERR BITFIELD_RO only supports the GET subcommand");
    const value = context.findString(context.arg(1)) ?? "";
    if (value instanceof ErrorReply) return value;
    const refused = context.spend(steps.length * STEPS_PER_FIELD);
    if (refused !== null) return refused;
    const patch = new BitPatch(value);
    return steps.map((step) => doStep(patch, step));
  },
});

/** What becomes of a number that does not fit: the bits that do, the nearest one that does, or nothing. */
type Overflow = "WRAP" | "SAT" | "FAIL";

interface Step {
  readonly operation: "GET" | "SET" | "INCRBY";
  readonly signed: boolean;
  readonly width: number;
  readonly offset: number;
  /** What to set, or to add. */
  readonly operand: bigint;
  readonly overflow: Overflow;
}

/** `tooLarge`: the error for a write beyond `bytesMax`. */
function parseSteps(
  args: readonly string[],
  bytesMax: number,
  tooLarge = OFFSET_INVALID,
): readonly Step[] | ErrorReply {
  const steps: Step[] = [];
  let overflow: Overflow = "WRAP";
  for (let at = 2; at < args.length;) {
    const word = (args[at] as string).toUpperCase();
    const operands = args.slice(at + 1, at + (word === "GET" ? 3 : word === "OVERFLOW" ? 2 : 4));
    at += operands.length + 1;
    if (word === "OVERFLOW") {
      const given = operands[0]?.toUpperCase();
      if (given === undefined) return SYNTAX_ERROR;
      if (given !== "WRAP" && given !== "SAT" && given !== "FAIL")
        return refusal("ERR Invalid OVERFLOW type specified");
      overflow = given;
      continue;
    }
    if (word !== "GET" && word !== "SET" && word !== "INCRBY") return SYNTAX_ERROR;
    if (operands.length < (word === "GET" ? 2 : 3)) return SYNTAX_ERROR;
    const [encoding = "", position = "", number = "0"] = operands;
    const type = /^([iu])([1-9][0-9]?)$/.exec(encoding);
    const width = Number(type?.[2]);
    const signed = type?.[1] === "i";
    if (type === null || width > (signed ? 64 : 63)) return TYPE_INVALID;
    const offset = parseOffset(position, width);
    if (offset === null) return OFFSET_INVALID;
    if (word !== "GET" && bytesUpTo(offset, width) > bytesMax) return tooLarge;
    const operand = parseInt64(number);
    if (operand === null) return FAULTS["not-an-integer"];
    steps.push({ operation: word, signed, width, offset, operand: BigInt(operand), overflow });
  }
  return steps;
}

/** `#3` counts fields of this width. */
function parseOffset(text: string, width: number): number | null {
  const counted = text.startsWith("#");
  const given = parseInt64(counted ? text.slice(1) : text);
  if (given === null || given < 0) return null;
  const offset = Number(given) * (counted ? width : 1);
  return offset / 8 < STRING_BYTES_MAX ? offset : null;
}

function bytesUpTo(offset: number, width: number): number {
  return Math.floor((offset + width - 1) / 8) + 1;
}

/** The least length of a string that `steps` write to; 0 when they only read. */
function bytesWritten(steps: readonly Step[]): number {
  let bytes = 0;
  for (const { operation, offset, width } of steps)
    if (operation !== "GET") bytes = Math.max(bytes, bytesUpTo(offset, width));
  return bytes;
}

function doStep(patch: BitPatch, { operation, signed, width, offset, operand, overflow }: Step): Reply {
  const bits = patch.read(offset, width);
  const old = signed ? BigInt.asIntN(width, bits) : bits;
  if (operation === "GET") return narrowInt64(old);
  const [min, max] = signed
    ? [-(1n << BigInt(width - 1)), (1n << BigInt(width - 1)) - 1n]
    : [0n, (1n << BigInt(width)) - 1n];
  // Set to an unsigned field, a negative number is a large one.
  const wanted = operation === "INCRBY" ? old + operand : signed ? operand : BigInt.asUintN(64, operand);
  const fits = wanted >= min && wanted <= max;
  if (!fits && overflow === "FAIL") return null;
  const next = fits || overflow === "WRAP" ? wanted : wanted > max ? max : min;
  patch.write(offset, width, next);
  if (operation === "SET") return narrowInt64(old);
  return narrowInt64(signed ? BigInt.asIntN(width, next) : BigInt.asUintN(width, next));
}

/** Collects writes of bits beside a string, which stays unchanged. Reads see them. */
class BitPatch {
  readonly #value: StringValue;
  readonly #changed = new Map<number, number>();

  constructor(value: StringValue) {
    this.#value = value;
  }

  /** The unsigned number in `width` bits from `offset`; behind the end there are zeros. */
  read(offset: number, width: number): bigint {
    const first = Math.floor(offset / 8);
    const last = Math.floor((offset + width - 1) / 8);
    let bits = 0n;
    for (let at = first; at <= last; at++) bits = (bits << 8n) | BigInt(this.#byteAt(at));
    return BigInt.asUintN(width, bits >> BigInt(last * 8 + 7 - (offset + width - 1)));
  }

  write(offset: number, width: number, value: bigint): void {
    let left = BigInt.asUintN(width, value);
    for (let at = offset + width - 1; at >= offset; at--, left >>= 1n) {
      const byte = Math.floor(at / 8);
      const mask = 0x80 >> (at % 8);
      const old = this.#byteAt(byte);
      this.#changed.set(byte, (left & 1n) === 1n ? old | mask : old & ~mask);
    }
  }

  /** The bytes that differ from the string, in ascending order. */
  patches(): Patch[] {
    return [...this.#changed]
      .filter(([offset, byte]) => byte !== this.#storedByteAt(offset))
      .sort(([left], [right]) => left - right)
      .map(([offset, byte]) => ({ offset, bytes: String.fromCharCode(byte) }));
  }

  #byteAt(at: number): number {
    return this.#changed.get(at) ?? this.#storedByteAt(at);
  }

  #storedByteAt(at: number): number {
    return at < this.#value.length ? this.#value.charCodeAt(at) : 0;
  }
}
