/**
 * Parses the bytes of a Redis client into requests, each an array of binary strings. Chunks may be cut
 * anywhere without any effect on the result. Each argument is a copy, so no string keeps the network's buffer
 * alive.
 *
 * The work is linear in the bytes received. An argument that spans chunks is gathered in a buffer that grows
 * fourfold, so a client that announces 16 MiB and sends nothing costs nothing. After a protocol error the
 * parser cannot be used any more.
 */

import { Buffer } from "node:buffer";
import { ArgumentBytes } from "../../base/argument-bytes.ts";
import { readLatin1, readName } from "../../base/latin1.ts";
import { listFor } from "../../base/short-list.ts";
import { SpareBuffer } from "../spare-buffer.ts";
import { splitInlineArguments } from "./inline-arguments.ts";
import { allowsScan, scanRequest } from "./request-scan.ts";
import { DEFAULT_RESP_PARSER_LIMITS, type RespParserLimits } from "./resp-limits.ts";

const CR = 13;
const LF = 10;
const STAR = 42;
const DOLLAR = 36;
const MINUS = 45;
const ZERO = 48;
const NINE = 57;

/** Returned by a step that needs more bytes, instead of the next position. */
const INCOMPLETE = -1;
const FAILED = -2;
const DEFERRED = -3;

/** First allocation for an argument that spans chunks. */
const BODY_BYTES_MIN = 4_096;
/** Buffers of at least this size are reused for the next long argument. */
const SPARE_BYTES_MIN = 256 * 1024;
/** A length with more digits than this is too large in any case. */
const DIGITS_MAX = 15;

/** `declined`: the request is wanted as strings. `deferred`: it is offered again by the next `push`, and nothing behind it is parsed until then. */
export type ByteVerdict = "taken" | "declined" | "deferred";

/** One for all parsers. */
const scanned = new ArgumentBytes();

/** Reads requests as clients send them: arrays of bulk strings, or inline. @see https://redis.io/docs/latest/develop/reference/protocol-spec */
export class RespRequestParser {
  readonly #limits: RespParserLimits;
  readonly #onRequest: (args: string[]) => void;
  readonly #onBytes: ((args: ArgumentBytes) => ByteVerdict) | null;
  /** A copy of the bytes that are not parsed yet: the start of a line or of a small request, or all from a deferred request on. */
  #carry: Buffer | null = null;
  #isDeferred = false;
  #args: string[] = [];
  #argsRead = 0;
  /** Arguments that are still expected; 0 between requests. */
  #argsLeft = 0;
  /** Length of the argument being read; -1 before its length line. */
  #bulkBytes = -1;
  #requestBytes = 0;
  /** The argument being gathered, with its line end, if it spans chunks. */
  #body: Buffer | null = null;
  #bodyBytes = 0;
  readonly #spare = new SpareBuffer();
  #error: string | null = null;

  /**
   * `onRequest` gets each request in order, as a non-empty array that belongs to it. `onBytes` is offered a small request first.
   */
  constructor(
    onRequest: (args: string[]) => void,
    limits: RespParserLimits = DEFAULT_RESP_PARSER_LIMITS,
    onBytes: ((args: ArgumentBytes) => ByteVerdict) | null = null,
  ) {
    this.#onBytes = allowsScan(limits) ? onBytes : null;
    this.#onRequest = onRequest;
    this.#limits = limits;
  }

  /**
   * Reads the next bytes, which may be reused after the call. Returns null, or why the connection must be
   * closed.
   */
  push(chunk: Uint8Array): string | null {
    if (this.#error !== null) return this.#error;
    const carry = this.#carry;
    let input: Buffer;
    if (carry !== null) input = chunk.length === 0 ? carry : Buffer.concat([carry, chunk]);
    else input = Buffer.isBuffer(chunk) ? chunk : Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length);
    this.#carry = null;
    this.#isDeferred = false;
    if (this.#onBytes !== null) scanned.attach(input);
    for (let at = 0; at < input.length; ) {
      const next = this.#step(input, at);
      if (next === FAILED) return this.#error;
      if (next < 0) {
        this.#isDeferred = next === DEFERRED;
        const isOwn = carry !== null && (this.#isDeferred || at === 0);
        this.#carry = isOwn ? input.subarray(at) : Buffer.from(input.subarray(at));
        return null;
      }
      at = next;
    }
    return null;
  }

  /** The bytes from a deferred request on; 0 if there is none. */
  get deferredBytes(): number {
    return this.#isDeferred ? (this.#carry as Buffer).length : 0;
  }

  /** Whether the request that has begun lacks more than `count` arguments, or one of more than `bytes`. */
  expectsMoreThan(count: number, bytes: number): boolean {
    return this.#argsLeft > count || this.#bulkBytes > bytes;
  }

  /** Reads one line or one argument at `at`, and returns where the next one starts. */
  #step(input: Buffer, at: number): number {
    if (this.#argsLeft > 0) {
      return this.#bulkBytes < 0 ? this.#bulkHeader(input, at) : this.#bulkBody(input, at);
    }
    if (input[at] !== STAR) return this.#inline(input, at);
    const onBytes = this.#onBytes;
    if (onBytes === null || scanned.bytes !== input) return this.#arrayHeader(input, at);
    const result = scanRequest(scanned, at);
    if (result !== "complete") return result === "cut-off" ? INCOMPLETE : this.#arrayHeader(input, at);
    const { end } = scanned;
    const verdict = onBytes(scanned);
    if (verdict === "declined") this.#onRequest(scanned.strings());
    return verdict === "deferred" ? DEFERRED : end;
  }

  #arrayHeader(input: Buffer, at: number): number {
    const end = this.#lineEnd(input, at, "too big mbulk count string");
    if (end < 0) return end;
    const count = input[end + 1] === LF ? lengthIn(input, at + 1, end) : Number.NaN;
    if (!(count <= this.#limits.argumentsMax)) return this.#fail("invalid multibulk length");
    if (count > 0) {
      this.#args = listFor(count);
      this.#argsRead = 0;
      this.#argsLeft = count;
      this.#bulkBytes = -1;
      this.#requestBytes = 0;
    }
    return end + 2;
  }

  #bulkHeader(input: Buffer, at: number): number {
    const end = this.#lineEnd(input, at, "too big bulk count string");
    if (end < 0) return end;
    const first = input[at] as number;
    if (first !== DOLLAR) return this.#fail(`expected '$', got '${String.fromCharCode(first)}'`);
    const bytes = input[end + 1] === LF ? lengthIn(input, at + 1, end) : Number.NaN;
    if (!(bytes >= 0 && bytes <= this.#limits.bulkBytesMax)) return this.#fail("invalid bulk length");
    this.#requestBytes += bytes;
    if (this.#requestBytes > this.#limits.requestBytesMax) return this.#fail("too big request");
    this.#bulkBytes = bytes;
    return end + 2;
  }

  #bulkBody(input: Buffer, at: number): number {
    const bytes = this.#bulkBytes;
    if (this.#body === null) {
      const end = at + bytes;
      if (end + 2 <= input.length) {
        if (input[end] !== CR || input[end + 1] !== LF) return this.#fail("expected CRLF after bulk");
        return this.#argument(this.#text(input, at, end), end + 2);
      }
    }
    return this.#gather(input, at, bytes + 2);
  }

  #text(input: Buffer, at: number, end: number): string {
    return this.#argsRead === 0 ? readName(input, at, end - at) : readLatin1(input, at, end - at);
  }

  /** Adds to the argument that spans chunks. `wanted` is its length with the line end. */
  #gather(input: Buffer, at: number, wanted: number): number {
    const take = Math.min(wanted - this.#bodyBytes, input.length - at);
    const needed = this.#bodyBytes + take;
    let body = this.#body;
    if (body === null || body.length < needed) {
      const larger =
        this.#spare.take(wanted) ??
        Buffer.allocUnsafeSlow(Math.min(wanted, Math.max(needed * 4, BODY_BYTES_MIN)));
      if (body !== null) body.copy(larger, 0, 0, this.#bodyBytes);
      this.#body = body = larger;
    }
    input.copy(body, this.#bodyBytes, at, at + take);
    this.#bodyBytes = needed;
    if (needed < wanted) return at + take;
    this.#body = null;
    this.#bodyBytes = 0;
    if (body[wanted - 2] !== CR || body[wanted - 1] !== LF) return this.#fail("expected CRLF after bulk");
    const value = body.toString("latin1", 0, wanted - 2);
    if (body.length >= SPARE_BYTES_MIN) this.#spare.give(body);
    return this.#argument(value, at + take);
  }

  #argument(value: string, next: number): number {
    this.#args[this.#argsRead++] = value;
    this.#bulkBytes = -1;
    if (--this.#argsLeft === 0) this.#onRequest(this.#args);
    return next;
  }

  #inline(input: Buffer, at: number): number {
    // A node that takes this for a cluster port must not wait for an answer that never comes.
    if (input[at] === 0) return this.#fail("a request cannot start with a zero byte");
    const end = input.indexOf(LF, at);
    if ((end < 0 ? input.length : end) - at > this.#limits.lineBytesMax) {
      return this.#fail("too big inline request");
    }
    if (end < 0) return INCOMPLETE;
    const trimmed = end > at && input[end - 1] === CR ? end - 1 : end;
    const args = splitInlineArguments(input.toString("latin1", at, trimmed));
    if (args === null) return this.#fail("unbalanced quotes in request");
    if (args.length > 0) this.#onRequest(args);
    return end + 1;
  }

  /** The position of the CR of the line at `at`, once its LF has arrived too. */
  #lineEnd(input: Buffer, at: number, tooLong: string): number {
    // Nearly all length lines have at most four digits, so this loop comes before the native search.
    let end = at;
    const near = Math.min(input.length, at + 8);
    while (end < near && input[end] !== CR) end++;
    if (end === near) end = input.indexOf(CR, end);
    if ((end < 0 ? input.length : end) - at > this.#limits.lineBytesMax) return this.#fail(tooLong);
    return end < 0 || end + 1 >= input.length ? INCOMPLETE : end;
  }

  #fail(reason: string): number {
    this.#error = `Protocol error: ${reason}`;
    this.#args = [];
    this.#body = null;
    return FAILED;
  }
}

/** The integer in `input` from `from` to `to`, parsed as strictly as in Redis; NaN if it is none. */
function lengthIn(input: Buffer, from: number, to: number): number {
  const negative = input[from] === MINUS;
  const first = negative ? from + 1 : from;
  const digits = to - first;
  if (digits < 1 || digits > DIGITS_MAX) return Number.NaN;
  if (input[first] === ZERO && (digits > 1 || negative)) return Number.NaN;
  let value = 0;
  for (let at = first; at < to; at++) {
    const code = input[at] as number;
    if (code < ZERO || code > NINE) return Number.NaN;
    value = value * 10 + (code - ZERO);
  }
  return negative ? -value : value;
}
