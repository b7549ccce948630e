/**
 * The key of a SET, an increment or an expiry while the operation runs. The operation decides what happens to the key, alone, in a transaction
 * and in a script. This class only decides how the key is reached: by the bytes of the log entry, without any string, or by its name if the
 * operation has strings or an observer of the shard needs them.
 */

import { copyBytes } from "../../foundation/base/argument-bytes.ts";
import { pooledCopyOf } from "../../foundation/base/buffers/buffer-pool.ts";
import { parseInt64 } from "../../foundation/base/integer-text.ts";
import { COPIED_BYTES_MAX } from "../../foundation/base/limits.ts";
import { INTEGER_BYTES_MAX, writeInteger } from "../store/integer-bytes.ts";
import { type ByteKeyspace, type Entry, NEVER_MS } from "../store/keyspace.ts";
import { OUTSIDE_HEAP_BYTES_MIN } from "../store/memory-cost.ts";
import { ValueBytes } from "../store/value-bytes.ts";
import type { StringValue } from "../store/value-table.ts";
import { EncodedWrite } from "./ops/encoded-write.ts";
import type { ShardState } from "./shard-state.ts";
import { store, storeCarried } from "./store-value.ts";

/** The key of a counter and its new digits, as the history records them. */
const counter = new DataView(new ArrayBuffer(0x80 + INTEGER_BYTES_MAX));

export class OpenKey {
  readonly exists: boolean;
  readonly #shard: ShardState;
  /** The write whose record is selected in `keyspace.byBytes`, or null if the key is reached by its name. */
  #encoded: EncodedWrite | null = null;
  /** The expiry that the selected record had when the key was opened. */
  #formerExpiryMs = NEVER_MS;
  #name = "";
  #entry: Entry | undefined;

  /** Looks up the key of `op`, as `ShardState.live` does. */
  constructor(shard: ShardState, op: { readonly key: string }) {
    this.#shard = shard;
    if (op instanceof EncodedWrite && mayUseBytes(shard, op)) {
      const record = shard.keyspace.byBytes;
      this.exists = selectRecord(record, op);
      if (this.exists) this.#formerExpiryMs = record.expiresAtMs;
      // A hash may have ended with its last field, and a lease knows its keys by their names.
      if (
        !this.exists ||
        (Math.min(this.#formerExpiryMs, shard.keyspace.fieldExpiries.nextMs) > shard.machineTimeMs &&
          !shard.locks.leases.mayHave(record))
      ) {
        if (this.exists) shard.touch(record);
        this.#encoded = op;
        return;
      }
    }
    this.#name = op.key;
    this.#entry = shard.live(this.#name);
    this.exists = this.#entry !== undefined;
  }

  /** Returns the entry of the key, or undefined if it is absent. The key is reached by its name from then on. */
  resolve(): Entry | undefined {
    if (this.#encoded !== null) {
      this.#name = this.#encoded.key;
      this.#entry = this.exists ? this.#shard.keyspace.get(this.#name) : undefined;
      this.#encoded = null;
    }
    return this.#entry;
  }

  /** Returns the value of the existing key if it is a 64-bit integer, and otherwise null. */
  readInteger(): number | bigint | null {
    const short = this.#encoded === null ? null : this.#shard.keyspace.byBytes.readInteger();
    if (short !== null) return short;
    const { value } = this.resolve() as Entry;
    // A paged string is longer than any number.
    return typeof value === "string" ? parseInt64(value) : null;
  }

  /** Stores `value` as a string. The expiry stays. */
  writeInteger(value: number | bigint, event: string): void {
    const shard = this.#shard;
    if (this.#encoded !== null && this.exists && typeof value === "number") {
      const { view, keyStart, keyBytes } = this.#encoded;
      const digits = writeInteger(counter, keyBytes, value);
      if (shard.keyspace.byBytes.overwrite(counter, keyBytes, digits, shard.revision + 1)) {
        copyBytes(view as DataView, keyStart, counter, 0, keyBytes);
        shard.history.recordPut(counter, 0, keyBytes, keyBytes, digits, event);
        return;
      }
    }
    const entry = this.resolve();
    store(shard, this.#name, entry, value.toString(), event);
  }

  /** Stores the value of `op`, which opened the key, and returns its version. An `expiresAtMs` of null keeps the expiry. */
  writeString(op: { readonly value: StringValue }, expiresAtMs: number | null, momentMs?: number): number {
    const shard = this.#shard;
    const encoded = this.#encoded;
    const version = encoded === null || expiresAtMs === null ? null : this.#copyString(encoded, expiresAtMs);
    if (version !== null) return version;
    const entry = this.resolve();
    this.#entry = storeCarried(shard, this.#name, entry, op.value);
    if (expiresAtMs !== null && (this.exists || expiresAtMs !== NEVER_MS))
      this.setExpiry(expiresAtMs, momentMs);
    return this.#entry.version;
  }

  /** Sets the expiry of the existing key in machine time, or removes it with `NEVER_MS`. */
  setExpiry(expiresAtMs: number, momentMs = this.#shard.momentAt(expiresAtMs)): void {
    const shard = this.#shard;
    if (this.#encoded !== null && shard.keyspace.byBytes.setExpiry(expiresAtMs, momentMs)) return;
    const entry = this.resolve() as Entry;
    shard.setExpiry(this.#name, entry, expiresAtMs, momentMs);
    if (expiresAtMs !== NEVER_MS) shard.note(this.#name, "expire");
  }

  /** Copies the value from the log entry to the store, and returns its version. Returns null, and changes nothing, if the key holds a collection. */
  #copyString(set: EncodedWrite, expiresAtMs: number): number | null {
    const shard = this.#shard;
    const { keyspace } = shard;
    const view = set.view as DataView;
    const version = shard.revision + 1;
    let shared: Uint8Array | null = null;
    if (this.exists && keyspace.byBytes.overwrite(view, set.valueStart, set.valueBytes, version)) {
      if (expiresAtMs !== NEVER_MS || this.#formerExpiryMs !== NEVER_MS)
        keyspace.byBytes.setExpiry(expiresAtMs, shard.momentAt(expiresAtMs));
    } else {
      let entry = this.resolve();
      if (entry?.isString === false) return null;
      const name = this.#name;
      shared = sharedCopyOf(set);
      const value =
        shared === null
          ? new ValueBytes(set.data, set.valueStart, set.valueBytes)
          : new ValueBytes(shared, set.valueStart - set.keyStart, set.valueBytes, true);
      if (entry === undefined) {
        shard.absences.end(name);
        entry = keyspace.insert(name, value, version, version, shard.heatOfNewKey(name));
      } else keyspace.replace(name, entry, value, version);
      keyspace.setExpiry(name, entry, expiresAtMs, shard.momentAt(expiresAtMs));
    }
    if (shared === null) shard.history.recordSet(set, view);
    else shard.history.recordShared(shared, set.keyBytes, set.valueBytes);
    shard.observers.appliedEncodedSet(
      set,
      view,
      version,
      expiresAtMs === NEVER_MS ? null : expiresAtMs,
      !this.exists,
    );
    return version;
  }
}

/**
 * Copies the key and the value of `set` into a pooled buffer, if the store keeps such a value in a buffer of its own. The history shares that
 * buffer, so it takes no memory for a value that is still stored.
 */
function sharedCopyOf({ data, keyStart, valueStart, valueBytes }: EncodedWrite): Uint8Array | null {
  const hasOwnBuffer = valueBytes > COPIED_BYTES_MAX && valueBytes < OUTSIDE_HEAP_BYTES_MIN;
  return hasOwnBuffer ? pooledCopyOf(data.subarray(keyStart, valueStart + valueBytes)) : null;
}

/** Whether neither an observer nor a load guard needs the name of the key that `write` changes. */
export function mayUseBytes({ observers, keyspace }: ShardState, write: EncodedWrite): boolean {
  if (write.view === null || !observers.acceptsEncodedSets || keyspace.computed.guardCount !== 0)
    return false;
  return write.type === "set" || observers.isIdle;
}

/** Selects the record of the key of `write`, and returns whether it exists. */
export function selectRecord(
  record: ByteKeyspace,
  { hash, view, keyStart, keyBytes }: EncodedWrite,
): boolean {
  return record.select(hash, view as DataView, keyStart, keyBytes);
}
