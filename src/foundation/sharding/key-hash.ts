/**
 * The hash that places keys: xxhash64 (seed 0) of the key's bytes. If a key has a hash tag, only the tag is
 * hashed, so keys that one command needs together can share a shard: `{user:1}:cart`.
 * `shard-map.ts` turns the hash into a shard.
 */
// @public
import xxhash from "xxhash-wasm";
import { assert } from "../../foundation/base/assert.ts";
import { keyStart } from "../../foundation/base/databases.ts";
import { SHARDS_MAX } from "../../foundation/base/ids.ts";
import { KEY_BYTES_MAX } from "../../foundation/base/limits.ts";
import type { HashModulo } from "./shard-map.ts";
import { SHORT_BYTES_MAX, shortHashModulo } from "./short-hash.ts";

/** Keys of up to this many bytes use views that are made once; longer ones make their own. */
const VIEWS_MAX = 256;
const OPEN_BRACE = 123;
const CLOSE_BRACE = 125;

/** Hashes keys. Holds the compiled WebAssembly and a scratch buffer: one serves a whole process. */
export class KeyHash {
  readonly #h64: (bytes: Uint8Array) => bigint;
  readonly #scratch = new Uint8Array(KEY_BYTES_MAX);
  readonly #views: readonly Uint8Array[];
  /** The latest divisor, and the same as a bigint, which is costly to convert for each key. */
  #divisor = 1;
  #bigDivisor = 1n;

  constructor(h64: (bytes: Uint8Array) => bigint) {
    this.#h64 = h64;
    this.#views = Array.from({ length: VIEWS_MAX + 1 }, (_, length) => this.#scratch.subarray(0, length));
  }

  /** xxhash64 with seed 0 of a binary string of at most `KEY_BYTES_MAX` bytes, from `start` to `end`. */
  hash(text: string, start = 0, end = text.length): bigint {
    const length = end - start;
    assert(length <= KEY_BYTES_MAX, "a key fits its limit", { bytes: length });
    const scratch = this.#scratch;
    for (let at = 0; at < length; at++) scratch[at] = text.charCodeAt(start + at);
    return this.#h64(this.#views[length] ?? scratch.subarray(0, length));
  }

  /** The hash of `key` modulo `divisor` (1 .. 4,096), the same in every database. Must never change. */
  readonly modulo: HashModulo = (key, divisor, from = keyStart(key), to = key.length) => {
    if (divisor === 1) return 0;
    if (divisor !== this.#divisor) this.#setDivisor(divisor);
    let start = from;
    let end = to;
    // The tag is the text between the first `{` and the next `}`, unless it is empty.
    const open = indexIn(key, OPEN_BRACE, start, end);
    if (open >= 0) {
      const close = indexIn(key, CLOSE_BRACE, open + 1, end);
      if (close > open + 1) {
        start = open + 1;
        end = close;
      }
    }
    return end - start <= SHORT_BYTES_MAX
      ? shortHashModulo(key, start, end, divisor)
      : Number(this.hash(key, start, end) % this.#bigDivisor);
  };

  #setDivisor(divisor: number): void {
    assert(Number.isInteger(divisor) && divisor >= 1 && divisor <= SHARDS_MAX, "there are 1..4096 shards", {
      shards: divisor,
    });
    this.#divisor = divisor;
    this.#bigDivisor = BigInt(divisor);
  }
}

/** The first position of `code` from `start` to `end`, or -1. `indexOf` would search the rest of the text too. */
function indexIn(text: string, code: number, start: number, end: number): number {
  for (let at = start; at < end; at++) if (text.charCodeAt(at) === code) return at;
  return -1;
}

/** Compiles the hash. */
export async function loadKeyHash(): Promise<KeyHash> {
  const { h64Raw } = await xxhash();
  return new KeyHash(h64Raw);
}
