/**
 * Finds the arguments of a small, complete and well-formed request without copying them. It reports no errors: whatever it does not
 * recognize is left to the incremental parser.
 */
import { Buffer } from "node:buffer";
import { type ArgumentBytes, BYTE_ARGUMENTS_MAX, BYTE_REQUEST_BYTES_MAX } from "../../base/argument-bytes.ts";
import type { RespParserLimits } from "./resp-limits.ts";

export const NOT_SCANNED = -1;

const CR = 13;
const LF = 10;
const DOLLAR = 36;
const ZERO = 48;
const DIGITS_MAX = 5;

/** Whether every request that {@link scanRequest} accepts is within `limits`. */
export function allowsScan(limits: RespParserLimits): boolean {
  return (
    limits.argumentsMax >= BYTE_ARGUMENTS_MAX &&
    Math.min(limits.bulkBytesMax, limits.requestBytesMax) >= BYTE_REQUEST_BYTES_MAX &&
    limits.lineBytesMax > DIGITS_MAX
  );
}

/** Fills `args` with the request whose `*` is at `offset` of its bytes. Returns the offset behind it, or {@link NOT_SCANNED}. */
export function scanRequest(args: ArgumentBytes, offset: number): number {
  const { bytes, starts, lengths } = args;
  const end = Math.min(bytes.length, offset + BYTE_REQUEST_BYTES_MAX);
  let at = offset;
  let count = 0;
  // The first line holds the number of arguments, and each further one the length of an argument.
  for (let index = -1; index < count; index++) {
    if (at + 4 > end || (index >= 0 && bytes[at] !== DOLLAR)) return NOT_SCANNED;
    const first = ++at;
    let value = 0;
    for (; at + 2 < end && bytes[at] !== CR; at++) {
      const digit = (bytes[at] as number) - ZERO;
      if (digit < 0 || digit > 9 || at - first === DIGITS_MAX || (value === 0 && at > first))
        return NOT_SCANNED;
      value = value * 10 + digit;
    }
    if (at === first || bytes[at] !== CR || bytes[at + 1] !== LF) return NOT_SCANNED;
    at += 2;
    if (index < 0) {
      if (value === 0 || value > BYTE_ARGUMENTS_MAX) return NOT_SCANNED;
      count = value;
      continue;
    }
    starts[index] = at;
    lengths[index] = value;
    at += value + 2;
    if (at > end || bytes[at - 2] !== CR || bytes[at - 1] !== LF) return NOT_SCANNED;
  }
  args.count = count;
  args.offset = offset;
  return at;
}

/** The arguments of a request that was scanned at `offset` of `text`. They are copies, which do not keep `text` alive. */
export function argumentsAt(text: string, offset: number): string[] {
  let at = offset;
  const readNumber = (): number => {
    const lineEnd = text.indexOf("\r", at);
    const value = Number(text.slice(at + 1, lineEnd));
    at = lineEnd + 2;
    return value;
  };
  return Array.from({ length: readNumber() }, () => {
    const length = readNumber();
    const argument = Buffer.from(text.slice(at, at + length), "latin1").toString("latin1");
    at += length + 2;
    return argument;
  });
}
