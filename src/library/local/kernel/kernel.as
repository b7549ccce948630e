// The kernel of an embedded store, in AssemblyScript: the most common reads and overwrites, on the engine's own memory.
// It declines all other cases, and the engine then does the work. `npm run build:kernel` compiles this file, after
// the constants that packaging/kernel-build.ts takes from the engine.
// 
// The module must have no data segment and no heap, because address 0 of its memory is the first chunk of the store.

@external("host", "nowMs")
declare function nowMs(): f64;

// Globals belong to one instance, and so to one thread.
let seedLow: i32 = 0;
let seedHigh: i32 = 0;
let stripeBits: u32 = 0;
let states: usize = 0;
let directories: usize = 0;
let directoryBytes: u32 = 0;
let scratch: usize = 0;
let usesMax: u32 = 0;
let needsFence: bool = false;

export function configure(
  low: i32, high: i32, bits: u32, statesAt: usize, directoriesAt: usize, bytesOfDirectory: u32,
  scratchAt: usize, uses: u32, fences: bool,
): void {
  seedLow = low;
  seedHigh = high;
  stripeBits = bits;
  states = statesAt;
  directories = directoriesAt;
  directoryBytes = bytesOfDirectory;
  scratch = scratchAt;
  usesMax = uses;
  needsFence = fences;
}

/** HalfSipHash-1-3, as in engine/key-hash.ts, of a key that zeros follow. */
@inline function hashOf(key: usize, length: u32): u32 {
  let v0 = seedLow;
  let v1 = seedHigh;
  let v2 = v0 ^ 0x6c796765;
  let v3 = v1 ^ 0x74656462;
  const last = key + (length & ~3);
  for (let at = key; at <= last; at += 4) {
    const word = load<i32>(at) | select<i32>(length << 24, 0, at == last);
    v3 ^= word;
    v0 += v1; v1 = rotl(v1, 5) ^ v0; v0 = rotl(v0, 16);
    v2 += v3; v3 = rotl(v3, 8) ^ v2;
    v0 += v3; v3 = rotl(v3, 7) ^ v0;
    v2 += v1; v1 = rotl(v1, 13) ^ v2; v2 = rotl(v2, 16);
    v0 ^= word;
  }
  v2 ^= 0xff;
  for (let round = 0; round < 3; round++) {
    v0 += v1; v1 = rotl(v1, 5) ^ v0; v0 = rotl(v0, 16);
    v2 += v3; v3 = rotl(v3, 8) ^ v2;
    v0 += v3; v3 = rotl(v3, 7) ^ v0;
    v2 += v1; v1 = rotl(v1, 13) ^ v2; v2 = rotl(v2, 16);
  }
  return v1 ^ v3;
}

@inline function stripeOf(hash: u32): u32 {
  return IS_SHARED ? (hash >> 1) >> (31 - stripeBits) : 0;
}

@inline function stateOf(hash: u32): usize {
  return states + stripeOf(hash) * STATE_BYTES;
}

/** Chunks are adjacent here, so an address of the engine is an offset in units of 8 bytes. */
@inline function slotsOf(hash: u32): usize {
  const entry = ((IS_SHARED ? hash << stripeBits : hash) >> 1) >> (31 - load<u32>(stateOf(hash), DEPTH_AT));
  return (load<u32>(directories + stripeOf(hash) * directoryBytes + 4 * entry) << 3) + BLOCK_HEADER_BYTES;
}

@inline function slotAt(slots: usize, probe: u32): usize {
  return slots + ((probe & (SLOTS - 1)) << 3);
}

/** The record of a key, or 0. With a length of 0, the first record that has the hash. */
@inline function find(hash: u32, key: usize, length: u32): usize {
  const slots = slotsOf(hash);
  for (let probe = hash; probe != hash + SLOTS; probe++) {
    const record = load<u32>(slotAt(slots, probe), 4) << 3;
    if (record == 0) break;
    if (load<u32>(slotAt(slots, probe)) != hash) continue;
    if (length == 0) return record;
    let difference = <u64>(<u32>load<u16>(record) ^ length);
    for (let done: u32 = 0; done < length; done += 8)
      difference |= load<u64>(record + done, HEADER_BYTES) ^ load<u64>(key + done);
    if (difference == 0) return record;
  }
  return 0;
}

@inline function padded(bytes: u32): u32 {
  return (bytes + 7) & ~7;
}

@inline function touch(record: usize): void {
  const inChunk = record & (CHUNK_BYTES - 1);
  const counter = IS_SHARED ? record - inChunk + CHUNK_USES_AT + (inChunk >> 5) : record + RECORD_USES_AT;
  const uses = <u32>load<u8>(counter);
  if (uses < usesMax) store<u8>(counter, uses + 1);
}

/** Copies a value to `target`, and up to 15 bytes after it. Follows the protocol of threads/stripe-locks.ts. */
@inline function readValue(hash: u32, key: usize, keyLength: u32, target: usize): i32 {
  const lock = stateOf(hash) + LOCK_AT;
  const stamp = IS_SHARED ? atomic.load<i32>(lock) : 0;
  if (stamp & 1) return DECLINED;
  const record = find(hash, key, keyLength);
  let result = MISSING;
  if (record != 0) {
    const flags = <u32>load<u8>(record, FLAGS_AT);
    const length = load<u32>(record, LENGTH_AT);
    if (flags & NOT_PLAIN || length > VALUE_BYTES_MAX) return DECLINED;
    const keyEnd = record + HEADER_BYTES + padded(keyLength);
    if (!(flags & EXPIRES) || load<f64>(keyEnd) > nowMs()) {
      const value = keyEnd + (flags & EXPIRES);
      for (let done: u32 = 0; done < length; done += 16) v128.store(target + done, v128.load(value + done));
      result = length | select<i32>(IS_ASCII, 0, flags & ASCII);
    }
  }
  if (IS_SHARED) {
    // Earlier loads cannot pass an atomic store, and the next atomic load follows it.
    if (needsFence) atomic.store<i32>(scratch, 0, FENCE_AT);
    if (atomic.load<i32>(lock) != stamp) return DECLINED;
  }
  if (result != MISSING) touch(record);
  return result;
}

/** Reads the first key of the scratch space. Returns the length with IS_ASCII, or MISSING or DECLINED. */
export function read(keyLength: u32): i32 {
  return readValue(hashOf(scratch + KEYS_AT, keyLength), scratch + KEYS_AT, keyLength, scratch + OUTPUT_AT);
}

/**
 * Packs the values of `count` keys as if the output began at offset `start` of the caller's buffer. Each element at
 * LENGTHS_AT holds the length of a key, and afterwards that of its value. Returns how many keys were read.
 */
export function readPacked(count: u32, start: u32, alignment: u32): u32 {
  const keys = scratch + KEYS_AT;
  const hashes = scratch + HASHES_AT;
  const lengths = scratch + LENGTHS_AT;
  for (let at: u32 = 0; at < count; at++)
    store<u32>(hashes + 4 * at, hashOf(keys + at * KEY_SLOT_BYTES, load<u32>(lengths + 4 * at)));

  // WebAssembly has no prefetch. The loads of each loop are independent, so their cache misses overlap.
  const records = scratch + OFFSETS_AT;
  let sum: u32 = 0;
  for (let at: u32 = 0; at < count; at++) {
    const hash = load<u32>(hashes + 4 * at);
    sum ^= load<u32>(slotAt(slotsOf(hash), hash));
  }
  for (let at: u32 = 0; at < count; at++) store<u32>(records + 4 * at, find(load<u32>(hashes + 4 * at), 0, 0));
  for (let at: u32 = 0; at < count; at++) {
    const record = load<u32>(records + 4 * at);
    sum ^= load<u32>(record) ^ load<u32>(record, 88);
  }
  store<u32>(records, sum);

  const output = scratch + OUTPUT_AT - start;
  let end = start;
  for (let at: u32 = 0; at < count; at++) {
    const offset = (end + alignment - 1) & ~(alignment - 1);
    if (offset - start + VALUE_BYTES_MAX + 16 > OUTPUT_BYTES) return at;
    const result = readValue(load<u32>(hashes + 4 * at), keys + at * KEY_SLOT_BYTES, load<u32>(lengths + 4 * at), output + offset);
    if (result == DECLINED) return at;
    store<i32>(lengths + 4 * at, result == MISSING ? MISSING : result & ~IS_ASCII);
    store<u32>(scratch + 4 * at, result == MISSING ? end : offset, OFFSETS_AT);
    if (result == MISSING) continue;
    if (offset > end) memory.fill(output + end, 0, offset - end);
    end = offset + (result & ~IS_ASCII);
  }
  return count;
}

/**
 * Prepares the overwrite of the first key's value in place, in a private store. Returns the engine's address of the value,
 * which the caller then copies there, or 0. An expiry may only move later, so the earliest one of the segment stays valid.
 */
export function overwrite(keyLength: u32, length: u32, isAscii: bool, ttlMs: f64): u32 {
  const hash = hashOf(scratch + KEYS_AT, keyLength);
  const record = find(hash, scratch + KEYS_AT, keyLength);
  if (IS_SHARED || record == 0) return 0;
  const flags = <u32>load<u8>(record, FLAGS_AT);
  if (flags & NOT_PLAIN || padded(length) != padded(load<u32>(record, LENGTH_AT))) return 0;
  const keyEnd = record + HEADER_BYTES + padded(keyLength);
  if (flags & EXPIRES) {
    const now = nowMs();
    const expiresAtMs = ttlMs == 0 ? Infinity : now + ttlMs;
    // The engine removes an expired entry first, and reports it.
    if (load<f64>(keyEnd) <= now || expiresAtMs < load<f64>(keyEnd)) return 0;
    store<f64>(keyEnd, expiresAtMs);
  } else if (ttlMs != 0) return 0;
  const version = load<f64>(stateOf(hash), VERSION_COUNTER_AT) + 1;
  store<f64>(stateOf(hash), version, VERSION_COUNTER_AT);
  store<f64>(record, version, VERSION_AT);
  store<u32>(record, length, LENGTH_AT);
  store<u8>(record, (flags & ~ASCII) | select<u32>(ASCII, 0, isAscii), FLAGS_AT);
  touch(record);
  return (keyEnd + (flags & EXPIRES)) >> 3;
}
