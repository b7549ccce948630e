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
import { ArgumentBytes } from "../../foundation/base/argument-bytes.ts";
import { allocate, pooledCopyOf, release, retain } from "../../foundation/base/buffers/buffer-pool.ts";
import { FREED_BYTES_MIN, freeBuffer } from "../../foundation/base/buffers/free-buffer.ts";
import { readLatin1, readName } from "../../foundation/base/latin1.ts";
import { VALUE_BYTES_MAX } from "../../foundation/base/limits.ts";
import { listFor } from "../../foundation/base/short-list.ts";
import { PagedString } from "../../storage/store/collections/paged-string.ts";
import { splitInlineArguments } from "./inline-arguments.ts";
import { type LongArguments, standInFor } from "./long-arguments.ts";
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
const CUT_IN_LONG_ARGUMENT = -4;

/** First allocation for an argument that spans chunks. */
const BODY_BYTES_MIN = 4_096;
/** The buffer of a request that is cut within a long argument has this much room for the options behind that argument. */
const OPTIONS_BYTES = 128;
/** A length with more digits than this is too large in any case. */
const DIGITS_MAX = 15;

/** A longer argument or list is taken for garbage, and is not skipped. Redis closes a connection at these sizes too. */
const SKIPPED_BYTES_MAX = 1024 * 1024 * 1024;
const SKIPPED_ARGUMENTS_MAX = 2 ** 31 - 1;

/** For a server. Without it, every argument is a flat string, and an exceeded limit is a protocol error. */
export interface LargeRequestHandler {
  /** Takes the place of `onRequest` for a request with arguments of more than 16 MiB. */
  onLong(args: string[], long: LongArguments): void;
  /**
   * Returns the error for a request that is not to be read, or null. It is called at the length header of each argument, if that argument
   * has `argumentBytes` and brings the request to `requestBytes`.
   */
  refusalOf?(argumentBytes: number, requestBytes: number): string | null;
  /** A request has exceeded a limit. It was read to its end and dropped. `error` begins with its code. */
  onSkipped(error: string): void;
}

/** `declined`: the request is wanted as strings. `deferred`: it is offered again by the next `push`, and nothing behind it is parsed until then. */
export type ByteVerdict = "taken" | "declined" | "deferred";

interface BegunRequest {
  readonly buffer: Buffer;
  /** The announced length of the argument in which the request was cut. */
  readonly argumentBytes: number;
  filledBytes: number;
}

/** One for all parsers. */
const scanned = new ArgumentBytes();

/** Reads requests as clients send them: arrays of bulk strings, or inline. @see https://redis.io/docs/latest/develop/reference/protocol-spec */
export class RespRequestParser {
  /** Whether the input has further bytes behind the small request that is being handled. */
  hasMore = false;
  readonly #limits: RespParserLimits;
  readonly #onRequest: (args: string[]) => void;
  readonly #onBytes: ((args: ArgumentBytes) => ByteVerdict) | null;
  /**
   * A copy of the bytes that are not parsed yet: the start of a line or of a small request, or all from a deferred request on. Its buffer is
   * pooled, because under overload most input waits here long enough to need a full garbage collection.
   */
  #carry: Buffer | null = null;
  #isDeferred = false;
  /** Takes the place of the carry for a request that is cut within a long argument. The request is gathered in a pooled buffer. */
  #begun: BegunRequest | null = null;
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
  readonly #large: LargeRequestHandler | null;
  /** The long arguments of this request, including one that is being read, and their announced bytes. */
  #long: Map<number, PagedString> | null = null;
  #longBytes = 0;
  /** Why the rest of this request is dropped. */
  #skipReason: string | null = null;
  #error: string | null = null;

  /**
   * `onRequest` gets each request in order, as a non-empty array that belongs to it. `onBytes` is offered a small request first.
   */
  constructor(
    onRequest: (args: string[]) => void,
    limits: RespParserLimits = DEFAULT_RESP_PARSER_LIMITS,
    onBytes: ((args: ArgumentBytes) => ByteVerdict) | null = null,
    large: LargeRequestHandler | null = null,
  ) {
    this.#large = large;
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
    let input = Buffer.isBuffer(chunk) ? chunk : Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length);
    if (this.#begun !== null) input = input.subarray(this.#continueBegun(this.#begun, input));
    if (this.#begun !== null) return null;
    const carry = this.#carry;
    this.#carry = null;
    if (carry === null) return this.#parse(input, false);
    const joined = input.length === 0 ? carry : appended(carry, input);
    const error = this.#parse(joined, true);
    release(joined);
    return error;
  }

  /** Parses `input`, and carries over what is left. `isOwn` says that `input` is in a pooled buffer of this parser. */
  #parse(input: Buffer, isOwn: boolean): string | null {
    this.#isDeferred = false;
    if (this.#onBytes !== null) scanned.attach(input);
    for (let at = 0; at < input.length;) {
      const next = this.#step(input, at);
      if (next === FAILED) return this.#error;
      if (next === CUT_IN_LONG_ARGUMENT) {
        this.#begin(input.subarray(at));
        return null;
      }
      if (next < 0) {
        this.#isDeferred = next === DEFERRED;
        const rest = input.subarray(at);
        const isKept = isOwn && (this.#isDeferred || at === 0) && retain(rest);
        this.#carry = isKept ? rest : (pooledCopyOf(rest) as Buffer);
        return null;
      }
      at = next;
    }
    return null;
  }

  /** Begins to gather the request that was scanned last, of which `start` has arrived. */
  #begin(start: Buffer): void {
    const bytes = scanned.end - scanned.offset + OPTIONS_BYTES;
    const buffer = allocate(bytes).subarray(0, bytes) as Buffer;
    const argumentBytes = scanned.lengthOf(scanned.count - 1);
    this.#begun = { buffer, argumentBytes, filledBytes: start.copy(buffer) };
  }

  /** Adds to the request that is being gathered, and handles it if it is complete. Returns how many bytes of `input` it has used. */
  #continueBegun(begun: BegunRequest, input: Buffer): number {
    const { buffer, filledBytes } = begun;
    const addedBytes = input.copy(buffer, filledBytes);
    begun.filledBytes += addedBytes;
    const gathered = buffer.subarray(0, begun.filledBytes);
    scanned.attach(gathered);
    const next = this.#step(gathered, 0);
    const needsMore = next === INCOMPLETE || next === CUT_IN_LONG_ARGUMENT;
    if (needsMore && addedBytes === input.length) return addedBytes;
    this.#begun = null;
    // The request is deferred, has another long argument, or is left to the incremental parser.
    if (next < filledBytes) this.#carry = pooledCopyOf(gathered.subarray(Math.max(0, next))) as Buffer;
    release(buffer);
    return next < filledBytes ? addedBytes : next - filledBytes;
  }

  /** The bytes from a deferred request on; 0 if there is none. */
  get deferredBytes(): number {
    return this.#isDeferred ? (this.#carry as Buffer).length : 0;
  }

  /** The announced bytes of the request that has begun. A request that is being dropped has none. */
  get announcedBytes(): number {
    if (this.#begun !== null) return this.#begun.argumentBytes;
    return this.#argsLeft > 0 && this.#skipReason === null ? this.#requestBytes : 0;
  }

  /** Whether the request that has begun lacks more than `count` arguments, or one of more than `bytes`. */
  expectsMoreThan(count: number, bytes: number): boolean {
    return this.#argsLeft > count || (this.#begun?.argumentBytes ?? this.#bulkBytes) > bytes;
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
    if (result === "other") return this.#arrayHeader(input, at);
    if (result !== "complete")
      return result === "cut-in-argument" && scanned.isLong ? CUT_IN_LONG_ARGUMENT : INCOMPLETE;
    const { end } = scanned;
    this.hasMore = end < input.length;
    const verdict = onBytes(scanned);
    if (verdict === "declined") this.#onRequest(scanned.strings());
    this.hasMore = false;
    // The handler may have taken the following requests too, as it does with a whole transaction.
    if (verdict === "taken") return scanned.end;
    return verdict === "deferred" ? DEFERRED : end;
  }

  #arrayHeader(input: Buffer, at: number): number {
    const end = this.#lineEnd(input, at, "too big mbulk count string");
    if (end < 0) return end;
    const count = input[end + 1] === LF ? lengthIn(input, at + 1, end) : Number.NaN;
    const { argumentsMax } = this.#limits;
    if (!(count <= (this.#large === null ? argumentsMax : SKIPPED_ARGUMENTS_MAX)))
      return this.#fail("invalid multibulk length");
    if (count > 0) {
      if (count <= argumentsMax) this.#args = listFor(count);
      else this.#skip(tooLarge(`a request of ${count} arguments`, argumentsMax));
      this.#longBytes = 0;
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
    const { bulkBytesMax, requestBytesMax } = this.#limits;
    if (!(bytes >= 0 && bytes <= (this.#large === null ? bulkBytesMax : SKIPPED_BYTES_MAX)))
      return this.#fail("invalid bulk length");
    const isLong = bytes > VALUE_BYTES_MAX && this.#large !== null;
    this.#requestBytes += bytes;
    if (isLong) this.#longBytes += bytes;
    const bytesMax = requestBytesMax + Math.min(this.#longBytes, bulkBytesMax);
    if (bytes > bulkBytesMax) this.#skip(tooLarge(`a value of ${bytes} bytes`, bulkBytesMax));
    else if (this.#requestBytes > bytesMax) {
      if (this.#large === null) return this.#fail("too big request");
      this.#skip(tooLarge(`a request of ${this.#requestBytes} bytes or more`, bytesMax));
    } else this.#skip(this.#large?.refusalOf?.(bytes, this.#requestBytes) ?? null);
    if (isLong && this.#skipReason === null)
      this.#long = (this.#long ?? new Map()).set(this.#argsRead, new PagedString(bytes));
    this.#bulkBytes = bytes;
    return end + 2;
  }

  #bulkBody(input: Buffer, at: number): number {
    const bytes = this.#bulkBytes;
    const paged = this.#long?.get(this.#argsRead);
    if (paged !== undefined || this.#skipReason !== null) return this.#stream(input, at, paged);
    if (this.#body === null) {
      const end = at + bytes;
      if (end + 2 <= input.length) {
        if (input[end] !== CR || input[end + 1] !== LF) return this.#fail("expected CRLF after bulk");
        return this.#argument(this.#text(input, at, end), end + 2);
      }
    }
    return this.#gather(input, at, bytes + 2);
  }

  /** Adds to a long argument, or drops the bytes if `paged` is undefined. */
  #stream(input: Buffer, at: number, paged: PagedString | undefined): number {
    const take = Math.min(this.#bulkBytes - this.#bodyBytes, input.length - at);
    if (take > 0) {
      paged?.setBytes(this.#bodyBytes, input.subarray(at, at + take));
      this.#bodyBytes += take;
      return at + take;
    }
    if (at + 2 > input.length) return INCOMPLETE;
    if (input[at] !== CR || input[at + 1] !== LF) return this.#fail("expected CRLF after bulk");
    this.#bodyBytes = 0;
    return this.#argument(paged === undefined ? "" : standInFor(paged), at + 2);
  }

  /** Drops the rest of this request, if there is an `error`. */
  #skip(error: string | null): void {
    if (error === null) return;
    this.#skipReason ??= error;
    this.#args = [];
    this.#long = null;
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
      const larger = Buffer.allocUnsafeSlow(Math.min(wanted, Math.max(needed * 4, BODY_BYTES_MIN)));
      if (body !== null) body.copy(larger, 0, 0, this.#bodyBytes);
      if (body !== null && body.length >= FREED_BYTES_MIN) freeBuffer(body.buffer);
      this.#body = body = larger;
    }
    input.copy(body, this.#bodyBytes, at, at + take);
    this.#bodyBytes = needed;
    if (needed < wanted) return at + take;
    this.#body = null;
    this.#bodyBytes = 0;
    if (body[wanted - 2] !== CR || body[wanted - 1] !== LF) return this.#fail("expected CRLF after bulk");
    const value = body.toString("latin1", 0, wanted - 2);
    if (body.length >= FREED_BYTES_MIN) freeBuffer(body.buffer);
    return this.#argument(value, at + take);
  }

  #argument(value: string, next: number): number {
    if (this.#skipReason === null) this.#args[this.#argsRead++] = value;
    this.#bulkBytes = -1;
    if (--this.#argsLeft === 0) this.#endRequest();
    return next;
  }

  #endRequest(): void {
    const long = this.#long;
    const skipReason = this.#skipReason;
    this.#long = null;
    this.#skipReason = null;
    if (skipReason !== null) this.#large?.onSkipped(skipReason);
    else if (long !== null) this.#large?.onLong(this.#args, long);
    else this.#onRequest(this.#args);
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
    this.#long = null;
    return FAILED;
  }
}

/** Returns the error for `what`, which exceeds `limit`. */
export function tooLarge(what: string, limit: number): string {
  return `ERR ${what} is too large: at most ${limit} are allowed`;
}

/** Returns `carry` followed by `input`, in a new pooled buffer. `carry` is released. */
function appended(carry: Buffer, input: Buffer): Buffer {
  const bytes = carry.length + input.length;
  const joined = allocate(bytes).subarray(0, bytes) as Buffer;
  input.copy(joined, carry.copy(joined));
  release(carry);
  return joined;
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
