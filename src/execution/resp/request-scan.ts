/**
 * Finds the arguments of a small and well-formed request without copying them. It reports no errors: whatever it does not
 * recognize is left to the incremental parser.
 */
import { Buffer } from "node:buffer";
import {
  ArgumentBytes,
  BYTE_ARGUMENTS_MAX,
  BYTE_REQUEST_BYTES_MAX,
  BYTE_WRITE_BYTES_MAX,
} from "../../foundation/base/argument-bytes.ts";
import { writeLatin1 } from "../../foundation/base/latin1.ts";
import type { RespParserLimits } from "./resp-limits.ts";

/**
 * The result of a scan. A request is `cut-off` if it is well-formed and small so far, but its end has not been received. It is
 * `cut-in-argument` if the length of the missing argument is known: the scanned arguments then end with that one.
 */
export type ScanResult = "complete" | "cut-off" | "cut-in-argument" | "other";

const CR = 13;
const LF = 10;
const DOLLAR = 36;
const ZERO = 48;
const DIGITS_MAX = 6;

/** Whether every request that {@link scanRequest} accepts is within `limits`. */
export function allowsScan(limits: RespParserLimits): boolean {
  return (
    limits.argumentsMax >= BYTE_ARGUMENTS_MAX &&
    Math.min(limits.bulkBytesMax, limits.requestBytesMax) >= BYTE_WRITE_BYTES_MAX &&
    limits.lineBytesMax > DIGITS_MAX
  );
}

/** Fills `args` with the request whose `*` is at `offset` of its bytes. */
export function scanRequest(args: ArgumentBytes, offset: number): ScanResult {
  const { bytes, starts, lengths } = args;
  const received = bytes.length;
  let at = offset;
  let count = 0;
  // The first line holds the number of arguments, and each further one the length of an argument.
  for (let index = -1; index < count; index++) {
    if (at === received) return "cut-off";
    if (index >= 0 && bytes[at] !== DOLLAR) return "other";
    const first = ++at;
    let value = 0;
    for (; at < received && bytes[at] !== CR; at++) {
      const digit = (bytes[at] as number) - ZERO;
      if (digit < 0 || digit > 9 || at - first === DIGITS_MAX || (value === 0 && at > first)) return "other";
      value = value * 10 + digit;
    }
    if (at + 2 > received) return "cut-off";
    if (at === first || bytes[at + 1] !== LF) return "other";
    at += 2;
    if (index < 0) {
      if (value === 0 || value > BYTE_ARGUMENTS_MAX) return "other";
      count = value;
      continue;
    }
    starts[index] = at;
    lengths[index] = value;
    at += value + 2;
    if (at - offset > BYTE_WRITE_BYTES_MAX) return "other";
    if (at > received) {
      args.count = index + 1;
      args.offset = offset;
      args.end = at;
      return "cut-in-argument";
    }
    if (bytes[at - 2] !== CR || bytes[at - 1] !== LF) return "other";
  }
  args.count = count;
  args.offset = offset;
  args.end = at;
  return "complete";
}

/** Holds the text that {@link rescanRequest} has converted last. A text is no longer than a request, and hashing reads beyond its end. */
const rescanned = new ArgumentBytes();
rescanned.attach(Buffer.alloc(BYTE_REQUEST_BYTES_MAX + 4));

/** Returns the request that was scanned at `offset` of `text`, which {@link ArgumentBytes.readText} has made. It is valid until the next call. */
export function rescanRequest(text: string, offset: number): ArgumentBytes {
  if (text !== rescanned.text) writeLatin1(rescanned.bytes, 0, text);
  rescanned.text = text;
  scanRequest(rescanned, offset);
  return rescanned;
}

/** Returns the arguments of the request that was scanned at `offset`. They are copies, which do not keep `text` alive. */
export function argumentsAt(text: string, offset: number): string[] {
  return rescanRequest(text, offset).strings();
}
