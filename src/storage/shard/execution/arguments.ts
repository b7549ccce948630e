/** Arguments of calls, read as strictly as Redis reads them, and its refusals of those that are none. */

import type { VersionGate } from "../../../foundation/base/cluster-version.ts";
import { parseDouble } from "../../../foundation/base/double-text.ts";
import { parseInt64 } from "../../../foundation/base/integer-text.ts";
import { COMMAND_BYTES_MAX } from "../../../foundation/base/limits.ts";
import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import { ErrorReply, FAULTS, refusal, replyBytes } from "../reply.ts";

export const SYNTAX_ERROR = refusal("ERR syntax error");
const MUST_BE_POSITIVE = refusal("ERR value is out of range, must be positive");
const INT64_MAX = "9223372036854775807";
/** The one integer that has no opposite, which Redis refuses where the sign has a meaning. */
export const INT64_MIN = "-9223372036854775808";
export const BELOW_RANGE = refusal(
  `ERR value is out of range, value must between -${INT64_MAX} and ${INT64_MAX}`,
);
export const OUT_OF_RANGE = refusal("ERR value is out of range");

/** An integer of 64 bits; one beyond the safe integers as the nearest of those, for counts and positions. */
export function integerArgument(text: string): number | ErrorReply {
  const value = parseInt64(text);
  if (value === null) return FAULTS["not-an-integer"];
  return Math.max(Number.MIN_SAFE_INTEGER, Math.min(Number.MAX_SAFE_INTEGER, Number(value)));
}

export function wrongArguments(name: string): ErrorReply {
  return refusal(`ERR wrong number of arguments for '${name}' command`);
}

/** Members that one command may return or process. */
export const MEMBERS_AT_ONCE_MAX = 1_000_000;
export const TOO_MANY_MEMBERS = refusal(
  `ERR one command takes up to ${MEMBERS_AT_ONCE_MAX} members at once: use HSCAN, SSCAN, ZSCAN, or ranges`,
);
const TOO_MANY_DRAWS = refusal(
  `${OUT_OF_RANGE.text}: one command draws up to ${MEMBERS_AT_ONCE_MAX} members`,
);

/** How many random members are wanted; negative: with repetition. `doubled`: each is told with its value. */
export function drawCount(text: string, doubled: boolean, gate: VersionGate): number | ErrorReply {
  const count = integerArgument(text);
  if (count instanceof ErrorReply) return count;
  if (text === INT64_MIN) return BELOW_RANGE;
  const isTooMany = doubled && Math.abs(Number(text)) > Number(INT64_MAX) / 2;
  if (!isTooMany && count >= -MEMBERS_AT_ONCE_MAX) return count;
  return isTooMany || !gate.allows(STORED_SINCE.completeRollback) ? OUT_OF_RANGE : TOO_MANY_DRAWS;
}

/** Whether an answer may hold `texts`. Who removes what it answers must ask before: a larger answer is lost on its way. */
export function fitsAnswer(texts: readonly string[]): boolean {
  return replyBytes(texts) <= COMMAND_BYTES_MAX;
}

/** A count that is not negative. */
export function positiveArgument(text: string): number | ErrorReply {
  const value = integerArgument(text);
  return value instanceof ErrorReply || value < 0 ? MUST_BE_POSITIVE : value;
}

/** First and last place as a client gives them; negative ones count from the end. */
export type GivenRange = readonly [first: number, last: number];

export function rangeArguments(first: string, last: string): GivenRange | ErrorReply {
  const from = integerArgument(first);
  if (from instanceof ErrorReply) return from;
  const to = integerArgument(last);
  return to instanceof ErrorReply ? to : [from, to];
}

/** The places of `range` that exist among `size`; the first is greater than the last if there are none. */
export function within([first, last]: GivenRange, size: number): [first: number, last: number] {
  const from = Math.max(0, first < 0 ? first + size : first);
  return [from, Math.min(size - 1, last < 0 ? last + size : last)];
}

/** `numkeys key [key ...]` at `at`: how many keys there are, or why there are none. */
export function keyCountArgument(args: readonly string[], at: number): number | ErrorReply {
  const count = integerArgument(args[at] ?? "");
  if (count instanceof ErrorReply || count < 1) return refusal("ERR numkeys should be greater than 0");
  return count;
}

/** The positions of the keys behind a number of keys at `at`; none if the number is none. */
export function countedKeys(args: readonly string[], at: number): readonly number[] {
  const count = keyCountArgument(args, at);
  if (count instanceof ErrorReply) return [];
  return Array.from({ length: Math.max(0, Math.min(count, args.length - at - 1)) }, (_, key) => at + 1 + key);
}

/** `[COUNT count]`, 1 if left out. */
export function countOption(args: readonly string[]): number | ErrorReply {
  const [name, text] = args;
  if (name === undefined) return 1;
  if (args.length !== 2 || name.toUpperCase() !== "COUNT") return SYNTAX_ERROR;
  const count = integerArgument(text ?? "");
  return count instanceof ErrorReply || count < 1 ? refusal("ERR count should be greater than 0") : count;
}

/** How long to wait, given in seconds, in whole milliseconds; 0: for ever. */
export function secondsArgument(text: string): number | ErrorReply {
  // C reads hexadecimal numbers, too.
  const seconds = text === "" ? null : /^0x[0-9a-f]+$/i.test(text) ? Number(text) : parseDouble(text);
  if (seconds === null) return refusal("ERR timeout is not a float or out of range");
  const ms = Math.ceil(seconds * 1_000);
  if (ms > Number(INT64_MAX)) return refusal("ERR timeout is out of range");
  return ms < 0 ? refusal("ERR timeout is negative") : ms;
}

/** Likewise; null where it is wrong. */
export function waitedMs(text: string | undefined): number | null {
  const ms = secondsArgument(text ?? "");
  return ms instanceof ErrorReply ? null : ms;
}

/** What LMPOP and ZMPOP are told, whose number of keys stands at `at`: the keys, the end to take from, and how many. `endOf` reads that end. */
export function popArguments<End>(
  args: readonly string[],
  at: number,
  endOf: (word: string) => End | null,
): ErrorReply | { readonly keys: readonly string[]; readonly end: End; readonly count: number } {
  const keys = keyCountArgument(args, at);
  if (keys instanceof ErrorReply) return keys;
  const end = endOf(args[at + keys + 1] ?? "");
  if (end === null) return SYNTAX_ERROR;
  const count = countOption(args.slice(at + keys + 2));
  return count instanceof ErrorReply ? count : { keys: args.slice(at + 1, at + keys + 1), end, count };
}
