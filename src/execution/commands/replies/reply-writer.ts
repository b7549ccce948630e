import type { PagedString } from "../../../storage/store/collections/paged-string.ts";
/** What an answer is written with: bytes for a connection, or the values of another language. */
export interface ReplyWriter {
  /** The protocol whose forms it writes. */
  readonly version: 2 | 3;
  /** A status of one line, such as OK. */
  simple(text: string): void;
  /** An error of one line; it begins with its code, such as ERR. */
  error(text: string): void;
  integer(value: number | bigint): void;
  /** A string of bytes. */
  bulk(value: string): void;
  /** A string of more than 16 MiB. */
  longBulk(value: PagedString): void;
  /** No value. */
  null(): void;
  /** No array: what was asked for did not happen. */
  nullArray(): void;
  /** Begins an array: `count` replies follow. */
  array(count: number): void;
  /** Begins a map: `count` pairs of replies follow. */
  map(count: number): void;
  /** Begins a set: `count` replies follow. */
  set(count: number): void;
  /** Begins a list of pairs: {@link ReplyWriter.pair} and two replies, `count` times. */
  pairs(count: number): void;
  pair(): void;
  /** Says something about the reply that follows. Clients in RESP2, and scripts, do not hear it. */
  attribute(name: string, values: readonly (string | number)[]): void;
  /** Text for people. */
  verbatim(text: string, format?: string): void;
  boolean(value: boolean): void;
  /** A floating point number. `digits`: how it is told, if not as Redis tells scores. */
  double(value: number, digits?: string): void;
  /** A whole number of any size. */
  bigNumber(digits: string): void;
}
