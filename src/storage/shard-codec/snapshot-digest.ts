/**
 * The digest by which replicas compare their states. It reads the stored bytes of a snapshot in small steps, while the shard changes.
 *
 * The digest ignores what a replica decides alone: whether a key arrives in a block or by itself, whether a string is flat or paged,
 * where slices end, and the order of the records that are no keys. Members of different releases compare their digests, so the
 * result for a given state may change only with a new cluster version. @see docs/decisions/0080-replica-checks.md
 */
import { ByteWriter } from "../../foundation/encoding/byte-writer.ts";
import { crc32 } from "../../foundation/encoding/crc32.ts";
import type { SnapshotEntry, SnapshotRecord } from "../shard/snapshot/snapshot-record.ts";
import type { ShardSnapshotSource } from "../shard/snapshot/snapshot-source.ts";
import { NO_MOMENT } from "../store/clock-marks.ts";
import { SortedSet } from "../store/collections/sorted-set.ts";
import { KeyBlockReader } from "../store/engine/key-block.ts";
import { type FrozenEntry, NEVER_MS } from "../store/keyspace.ts";
import { type Collection, collectionKindOf, isString, plainBytesOf } from "../store/value-table.ts";
import type { Work } from "../store/work.ts";
import { encodeRecord } from "./snapshot-codec.ts";

/** The size of the parts in which a large value is read. The digest of a collection depends on it. */
const PART_BYTES = 64 * 1024;
const STEP_BYTES = 32 * 1024;

type KeyFields = Pick<FrozenEntry, "createdRevision" | "version" | "expiresAtMs" | "momentMs">;

export class SnapshotDigest {
  /** The number of bytes that have been hashed. */
  hashedBytes = 0;
  /** The bytes that wait to be hashed. */
  readonly #writer = new ByteWriter(1_024);
  /** The running checksum of all keys, in order of creation. */
  #ofKeys = 0;
  /** The sum of the checksums of all other records. */
  #ofOthers = 0;

  /** Reads `source` to its end, and returns 16 hexadecimal digits. Each collection must be one record. Damaged memory may make it throw. */
  *read(source: ShardSnapshotSource, stepBytes = STEP_BYTES): Work<string> {
    for (let chunk = source.next(stepBytes); chunk !== null; chunk = source.next(stepBytes)) {
      for (const record of chunk.records) {
        if (record.type === "block") this.#addBlock(record.bytes);
        else if (record.type === "entry") yield* this.#addEntry(record);
        else this.#addOther(record);
      }
      yield this.#flush();
    }
    return [this.#ofKeys, this.#ofOthers].map((sum) => sum.toString(16).padStart(8, "0")).join("");
  }

  #addBlock(bytes: Uint8Array): void {
    for (const reader = new KeyBlockReader(bytes); reader.next();) {
      const { keyAt, keyBytes, valueBytes } = reader;
      this.#beginKey(reader, keyBytes, reader.isCollection);
      this.#writer.rawSpan(reader.view, keyAt, keyBytes + valueBytes);
    }
  }

  /** Writes the same bytes as {@link #addBlock} would for this key. */
  *#addEntry({
    key,
    value,
    createdRevision,
    version,
    expiresAtMs,
    momentMs = NO_MOMENT,
  }: SnapshotEntry): Work<void> {
    const fields = { createdRevision, version, expiresAtMs: expiresAtMs ?? NEVER_MS, momentMs };
    this.#beginKey(fields, key.length, !isString(value));
    this.#writer.rawLatin1(key);
    if (!isString(value)) return yield* this.#addCollection(value);
    for (let start = 0; start < value.length; start += PART_BYTES) {
      if (start > 0) yield this.#flush();
      this.#writer.rawLatin1(value.slice(start, start + PART_BYTES));
    }
  }

  *#addCollection(value: Collection): Work<void> {
    const kind = collectionKindOf(value);
    this.#writer.u8(kind.tags[0]);
    if (plainBytesOf(value) <= PART_BYTES) kind.write(this.#writer, value);
    else
      for (const part of kind.split(value, PART_BYTES, true)) {
        kind.write(this.#writer, part);
        yield this.#flush();
      }
    // Replicas need not have equal indexes, so each one verifies its own.
    if (value instanceof SortedSet && !(yield* value.hasIntactOrder()))
      throw new Error("the index of a sorted set does not match its members");
  }

  #beginKey(fields: KeyFields, keyBytes: number, isCollection: boolean): void {
    const writer = this.#writer;
    writer.varint(keyBytes);
    writer.bool(isCollection);
    writer.f64(fields.createdRevision);
    writer.f64(fields.version);
    writer.f64(fields.expiresAtMs);
    writer.f64(fields.momentMs);
  }

  #addOther(record: SnapshotRecord): void {
    this.#flush();
    encodeRecord(this.#writer, record);
    this.#ofOthers = (this.#ofOthers + this.#takeChecksum(0)) >>> 0;
  }

  #flush(): undefined {
    if (this.#writer.length > 0) this.#ofKeys = this.#takeChecksum(this.#ofKeys);
  }

  #takeChecksum(before: number): number {
    const checksum = crc32(this.#writer.view(), 0, before);
    this.hashedBytes += this.#writer.length;
    this.#writer.reset();
    return checksum;
  }
}
