/** The arguments of commands that take `FIELDS numfields field [field ...]`, read as Redis 8 reads them. */
import { integerArgument, wrongArguments } from "../../../storage/shard/execution/arguments.ts";
import type { ShardClock, ShardContext } from "../../../storage/shard/execution/shard-context.ts";
import { ErrorReply, refusal } from "../../../storage/shard/reply.ts";
import { FIELD_MOMENT_MS_MAX } from "../../../storage/store/collections/hash.ts";
import { type ExpiryUnit, expiryUnitOf } from "../keys/expiry-arguments.ts";
import { invalidExpireTime } from "../replies/error-text.ts";

/** The position of the first field of a command without options. */
export const FIELDS_AT = 4;

const CONDITIONS = ["NX", "XX", "GT", "LT"] as const;
const TOO_FEW_FIELDS = refusal("ERR wrong number of arguments");
const FIELDS_TWICE = refusal("ERR FIELDS keyword specified multiple times");
const NO_FIELDS = refusal("ERR missing FIELDS argument");

export interface ExpireArguments {
  /** The expiry as a Unix time. */
  readonly momentMs: number;
  readonly condition: (typeof CONDITIONS)[number] | null;
  readonly fields: readonly string[];
}

export interface AccessArguments {
  /** The expiry as a Unix time in milliseconds, or a keyword. Null if the command names no expiry. */
  readonly expiry: number | "PERSIST" | "KEEPTTL" | null;
  readonly condition: "FNX" | "FXX" | null;
  /** The field names. For HSETEX, each is followed by its value. */
  readonly fields: readonly string[];
}

/** The shard's time in milliseconds since 1970. */
export function wallMsOf({ machineTimeMs, epochMs }: ShardClock): number {
  return Math.floor(machineTimeMs) + epochMs;
}

/** Validates a command whose key is followed only by the field list. */
export function fieldListError(args: readonly string[]): ErrorReply | null {
  const [, , keyword = "", numfields = ""] = args;
  if (keyword.toUpperCase() !== "FIELDS")
    return refusal("ERR Mandatory argument FIELDS is missing or not at the right position");
  const count = integerArgument(numfields);
  if (count instanceof ErrorReply || count < 1)
    return refusal("ERR Number of fields must be a positive integer");
  return count === args.length - FIELDS_AT
    ? null
    : refusal("ERR The `numfields` parameter must match the number of arguments");
}

/** Parses the arguments of HEXPIRE and its variants. Options may also follow the fields. `nowMs` is a Unix time. */
export function expireArguments(
  args: readonly string[],
  unit: ExpiryUnit,
  nowMs: number,
): ExpireArguments | ErrorReply {
  const momentMs = momentArgument(args, 2, unit, nowMs);
  if (momentMs instanceof ErrorReply) return momentMs;
  const conditions = new Set<(typeof CONDITIONS)[number]>();
  let fields: readonly string[] | null = null;
  for (let at = 3; at < args.length; at++) {
    const word = (args[at] as string).toUpperCase();
    const condition = CONDITIONS.find((each) => each === word);
    if (condition !== undefined) {
      conditions.add(condition);
      continue;
    }
    if (word !== "FIELDS") return unknownArgument(args[at] as string);
    if (fields !== null) return FIELDS_TWICE;
    if (at + 2 >= args.length)
      return refusal("ERR FIELDS requires at least numfields and one field argument");
    const count = integerArgument(args[at + 1] as string);
    if (count instanceof ErrorReply || count < 1)
      return refusal("ERR Parameter `numFields` should be greater than 0");
    fields = args.slice(at + 2, at + 2 + count);
    if (fields.length < count) return TOO_FEW_FIELDS;
    at += 1 + count;
  }
  if (fields === null) return NO_FIELDS;
  if (conditions.size > 1) return refusal("ERR Multiple condition flags specified");
  return { momentMs, condition: [...conditions][0] ?? null, fields };
}

/** Parses the arguments of HGETEX and HSETEX. Options may also follow the fields. `nowMs` is a Unix time. */
export function accessArguments(args: readonly string[], nowMs: number): AccessArguments | ErrorReply {
  const name = (args[0] as string).toLowerCase();
  const isSet = name === "hsetex";
  const noTimeKeyword = isSet ? "KEEPTTL" : "PERSIST";
  let expiry: AccessArguments["expiry"] = null;
  let condition: AccessArguments["condition"] = null;
  let fields: readonly string[] | null = null;
  for (let at = 2; at < args.length; at++) {
    const word = (args[at] as string).toUpperCase();
    const unit = expiryUnitOf(word);
    if (word === "FIELDS") {
      if (fields !== null) return FIELDS_TWICE;
      if (at + 1 === args.length) return wrongArguments(name);
      const count = integerArgument(args[at + 1] as string);
      if (count instanceof ErrorReply || count < 1 || count >= 2 ** 31)
        return refusal("ERR invalid number of fields");
      const length = isSet ? 2 * count : count;
      fields = args.slice(at + 2, at + 2 + length);
      if (fields.length < length) return TOO_FEW_FIELDS;
      at += 1 + length;
    } else if (unit !== null || word === noTimeKeyword) {
      if (expiry !== null)
        return refusal(`ERR Only one of EX, PX, EXAT, PXAT or ${noTimeKeyword} arguments can be specified`);
      if (unit !== null && ++at === args.length) return refusal("ERR missing expire time");
      const given = unit === null ? noTimeKeyword : momentArgument(args, at, unit, nowMs);
      if (given instanceof ErrorReply) return given;
      expiry = given;
    } else if (isSet && (word === "FNX" || word === "FXX")) {
      if (condition !== null) return refusal("ERR Only one of FXX or FNX arguments can be specified");
      condition = word;
    } else {
      return unknownArgument(args[at] as string);
    }
  }
  return fields === null ? NO_FIELDS : { expiry, condition, fields };
}

/** The price of changing the value and the expiry of every field that a command names. */
export function fieldSteps({ args }: ShardContext): number {
  return args.length * 400;
}

function momentArgument(
  args: readonly string[],
  at: number,
  unit: ExpiryUnit,
  nowMs: number,
): number | ErrorReply {
  const time = integerArgument(args[at] as string);
  if (time instanceof ErrorReply) return time;
  if (time < 0) return refusal("ERR invalid expire time, must be >= 0");
  const momentMs = (unit.startsWith("EX") ? time * 1_000 : time) + (unit.endsWith("AT") ? 0 : nowMs);
  return momentMs > FIELD_MOMENT_MS_MAX
    ? refusal(invalidExpireTime((args[0] as string).toLowerCase()))
    : momentMs;
}

function unknownArgument(word: string): ErrorReply {
  return refusal(`ERR unknown argument: ${word.slice(0, 128)}`);
}
