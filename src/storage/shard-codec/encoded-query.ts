/** The frequent reads of a batch, left in their log entry. Only the replica that runs them creates their strings. */
import { readLatin1 } from "../../foundation/base/latin1.ts";
import type { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import { EncodedCall } from "../shard/execution/encoded-call.ts";
import { callQuery } from "../shard/queries/call.ts";
import { getManyQuery, getQuery } from "../shard/queries/strings.ts";
import type { Query } from "../shard/query.ts";

/** A varint below this value is one byte. */
const SHORT_LIMIT = 0x80;

class EncodedGet {
  readonly type = "get";
  readonly #data: Uint8Array;
  readonly #start: number;

  constructor(data: Uint8Array, start: number) {
    this.#data = data;
    this.#start = start;
  }

  get key(): string {
    return readLatin1(this.#data, this.#start + 1, this.#data[this.#start] as number);
  }
}

class EncodedGetMany {
  readonly type = "get-many";
  readonly #data: Uint8Array;
  readonly #start: number;
  readonly #end: number;
  #keys: string[] | undefined;

  constructor(data: Uint8Array, start: number, end: number) {
    this.#data = data;
    this.#start = start;
    this.#end = end;
  }

  /** The keys are slices of one string, which costs one call into Node.js. Each follows one byte with its length. */
  get keys(): readonly string[] {
    if (this.#keys !== undefined) return this.#keys;
    const text = readLatin1(this.#data, this.#start, this.#end - this.#start);
    this.#keys = [];
    for (let at = 1; at < text.length; at += 1 + text.charCodeAt(at))
      this.#keys.push(text.slice(at + 1, at + 1 + text.charCodeAt(at)));
    return this.#keys;
  }
}

/** Reads the query whose tag lies at offset `at` of `data`, the bytes of `reader`. Returns null, with no effect, unless its keys are few and short. */
export function readEncodedQuery(reader: ByteReader, data: Uint8Array, at: number): Query | null {
  const [tag, start] = [data[at], at + 1];
  if (tag === callQuery.tag) {
    const call = EncodedCall.read(data, start);
    if (call !== null) reader.skipTo(call.end);
    return call;
  }
  if (tag !== getQuery.tag && tag !== getManyQuery.tag) return null;
  let end = start;
  const count = tag === getQuery.tag ? 1 : (data[end++] ?? SHORT_LIMIT);
  for (let left = count; left > 0; left--) {
    const keyBytes = data[end] ?? SHORT_LIMIT;
    if (keyBytes >= SHORT_LIMIT) return null;
    end += 1 + keyBytes;
  }
  if (count >= SHORT_LIMIT || end > data.length) return null;
  reader.skipTo(end);
  return tag === getQuery.tag ? new EncodedGet(data, start) : new EncodedGetMany(data, start, end);
}
