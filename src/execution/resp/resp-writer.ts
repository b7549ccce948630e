/**
 * Encodes replies for Redis clients, in RESP2 or RESP3. Output is gathered as binary strings (one code unit
 * per byte). Joining short strings costs V8 a pointer each, and the socket flattens and encodes them once per
 * write.
 */

import { Buffer } from "node:buffer";
import { scoreDigits } from "../../foundation/base/double-text.ts";
import { readLatin1, writeLatin1 } from "../../foundation/base/latin1.ts";
import type { PagedString } from "../../storage/store/collections/paged-string.ts";
import type { StringValue } from "../../storage/store/value-table.ts";

/** The protocol a client speaks; 2 until it says HELLO 3. */
export type RespVersion = 2 | 3;

/** Beyond this a new string starts, so that no string comes near V8's limit of 2^29 code units. */
const PIECE_BYTES_MAX = 1024 * 1024;

/** Of a string that is copied together with its neighbours: its length has three digits at most. */
const GATHERED_BYTES_MAX = 999;
const FRAMING_BYTES_MAX = "$999\r\n\r\n".length;
const DOLLAR = 36;
const ZERO = 48;
const CR = 13;
const LF = 10;
/** One for all writers: nothing stays in it between calls. */
const gathered = Buffer.allocUnsafeSlow(16 * 1024);

/** An append-only list of encoded replies for one connection. */
export class RespWriter {
  /** May change between two replies, never within one. */
  version: RespVersion = 2;
  #pieces: StringValue[] = [];
  #text = "";
  #piecesBytes = 0;

  /** Bytes written since the last {@link RespWriter.take}. */
  get length(): number {
    return this.#piecesBytes + this.#text.length;
  }

  /** A status of one line, such as OK. */
  simple(text: string): void {
    this.#text += `+${text}\r\n`;
  }

  /** An error of one line; it begins with its code, such as ERR. Line ends inside become spaces, as Redis does. */
  error(text: string): void {
    this.#text += `-${text.replace(/[\r\n]/g, " ")}\r\n`;
  }

  integer(value: number | bigint): void {
    this.#text += `:${value}\r\n`;
  }

  /** A string of bytes. */
  bulk(value: string): void {
    if (value.length > PIECE_BYTES_MAX) {
      this.#text += `$${value.length}\r\n`;
      this.#seal();
      this.#pieces.push(value);
      this.#piecesBytes += value.length;
      this.#text = "\r\n";
      return;
    }
    this.#text += `$${value.length}\r\n${value}\r\n`;
    if (this.#text.length > PIECE_BYTES_MAX) this.#seal();
  }

  /** The piece shares the pages of `value`, so its bytes are copied only as the socket takes them. */
  longBulk(value: PagedString): void {
    this.#text += `$${value.length}\r\n`;
    this.#seal();
    this.#pieces.push(value.copy());
    this.#piecesBytes += value.length;
    this.#text = "\r\n";
  }

  /** Strings of bytes, one after the other. Short ones become one flat text: joined, each would be four objects until it is sent. */
  bulks(values: readonly string[]): void {
    let at = 0;
    for (const value of values) {
      const { length } = value;
      if (length > GATHERED_BYTES_MAX || at + length + FRAMING_BYTES_MAX > gathered.length) {
        this.encoded(readLatin1(gathered, 0, at));
        at = 0;
      }
      if (length > GATHERED_BYTES_MAX) this.bulk(value);
      else at = gather(at, value);
    }
    this.encoded(readLatin1(gathered, 0, at));
  }

  /** No value; in RESP2 a null bulk string. */
  null(): void {
    this.#text += this.version === 2 ? "$-1\r\n" : "_\r\n";
  }

  /** No array, which RESP2 tells from a missing string. */
  nullArray(): void {
    this.#text += this.version === 2 ? "*-1\r\n" : "_\r\n";
  }

  /** Begins an array: `count` replies follow. */
  array(count: number): void {
    this.#text += `*${count}\r\n`;
  }

  /** Begins a map: `count` pairs of replies follow. In RESP2 an array of twice the length. */
  map(count: number): void {
    this.#text += this.version === 2 ? `*${count * 2}\r\n` : `%${count}\r\n`;
  }

  /** Begins a set: `count` replies follow. In RESP2 an array. */
  set(count: number): void {
    this.#text += this.version === 2 ? `*${count}\r\n` : `~${count}\r\n`;
  }

  /** Begins what the client did not ask for at this moment: `count` replies follow. In RESP2 an array. */
  push(count: number): void {
    this.#text += this.version === 2 ? `*${count}\r\n` : `>${count}\r\n`;
  }

  /** What was encoded before, whole. */
  encoded(text: string): void {
    if (text.length > PIECE_BYTES_MAX) this.#seal();
    this.#text += text;
    if (this.#text.length > PIECE_BYTES_MAX) this.#seal();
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
    this.#text += "|1\r\n";
    this.bulk(name);
    this.array(values.length);
    for (const value of values)
      if (typeof value === "string") this.bulk(value);
      else this.integer(value);
  }

  /** Text for people, `format` being three letters. In RESP2 a bulk string. */
  verbatim(text: string, format = "txt"): void {
    if (this.version === 2) this.bulk(text);
    else this.#text += `=${text.length + 4}\r\n${format}:${text}\r\n`;
  }

  /** In RESP2 an integer. */
  boolean(value: boolean): void {
    if (this.version === 2) this.integer(value ? 1 : 0);
    else this.#text += value ? "#t\r\n" : "#f\r\n";
  }

  /** In RESP2 a bulk string. */
  double(value: number, digits = scoreDigits(value)): void {
    if (this.version === 2) this.bulk(digits);
    else this.#text += `,${digits}\r\n`;
  }

  /** A whole number of any size. In RESP2 a bulk string. */
  bigNumber(digits: string): void {
    if (this.version === 2) this.bulk(digits);
    else this.#text += `(${digits}\r\n`;
  }

  /** Returns what was written, in order, and starts again. Empty if nothing was written. */
  take(): StringValue[] {
    this.#seal();
    const taken = this.#pieces;
    this.#pieces = [];
    this.#piecesBytes = 0;
    return taken;
  }

  #seal(): void {
    if (this.#text === "") return;
    this.#pieces.push(this.#text);
    this.#piecesBytes += this.#text.length;
    this.#text = "";
  }
}

/** Writes `value` as a bulk string at `start`, and returns where it ends. */
function gather(start: number, value: string): number {
  const { length } = value;
  let at = start;
  gathered[at++] = DOLLAR;
  if (length >= 100) gathered[at++] = ZERO + Math.trunc(length / 100);
  if (length >= 10) gathered[at++] = ZERO + (Math.trunc(length / 10) % 10);
  gathered[at++] = ZERO + (length % 10);
  gathered[at++] = CR;
  gathered[at++] = LF;
  writeLatin1(gathered, at, value);
  at += length;
  gathered[at++] = CR;
  gathered[at++] = LF;
  return at;
}
