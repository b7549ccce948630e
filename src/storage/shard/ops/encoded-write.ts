/**
 * An unconditional SET of a value below 16 KiB, an increment or an expiry, applied from the bytes of its log entry to the bytes of its key's
 * record. It has the same effect as its decoded operation, and becomes that operation if the key has another type, has expired or is refused,
 * or if an observer of the shard needs strings.
 * @see docs/decisions/0001-request-lanes.md
 */

import { copyBytes } from "../../../foundation/base/argument-bytes.ts";
import { readLatin1 } from "../../../foundation/base/latin1.ts";
import { INTEGER_BYTES_MAX, writeInteger } from "../../store/integer-bytes.ts";
import { type ByteKeyspace, NEVER_MS } from "../../store/keyspace.ts";
import { ValueBytes } from "../../store/value-bytes.ts";
import type { SessionOp } from "../log-op.ts";
import type { ShardState } from "../shard-state.ts";
import { NO_TTL } from "../time-to-live.ts";
import { EXPIRE, type ExpireOp } from "./expire.ts";
import { INCREMENT, type IncrementOp } from "./increment.ts";
import { SET, type SetOp, WITH_TTL } from "./set.ts";

/** The largest length that a varint of two bytes holds. The store keeps longer values as strings. */
const VALUE_BYTES_MAX = 2 ** 14 - 1;
/** A varint of up to this many bytes, and its sum with a short counter, are safe integers. */
const AMOUNT_BYTES_MAX = 7;
/** Hashing reads this far beyond a key. */
const OVERREAD_BYTES = 4;
/** The number of lookups that are prefetched together, so that their cache misses overlap. */
const PREFETCHED_MAX = 32;

export class EncodedWrite implements SessionOp {
  readonly session: number;
  readonly sequence: number;
  readonly lowWater: number;
  /** The log entry. */
  readonly data: Uint8Array;
  readonly tag: number;
  keyStart = 0;
  keyBytes = 0;
  /** The value of a SET. */
  valueStart = 0;
  valueBytes = 0;
  /** The step of an increment, and otherwise the TTL in milliseconds. */
  amount = NO_TTL;
  /** The offset behind the command. */
  end = 0;
  /** The hash of the key, which {@link EncodedWrites} sets. */
  hash = 0;

  private constructor(session: number, sequence: number, lowWater: number, data: Uint8Array, tag: number) {
    this.tag = tag;
    this.session = session;
    this.sequence = sequence;
    this.lowWater = lowWater;
    this.data = data;
  }

  /** Reads the operation at offset `at`. Returns null unless it is valid, has one of the three forms, and has a short key. */
  static read(
    session: number,
    sequence: number,
    lowWater: number,
    data: Uint8Array,
    at: number,
  ): EncodedWrite | null {
    const tag = data[at];
    if (tag !== SET && tag !== INCREMENT && tag !== EXPIRE) return null;
    const write = new EncodedWrite(session, sequence, lowWater, data, tag);
    return write.#readFields(at + 1) ? write : null;
  }

  /** Decodes the operation, anew with each call. */
  get command(): SetOp | IncrementOp | ExpireOp {
    const key = readLatin1(this.data, this.keyStart, this.keyBytes);
    if (this.tag === INCREMENT) return { type: "increment", key, by: this.amount };
    if (this.tag === EXPIRE) return { type: "expire", key, ttlMs: this.amount, condition: "always" };
    const value = readLatin1(this.data, this.valueStart, this.valueBytes);
    return {
      type: "set",
      key,
      value,
      ttlMs: this.amount,
      condition: "always",
      expectedVersion: 0,
      returnOld: false,
    };
  }

  #readFields(start: number): boolean {
    const { data, tag } = this;
    if (start + 2 > data.length) return false;
    let at = start;
    // The flags of a SET and the condition of an expiry are 0 in their plain forms.
    const flags = tag === INCREMENT ? 0 : (data[at++] as number);
    this.keyBytes = data[at++] as number;
    this.keyStart = at;
    at += this.keyBytes;
    if (this.keyBytes >= 0x80 || at + OVERREAD_BYTES > data.length) return false;
    if (tag !== SET) {
      const sign = data[at] as number;
      this.end = at + 1;
      if (flags !== 0 || sign > (tag === INCREMENT ? 1 : 0) || !this.#readAmount()) return false;
      if (sign === 1) this.amount = 0 - this.amount;
      return this.amount !== 0;
    }
    let valueBytes = data[at++] as number;
    if (valueBytes >= 0x80) valueBytes = (valueBytes & 0x7f) | ((data[at++] as number) << 7);
    this.valueStart = at;
    this.valueBytes = valueBytes;
    this.end = at + valueBytes;
    if (valueBytes > VALUE_BYTES_MAX || this.end > data.length) return false;
    return flags === 0 || (flags === WITH_TTL && this.#readAmount());
  }

  #readAmount(): boolean {
    const end = Math.min(this.data.length, this.end + AMOUNT_BYTES_MAX);
    let amount = 0;
    for (let scale = 1; this.end < end; scale *= 128) {
      const byte = this.data[this.end++] as number;
      amount += (byte & 0x7f) * scale;
      if (byte >= 0x80) continue;
      this.amount = amount;
      return true;
    }
    return false;
  }
}

/** The key of a counter and its new digits, as the history records them. */
const counter = new DataView(new ArrayBuffer(0x80 + INTEGER_BYTES_MAX));
const hashes = new Int32Array(PREFETCHED_MAX);
const NO_COMMANDS: readonly SessionOp[] = [];

/** Applies the encoded writes of one log entry after the other. */
export class EncodedWrites {
  readonly #shard: ShardState;
  /** The commands of the current entry. */
  #commands = NO_COMMANDS;
  /** A view of the entry's bytes, or null before its first write. */
  #view: DataView | null = null;
  /** Writes before this position have their hash. */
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
  takes(sent: SessionOp, position: number): sent is EncodedWrite {
    if (!(sent instanceof EncodedWrite) || !this.#shard.allowsEncodedSets) return false;
    this.#view ??= new DataView(sent.data.buffer, sent.data.byteOffset, sent.data.length);
    if (position >= this.#hashedTo) this.#prefetch(position, this.#view);
    return true;
  }

  /** Returns the reply. Returns null, and changes nothing, if the operation has to be decoded. */
  apply(write: EncodedWrite): number | null {
    const { keyspace, machineTimeMs, observers, fence } = this.#shard;
    const record = keyspace.byBytes;
    const { tag } = write;
    if (tag !== SET && (!observers.isIdle || fence?.mayRefuseOwnKeys === true)) return null;
    const exists = record.select(write.hash, this.#view as DataView, write.keyStart, write.keyBytes);
    if (exists && record.expiresAtMs <= machineTimeMs) return null;
    if (tag === SET) return this.#set(write, record, exists);
    if (!exists) return null;
    return tag === INCREMENT ? this.#increment(write, record) : this.#expire(write, record);
  }

  #increment({ keyStart, keyBytes, amount }: EncodedWrite, record: ByteKeyspace): number | null {
    const shard = this.#shard;
    const old = record.readInteger();
    if (old === null) return null;
    const sumBytes = writeInteger(counter, keyBytes, old + amount);
    if (!record.overwrite(counter, keyBytes, sumBytes, shard.revision + 1)) return null;
    copyBytes(this.#view as DataView, keyStart, counter, 0, keyBytes);
    shard.history.recordPut(counter, 0, keyBytes, keyBytes, sumBytes, "incrby");
    shard.touch(record);
    return old + amount;
  }

  #expire({ amount }: EncodedWrite, record: ByteKeyspace): 1 | null {
    const shard = this.#shard;
    const expiresAtMs = shard.machineTimeMs + amount;
    // A hash may have ended with its last field.
    if (shard.keyspace.fieldExpiries.nextMs <= shard.machineTimeMs) return null;
    if (!record.setExpiry(expiresAtMs, shard.momentAt(expiresAtMs))) return null;
    shard.touch(record);
    return 1;
  }

  #set(set: EncodedWrite, record: ByteKeyspace, exists: boolean): number | null {
    const shard = this.#shard;
    const view = this.#view as DataView;
    const version = shard.revision + 1;
    const expiresAtMs = set.amount === NO_TTL ? NEVER_MS : shard.machineTimeMs + set.amount;
    if (exists && record.overwrite(view, set.valueStart, set.valueBytes, version)) {
      this.#recordPut(set);
      shard.touch(record);
      record.setExpiry(expiresAtMs, shard.momentAt(expiresAtMs));
    } else if (!this.#store(set, exists, version, expiresAtMs)) return null;
    shard.observers.appliedEncodedSet(
      set,
      view,
      version,
      set.amount === NO_TTL ? null : expiresAtMs,
      !exists,
    );
    return version;
  }

  /** Stores a new key, or a value that does not fit into its key's record. Returns false if the SET has to be decoded. */
  #store(set: EncodedWrite, exists: boolean, version: number, expiresAtMs: number): boolean {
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

  #recordPut({ keyStart, keyBytes, valueStart, valueBytes }: EncodedWrite): void {
    this.#shard.history.recordPut(this.#view as DataView, keyStart, keyBytes, valueStart, valueBytes);
  }

  #prefetch(first: number, view: DataView): void {
    const keyspace = this.#shard.keyspace.byBytes;
    this.#hashedTo = Math.min(this.#commands.length, first + PREFETCHED_MAX);
    let count = 0;
    for (let at = first; at < this.#hashedTo; at++) {
      const write = this.#commands[at];
      if (!(write instanceof EncodedWrite)) continue;
      write.hash = keyspace.hashOf(view, write.keyStart, write.keyBytes);
      hashes[count++] = write.hash;
    }
    if (count > 1) keyspace.prefetch(hashes, count);
  }
}
