/**
 * Encodes replies for Redis clients, in RESP2 or RESP3. The output consists of binary strings (one code unit per byte). Short parts are
 * first gathered as bytes and become one string, because each joined string would be an object until it is sent. Long parts are joined
 * without a copy, and a value in a pooled buffer stays there.
 */

import { Buffer } from "node:buffer";
import { copyBytes } from "../../foundation/base/argument-bytes.ts";
import { release, retain } from "../../foundation/base/buffers/buffer-pool.ts";
import { scoreDigits } from "../../foundation/base/double-text.ts";
import { readLatin1, writeLatin1 } from "../../foundation/base/latin1.ts";
import type { PagedString } from "../../storage/store/collections/paged-string.ts";
import type { StringValue } from "../../storage/store/value-table.ts";

/** The protocol a client speaks; 2 until it says HELLO 3. */
export type RespVersion = 2 | 3;

/** A part of the output. Bytes are a retained view of a pooled buffer, which the caller of {@link RespWriter.take} releases. */
export type OutputPiece = StringValue | Uint8Array;

/** Beyond this a new string starts, so that no string comes near V8's limit of 2^29 code units. */
const PIECE_BYTES_MAX = 1024 * 1024;

/** A longer string is joined to the output instead of being copied. */
const GATHERED_BYTES_MAX = 999;
const HEADER_BYTES_MAX = "$2147483647\r\n".length;
const CAPACITY_BYTES = 16 * 1024;
const DOLLAR = 36;
const PERCENT = 37;
const STAR = 42;
const PLUS = 43;
const ZERO = 48;
const COLON = 58;
const CRLF = 0x0d0a;

/** All writers share this buffer. Its bytes are the end of the output of `gatherer`, which takes them out before another writer uses it. */
const gathered = Buffer.allocUnsafeSlow(CAPACITY_BYTES);
const view = new DataView(gathered.buffer, gathered.byteOffset, CAPACITY_BYTES);
let gatherer: RespWriter | null = null;
/** The page that {@link RespWriter.packedBulks} is copying. */
let pageBytes = Buffer.allocUnsafeSlow(1024);
let pageView = new DataView(pageBytes.buffer);

/** The encoded replies for one connection. */
export class RespWriter {
  /** May change between two replies, never within one. */
  version: RespVersion = 2;
  #pieces: OutputPiece[] = [];
  #text = "";
  #piecesBytes = 0;
  #gatheredBytes = 0;

  /** Bytes written since the last {@link RespWriter.take}. */
  get length(): number {
    return this.#piecesBytes + this.#text.length + this.#gatheredBytes;
  }

  /** A status of one line, such as OK. */
  simple(text: string): void {
    if (text.length > GATHERED_BYTES_MAX) {
      this.encoded(`+${text}\r\n`);
      return;
    }
    const at = this.#reserve(text.length + 3);
    gathered[at] = PLUS;
    writeLatin1(gathered, at + 1, text);
    this.#endLine(at + 1 + text.length);
  }

  /** An error of one line; it begins with its code, such as ERR. Line ends inside become spaces, as Redis does. */
  error(text: string): void {
    this.encoded(`-${text.replace(/[\r\n]/g, " ")}\r\n`);
  }

  integer(value: number | bigint): void {
    if (typeof value === "number" && value === (value & 0x7fff_ffff)) this.#header(COLON, value, 0);
    else this.encoded(`:${value}\r\n`);
  }

  /** A string of bytes. */
  bulk(value: string): void {
    if (value.length <= GATHERED_BYTES_MAX) writeLatin1(gathered, this.#frameBulk(value.length), value);
    else if (value.length <= PIECE_BYTES_MAX) this.encoded(`$${value.length}\r\n${value}\r\n`);
    else this.#bulkPiece(value);
  }

  /** The piece shares the pages of `value`, so its bytes are copied only as the socket takes them. */
  longBulk(value: PagedString): void {
    this.#bulkPiece(value.copy());
  }

  /** As {@link bulk}, for a view of a pooled buffer. The piece retains the buffer instead of copying it. */
  pooledBulk(bytes: Uint8Array): void {
    retain(bytes);
    this.#bulkPiece(bytes);
  }

  /** As {@link bulk}, for `length` bytes at `start` of `from`. */
  bulkBytes(from: DataView, start: number, length: number): void {
    if (length > GATHERED_BYTES_MAX)
      this.bulk(readLatin1(new Uint8Array(from.buffer), from.byteOffset + start, length));
    else copyBytes(from, start, view, this.#frameBulk(length), length);
  }

  /** Writes each text of `page` as a bulk string. The texts have up to 254 bytes, and each follows a byte with its length. */
  packedBulks(page: string): void {
    if (page.length > pageBytes.length) {
      pageBytes = Buffer.allocUnsafeSlow(2 * page.length);
      pageView = new DataView(pageBytes.buffer);
    }
    writeLatin1(pageBytes, 0, page);
    for (let at = 0; at < page.length;) {
      const length = pageBytes[at++] as number;
      copyBytes(pageView, at, view, this.#frameBulk(length), length);
      at += length;
    }
  }

  /** No value; in RESP2 a null bulk string. */
  null(): void {
    this.encoded(this.version === 2 ? "$-1\r\n" : "_\r\n");
  }

  /** No array, which RESP2 tells from a missing string. */
  nullArray(): void {
    this.encoded(this.version === 2 ? "*-1\r\n" : "_\r\n");
  }

  /** Begins an array: `count` replies follow. */
  array(count: number): void {
    this.#header(STAR, count, 0);
  }

  /** Begins a map: `count` pairs of replies follow. In RESP2 an array of twice the length. */
  map(count: number): void {
    if (this.version === 2) this.array(count * 2);
    else this.#header(PERCENT, count, 0);
  }

  /** Begins a set: `count` replies follow. In RESP2 an array. */
  set(count: number): void {
    this.encoded(this.version === 2 ? `*${count}\r\n` : `~${count}\r\n`);
  }

  /** Begins what the client did not ask for at this moment: `count` replies follow. In RESP2 an array. */
  push(count: number): void {
    this.encoded(this.version === 2 ? `*${count}\r\n` : `>${count}\r\n`);
  }

  /** What was encoded before, whole. */
  encoded(text: string): void {
    if (text.length <= HEADER_BYTES_MAX) {
      writeLatin1(gathered, this.#reserve(text.length), text);
      this.#gatheredBytes += text.length;
      return;
    }
    this.#takeGathered();
    if (text.length > PIECE_BYTES_MAX) this.#seal();
    this.#join(text);
  }

  /** As {@link encoded}, for bytes that never change. They become a piece of their own. */
  encodedBytes(bytes: Uint8Array): void {
    this.#addPiece(bytes);
  }

  /** Begins a list of pairs: {@link RespWriter.pair} and two replies, `count` times. In RESP2 one flat array. */
  pairs(count: number): void {
    this.array(this.version === 2 ? count * 2 : count);
  }

  pair(): void {
    if (this.version !== 2) this.array(2);
  }

  /** Says something about the reply that follows. In RESP2 nothing. */
  attribute(name: string, values: readonly (string | number)[]): void {
    if (this.version === 2) return;
    this.encoded("|1\r\n");
    this.bulk(name);
    this.array(values.length);
    for (const value of values)
      if (typeof value === "string") this.bulk(value);
      else this.integer(value);
  }

  /** Text for people, `format` being three letters. In RESP2 a bulk string. */
  verbatim(text: string, format = "txt"): void {
    if (this.version === 2) this.bulk(text);
    else this.encoded(`=${text.length + 4}\r\n${format}:${text}\r\n`);
  }

  /** In RESP2 an integer. */
  boolean(value: boolean): void {
    if (this.version === 2) this.integer(value ? 1 : 0);
    else this.encoded(value ? "#t\r\n" : "#f\r\n");
  }

  /** In RESP2 a bulk string. */
  double(value: number, digits = scoreDigits(value)): void {
    if (this.version === 2) this.bulk(digits);
    else this.encoded(`,${digits}\r\n`);
  }

  /** A whole number of any size. In RESP2 a bulk string. */
  bigNumber(digits: string): void {
    if (this.version === 2) this.bulk(digits);
    else this.encoded(`(${digits}\r\n`);
  }

  /** Returns what was written, in order, and starts again. Empty if nothing was written. */
  take(): OutputPiece[] {
    this.#takeGathered();
    this.#seal();
    const taken = this.#pieces;
    this.#pieces = [];
    this.#piecesBytes = 0;
    return taken;
  }

  /** Discards what was written since {@link RespWriter.length} was `length`. */
  truncate(length: number): void {
    if (length === this.length) return;
    this.#takeGathered();
    let last: StringValue = this.#text;
    while (this.#piecesBytes > length) {
      const piece = this.#pieces.pop() as OutputPiece;
      this.#piecesBytes -= piece.length;
      if (piece instanceof Uint8Array) release(piece);
      else last = piece;
    }
    this.#text = last.slice(0, length - this.#piecesBytes);
  }

  /** Makes room for `bytes` more in the shared buffer, and returns their offset. */
  #reserve(bytes: number): number {
    if (gatherer !== this || this.#gatheredBytes + bytes > CAPACITY_BYTES) {
      if (gatherer !== null) gatherer.#takeGathered();
      gatherer = this;
    }
    return this.#gatheredBytes;
  }

  /** Writes a line of `mark` and a natural number below 2^31, and makes room for `bodyBytes` behind it. */
  #header(mark: number, value: number, bodyBytes: number): void {
    const start = this.#reserve(HEADER_BYTES_MAX + bodyBytes);
    let last = start + 1;
    for (let rest = value; rest > 9; rest = (rest / 10) | 0) last++;
    gathered[start] = mark;
    for (let at = last, rest = value; at > start; at--, rest = (rest / 10) | 0)
      gathered[at] = ZERO + (rest % 10);
    this.#endLine(last + 1);
  }

  /** Writes a short bulk string except for its contents, and returns their offset in the shared buffer. */
  #frameBulk(length: number): number {
    this.#header(DOLLAR, length, length + 2);
    const start = this.#gatheredBytes;
    this.#endLine(start + length);
    return start;
  }

  #endLine(at: number): void {
    view.setUint16(at, CRLF);
    this.#gatheredBytes = at + 2;
  }

  #bulkPiece(value: OutputPiece): void {
    this.#header(DOLLAR, value.length, 0);
    this.#addPiece(value);
    this.#text = "\r\n";
  }

  #addPiece(piece: OutputPiece): void {
    this.#takeGathered();
    this.#seal();
    this.#pieces.push(piece);
    this.#piecesBytes += piece.length;
  }

  #takeGathered(): void {
    if (gatherer !== this) return;
    gatherer = null;
    this.#join(readLatin1(gathered, 0, this.#gatheredBytes));
    this.#gatheredBytes = 0;
  }

  #join(text: string): void {
    this.#text += text;
    if (this.#text.length > PIECE_BYTES_MAX) this.#seal();
  }

  #seal(): void {
    if (this.#text === "") return;
    this.#pieces.push(this.#text);
    this.#piecesBytes += this.#text.length;
    this.#text = "";
  }
}
