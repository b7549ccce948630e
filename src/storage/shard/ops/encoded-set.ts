/**
 * An unconditional SET of a value below 16 KiB, applied from the bytes of its log entry. It has the same effect as the `set` operation, and
 * becomes that operation if the key is a collection, has expired or is refused, or if an observer of the shard needs the value as a string.
 * @see docs/decisions/0001-request-lanes.md
 */
import { readLatin1 } from "../../../foundation/base/latin1.ts";
import { NEVER_MS } from "../../store/keyspace.ts";
import { ValueBytes } from "../../store/value-bytes.ts";
import type { SessionOp } from "../log-op.ts";
import type { ShardState } from "../shard-state.ts";
import { NO_TTL } from "../time-to-live.ts";
import { SET, type SetOp, WITH_TTL } from "./set.ts";

/** The largest length that a varint of two bytes holds. The store keeps longer values as strings. */
const VALUE_BYTES_MAX = 2 ** 14 - 1;
/** Varints of up to this many bytes are safe integers. */
const TTL_BYTES_MAX = 7;
/** Hashing reads this far beyond a key. */
const OVERREAD_BYTES = 4;
/** The number of lookups that are prefetched together, so that their cache misses overlap. */
const PREFETCHED_MAX = 32;

export class EncodedSet implements SessionOp {
  readonly session: number;
  readonly sequence: number;
  readonly lowWater: number;
  /** The log entry. */
  readonly data: Uint8Array;
  keyStart = 0;
  keyBytes = 0;
  valueStart = 0;
  valueBytes = 0;
  ttlMs = NO_TTL;
  /** The offset behind the command. */
  end = 0;
  /** The hash of the key, which {@link EncodedSets} sets. */
  hash = 0;

  private constructor(session: number, sequence: number, lowWater: number, data: Uint8Array) {
    this.session = session;
    this.sequence = sequence;
    this.lowWater = lowWater;
    this.data = data;
  }

  /** Reads the operation at offset `at`. Returns null unless it is a valid, unconditional SET with a short key and value. */
  static read(
    session: number,
    sequence: number,
    lowWater: number,
    data: Uint8Array,
    at: number,
  ): EncodedSet | null {
    if (data[at] !== SET || at + 3 > data.length) return null;
    const flags = data[at + 1] as number;
    const keyBytes = data[at + 2] as number;
    let next = at + 3 + keyBytes;
    if ((flags & ~WITH_TTL) !== 0 || keyBytes >= 0x80 || next + OVERREAD_BYTES > data.length) return null;
    let valueBytes = data[next++] as number;
    if (valueBytes >= 0x80) valueBytes = (valueBytes & 0x7f) | ((data[next++] as number) << 7);
    if (valueBytes > VALUE_BYTES_MAX || next + valueBytes > data.length) return null;
    const set = new EncodedSet(session, sequence, lowWater, data);
    set.keyStart = at + 3;
    set.keyBytes = keyBytes;
    set.valueStart = next;
    set.valueBytes = valueBytes;
    set.end = next + valueBytes;
    return flags === 0 || set.#readTtl() ? set : null;
  }

  /** Decodes the operation, anew with each call. */
  get command(): SetOp {
    return {
      type: "set",
      key: readLatin1(this.data, this.keyStart, this.keyBytes),
      value: readLatin1(this.data, this.valueStart, this.valueBytes),
      ttlMs: this.ttlMs,
      condition: "always",
      expectedVersion: 0,
      returnOld: false,
    };
  }

  #readTtl(): boolean {
    const end = Math.min(this.data.length, this.end + TTL_BYTES_MAX);
    let ttlMs = 0;
    for (let scale = 1; this.end < end; scale *= 128) {
      const byte = this.data[this.end++] as number;
      ttlMs += (byte & 0x7f) * scale;
      if (byte >= 0x80) continue;
      this.ttlMs = ttlMs;
      return true;
    }
    return false;
  }
}

const hashes = new Int32Array(PREFETCHED_MAX);
const NO_COMMANDS: readonly SessionOp[] = [];

/** Applies the encoded SETs of one log entry after the other. */
export class EncodedSets {
  readonly #shard: ShardState;
  /** The commands of the current entry. */
  #commands = NO_COMMANDS;
  /** A view of the entry's bytes, or null before its first SET. */
  #view: DataView | null = null;
  /** SETs before this position have their hash. */
  #hashedTo = 0;

  constructor(shard: ShardState) {
    this.#shard = shard;
  }

  begin(commands: readonly SessionOp[]): void {
    this.#commands = commands;
    this.#view = null;
    this.#hashedTo = 0;
  }

  end(): void {
    this.begin(NO_COMMANDS);
  }

  /** Whether {@link apply} may be tried for `sent`, the command at `position`. */
  takes(sent: SessionOp, position: number): sent is EncodedSet {
    if (!(sent instanceof EncodedSet) || !this.#shard.allowsEncodedSets) return false;
    this.#view ??= new DataView(sent.data.buffer, sent.data.byteOffset, sent.data.length);
    if (position >= this.#hashedTo) this.#prefetch(position, this.#view);
    return true;
  }

  /** Stores the value and returns its version. Returns 0, and changes nothing, if the SET has to be decoded. */
  apply(set: EncodedSet): number {
    const shard = this.#shard;
    const view = this.#view as DataView;
    const record = shard.keyspace.byBytes;
    const version = shard.revision + 1;
    const expiresAtMs = set.ttlMs === NO_TTL ? NEVER_MS : shard.machineTimeMs + set.ttlMs;
    const exists = record.select(set.hash, view, set.keyStart, set.keyBytes);
    if (exists && record.expiresAtMs <= shard.machineTimeMs) return 0;
    if (exists && record.overwrite(view, set.valueStart, set.valueBytes, version)) {
      this.#recordPut(set);
      shard.touch(record);
      record.setExpiry(expiresAtMs, shard.momentAt(expiresAtMs));
    } else if (!this.#store(set, exists, version, expiresAtMs)) return 0;
    shard.observers.appliedEncodedSet(set, view, version, set.ttlMs === NO_TTL ? null : expiresAtMs, !exists);
    return version;
  }

  /** Stores a new key, or a value that does not fit into its key's record. Returns false if the SET has to be decoded. */
  #store(set: EncodedSet, exists: boolean, version: number, expiresAtMs: number): boolean {
    const shard = this.#shard;
    const { keyspace } = shard;
    const key = readLatin1(set.data, set.keyStart, set.keyBytes);
    let entry = exists ? keyspace.get(key) : undefined;
    if (
      entry?.isString === false ||
      (entry === undefined && shard.full) ||
      shard.fence?.admits(key) === false
    )
      return false;
    this.#recordPut(set);
    const value = new ValueBytes(set.data, set.valueStart, set.valueBytes);
    if (entry === undefined) entry = keyspace.insert(key, value, version, version, shard.heatOfNewKey(key));
    else {
      shard.touch(entry);
      keyspace.replace(key, entry, value, version);
    }
    keyspace.setExpiry(key, entry, expiresAtMs, shard.momentAt(expiresAtMs));
    return true;
  }

  #recordPut({ keyStart, keyBytes, valueStart, valueBytes }: EncodedSet): void {
    this.#shard.history.recordPut(this.#view as DataView, keyStart, keyBytes, valueStart, valueBytes);
  }

  #prefetch(first: number, view: DataView): void {
    const keyspace = this.#shard.keyspace.byBytes;
    this.#hashedTo = Math.min(this.#commands.length, first + PREFETCHED_MAX);
    let count = 0;
    for (let at = first; at < this.#hashedTo; at++) {
      const set = this.#commands[at];
      if (!(set instanceof EncodedSet)) continue;
      set.hash = keyspace.hashOf(view, set.keyStart, set.keyBytes);
      hashes[count++] = set.hash;
    }
    if (count > 1) keyspace.prefetch(hashes, count);
  }
}
