/**
 * The 64-bit XXH3 hash with the default secret and no seed, which Redis uses as the digest of a string.
 * @see https://github.com/Cyan4973/xxHash/blob/dev/doc/xxhash_spec.md
 */
import { bytesOfText } from "./byte-text.ts";

const SECRET_HEX =
  "b8fe6c3923a44bbe7c01812cf721ad1cded46de9839097db7240a4a4b7b3671fcb79e64eccc0e578825ad07dccff7221" +
  "b8084674f743248ee03590e6813a264c3c2852bb91c300cb88d0658b1b532ea371644897a20df94e3819ef46a9deacd8" +
  "a8fa763fe39c343ff9dcbbc7c70b4f1d8a51e04bcdb45931c89f7ec9d9787364eac5ac8334d3ebc3c581a0fffa1363eb" +
  "170ddd51b7f0da49d316552629d4689e2b16be587d47a1fc8ff8b8d17ad031ce45cb3a8f95160428afd7fbcabb4b407e";
const SECRET = viewOf(Uint8Array.from(SECRET_HEX.match(/../g) ?? [], (byte) => Number.parseInt(byte, 16)));

const PRIME32_1 = 0x9e3779b1n;
const PRIME32_2 = 0x85ebca77n;
const PRIME32_3 = 0xc2b2ae3dn;
const PRIME64_1 = 0x9e3779b185ebca87n;
const PRIME64_2 = 0xc2b2ae3d27d4eb4fn;
const PRIME64_3 = 0x165667b19e3779f9n;
const PRIME64_4 = 0x85ebca77c2b2ae63n;
const PRIME64_5 = 0x27d4eb2f165667c5n;
const PRIME_MX1 = 0x165667919e3779f9n;
const PRIME_MX2 = 0x9fb21c651e98df25n;

const FIRST_LANES = [PRIME32_3, PRIME64_1, PRIME64_2, PRIME64_3, PRIME64_4, PRIME32_2, PRIME64_5, PRIME32_1];
const STRIPE_BYTES = 64;
const STRIPES_PER_BLOCK = 16;

/** Returns the hash of a binary string, as 16 hexadecimal digits. */
export function xxh3(text: string): string {
  const input = viewOf(bytesOfText(text));
  const { length } = text;
  const hash = length <= 16 ? hashShort(input) : length <= 240 ? hashMedium(input) : hashLong(input);
  return hash.toString(16).padStart(16, "0");
}

function hashShort(input: DataView): bigint {
  const length = input.byteLength;
  if (length === 0) return avalanche64(word(SECRET, 56) ^ word(SECRET, 64));
  if (length <= 3) {
    const [first, middle, last] = [
      input.getUint8(0),
      input.getUint8(length >> 1),
      input.getUint8(length - 1),
    ];
    const combined = last | (length << 8) | (first << 16) | (middle << 24);
    return avalanche64(BigInt((combined ^ SECRET.getUint32(0, true) ^ SECRET.getUint32(4, true)) >>> 0));
  }
  if (length <= 8) {
    const combined = BigInt(input.getUint32(length - 4, true)) | (BigInt(input.getUint32(0, true)) << 32n);
    let hash = combined ^ word(SECRET, 8) ^ word(SECRET, 16);
    hash = u64((hash ^ rotated(hash, 49n) ^ rotated(hash, 24n)) * PRIME_MX2);
    hash = u64((hash ^ ((hash >> 35n) + BigInt(length))) * PRIME_MX2);
    return hash ^ (hash >> 28n);
  }
  const low = word(input, 0) ^ word(SECRET, 24) ^ word(SECRET, 32);
  const high = word(input, length - 8) ^ word(SECRET, 40) ^ word(SECRET, 48);
  const swapped = input.getBigUint64(0) ^ SECRET.getBigUint64(24) ^ SECRET.getBigUint64(32);
  return avalanche(BigInt(length) + swapped + high + folded(low, high));
}

function hashMedium(input: DataView): bigint {
  const length = input.byteLength;
  let sum = BigInt(length) * PRIME64_1;
  if (length <= 128) {
    for (let round = 0; round <= (length - 1) >> 5; round++)
      sum += mixed(input, 16 * round, 32 * round) + mixed(input, length - 16 * (round + 1), 32 * round + 16);
    return avalanche(sum);
  }
  for (let round = 0; round < 8; round++) sum += mixed(input, 16 * round, 16 * round);
  sum = avalanche(sum);
  for (let round = 8; round < length >> 4; round++) sum += mixed(input, 16 * round, 16 * (round - 8) + 3);
  return avalanche(sum + mixed(input, length - 16, 119));
}

function hashLong(input: DataView): bigint {
  const length = input.byteLength;
  const lanes = new DataView(new ArrayBuffer(STRIPE_BYTES));
  for (const [at, prime] of FIRST_LANES.entries()) lanes.setBigUint64(8 * at, prime, true);
  const stripes = Math.floor((length - 1) / STRIPE_BYTES);
  for (let stripe = 0; stripe < stripes; stripe++) {
    accumulate(lanes, input, stripe * STRIPE_BYTES, 8 * (stripe % STRIPES_PER_BLOCK));
    if (stripe % STRIPES_PER_BLOCK === STRIPES_PER_BLOCK - 1) scramble(lanes);
  }
  accumulate(lanes, input, length - STRIPE_BYTES, 121);
  const keyed = (at: number): bigint => word(lanes, at) ^ word(SECRET, 11 + at);
  let sum = BigInt(length) * PRIME64_1;
  for (let at = 0; at < STRIPE_BYTES; at += 16) sum += folded(keyed(at), keyed(at + 8));
  return avalanche(sum);
}

/** Adds one stripe to the accumulators. It computes in halves of 32 bits, which is many times faster than `bigint`. */
function accumulate(lanes: DataView, input: DataView, start: number, secretAt: number): void {
  for (let at = 0; at < STRIPE_BYTES; at += 8) {
    const low = input.getUint32(start + at, true);
    const high = input.getUint32(start + at + 4, true);
    const left = (low ^ SECRET.getUint32(secretAt + at, true)) >>> 0;
    const right = (high ^ SECRET.getUint32(secretAt + at + 4, true)) >>> 0;
    const productLow = Math.imul(left, right) >>> 0;
    add(lanes, at ^ 8, low, high);
    // The error of the floating-point product is far below 2^31.
    add(lanes, at, productLow, Math.round((left * right - productLow) / 2 ** 32));
  }
}

function add(lanes: DataView, at: number, low: number, high: number): void {
  const sum = lanes.getUint32(at, true) + low;
  lanes.setUint32(at, sum, true);
  lanes.setUint32(at + 4, lanes.getUint32(at + 4, true) + high + Math.floor(sum / 2 ** 32), true);
}

function scramble(lanes: DataView): void {
  for (let at = 0; at < STRIPE_BYTES; at += 8) {
    const lane = word(lanes, at);
    lanes.setBigUint64(at, (lane ^ (lane >> 47n) ^ word(SECRET, 128 + at)) * PRIME32_1, true);
  }
}

function mixed(input: DataView, at: number, secretAt: number): bigint {
  return folded(word(input, at) ^ word(SECRET, secretAt), word(input, at + 8) ^ word(SECRET, secretAt + 8));
}

function folded(left: bigint, right: bigint): bigint {
  const product = left * right;
  return u64(product) ^ (product >> 64n);
}

function avalanche(sum: bigint): bigint {
  const hash = u64((u64(sum) ^ (u64(sum) >> 37n)) * PRIME_MX1);
  return hash ^ (hash >> 32n);
}

function avalanche64(value: bigint): bigint {
  let hash = u64((value ^ (value >> 33n)) * PRIME64_2);
  hash = u64((hash ^ (hash >> 29n)) * PRIME64_3);
  return hash ^ (hash >> 32n);
}

function rotated(value: bigint, bits: bigint): bigint {
  return u64(value << bits) | (value >> (64n - bits));
}

function u64(value: bigint): bigint {
  return BigInt.asUintN(64, value);
}

function word(view: DataView, at: number): bigint {
  return view.getBigUint64(at, true);
}

function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
}
