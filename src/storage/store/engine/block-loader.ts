/**
 * Loads key blocks: validates each record, copies it into the key log, and indexes it with this process' hash seed. Strings never pass through
 * V8's heap. A collection is decoded once to validate it, and its bytes are copied too.
 */

import { copyBytes } from "../../../foundation/base/argument-bytes.ts";
import { DATABASES } from "../../../foundation/base/databases.ts";
import type { ValueReader } from "../../../foundation/base/field-codec.ts";
import { readLatin1 } from "../../../foundation/base/latin1.ts";
import { isExpiringHash } from "../collections/hash.ts";
import { mayBeComputed } from "../computed-index.ts";
import type { FieldExpiryIndex } from "../field-expiry-index.ts";
import { type KeyBlock, NEVER_MS } from "../keyspace.ts";
import { bytesOf, type Collection, collectionKindOf, isString, kindOfTag } from "../value-table.ts";
import type { ExpiryHeap } from "./expiry-heap.ts";
import type { HashIndex } from "./hash-index.ts";
import { KeyBlockReader } from "./key-block.ts";
import type { KeyHasher } from "./key-hasher.ts";
import type { KeyLog } from "./key-log.ts";
import { packedHeaderBytesFor, writePackedHeader } from "./packed-collection.ts";
import {
  HEADER_BYTES,
  INLINE,
  INLINE_BYTES_MAX,
  NOT_EXPIRING,
  recordBytesFor,
  setHeat,
  setPlace,
  setVersion,
} from "./record.ts";
import { databaseOfBytes, keyAt } from "./record-handles.ts";
import type { RecordValues } from "./record-values.ts";
import type { Segment, SegmentPool } from "./segment.ts";
import { valueOffsetOf } from "./value-log.ts";

/** Keys are indexed in batches, so that their cache misses overlap. One batch serves all keyspaces. */
const BATCH_KEYS = 64;
const hashes = new Int32Array(BATCH_KEYS);
const addresses = new Int32Array(BATCH_KEYS);

/** The structures of one keyspace. */
export interface EngineParts {
  readonly pool: SegmentPool;
  readonly log: KeyLog;
  readonly index: HashIndex;
  readonly hasher: KeyHasher;
  readonly expiries: ExpiryHeap;
  readonly values: RecordValues;
  readonly fieldExpiries: FieldExpiryIndex;
}

/** Loads one block. Its public fields are what the keyspace must add to its totals. */
export class BlockLoader {
  keyBytes = 0;
  valueBytes = 0;
  lastCreated: number;
  readonly databaseKeys = new Int32Array(DATABASES);
  /** Keys that may belong in the computed index. */
  readonly computedKeys: string[] = [];
  readonly #parts: EngineParts;
  readonly #heat: number;
  /** The number of records of the batch that are in the log and not yet in the index. */
  #unindexed = 0;

  constructor(parts: EngineParts, lastCreated: number, heat: number) {
    this.#parts = parts;
    this.lastCreated = lastCreated;
    this.#heat = heat;
  }

  load(block: KeyBlock, revisionMax: number): void {
    const reader = new KeyBlockReader(block.bytes);
    let keys = 0;
    for (; reader.next(); keys++) {
      const { createdRevision } = reader;
      if (createdRevision <= this.lastCreated || createdRevision > revisionMax)
        reader.fail(`the key created at revision ${createdRevision} is out of order`);
      this.lastCreated = createdRevision;
      if (reader.isCollection) this.#addCollection(reader);
      else this.#addString(reader);
      if (this.#unindexed === BATCH_KEYS) this.#indexBatch(reader, block.totalKeys);
    }
    this.#indexBatch(reader, block.totalKeys);
    if (keys !== block.keys) reader.fail(`${keys} keys instead of the declared ${block.keys}`);
  }

  #indexBatch(reader: KeyBlockReader, totalKeys: number): void {
    const { index } = this.#parts;
    index.prefetchSlots(hashes, this.#unindexed);
    for (let key = 0; key < this.#unindexed; key++)
      if (!index.addIfAbsent(hashes[key] as number, addresses[key] as number, totalKeys))
        reader.fail("duplicate key");
    this.#unindexed = 0;
  }

  #addString(reader: KeyBlockReader): void {
    const { keyAt, keyBytes, valueBytes } = reader;
    const inlineBytes = valueBytes <= INLINE_BYTES_MAX ? valueBytes : 0;
    const recordBytes = recordBytesFor(keyBytes, inlineBytes);
    const segment = this.#addRecord(reader, recordBytes, keyBytes + inlineBytes);
    const at = segment.usedBytes - recordBytes;
    this.valueBytes += valueBytes;
    if (inlineBytes === valueBytes) {
      setPlace(segment.view, at, INLINE, false, inlineBytes);
      return;
    }
    const { pool, values } = this.#parts;
    const block = values.allocateOverflow(segment, at, valueBytes, false);
    copyBytes(reader.view, keyAt + keyBytes, pool.segmentOf(block).view, valueOffsetOf(block), valueBytes);
  }

  #addCollection(reader: KeyBlockReader): void {
    const { keyAt, keyBytes, valueBytes } = reader;
    const value = reader.readValue(readCollection);
    if (isExpiringHash(value))
      this.#parts.fieldExpiries.added(readLatin1(reader.bytes, keyAt, keyBytes), value);
    const accountedBytes = bytesOf(value);
    const headerBytes = packedHeaderBytesFor(accountedBytes);
    // The tag is the first byte both of the header and of the value in the block.
    const tagAt = keyAt + keyBytes;
    const packedBytes = headerBytes + valueBytes - 1;
    const isInline = packedBytes <= INLINE_BYTES_MAX;
    const recordBytes = recordBytesFor(keyBytes, isInline ? packedBytes : 0);
    const segment = this.#addRecord(reader, recordBytes, keyBytes);
    const at = segment.usedBytes - recordBytes;
    let target = segment;
    let start = at + HEADER_BYTES + keyBytes;
    if (isInline) {
      setPlace(segment.view, at, INLINE, true, packedBytes);
    } else {
      const block = this.#parts.values.allocateOverflow(segment, at, packedBytes, true);
      target = this.#parts.pool.segmentOf(block);
      start = valueOffsetOf(block);
    }
    writePackedHeader(target.bytes, start, reader.view.getUint8(tagAt), accountedBytes);
    copyBytes(reader.view, tagAt + 1, target.view, start + headerBytes, valueBytes - 1);
    this.valueBytes += accountedBytes;
  }

  /** Appends a record, and copies `copiedBytes` from the start of its key. It is the last one of the returned segment. */
  #addRecord(reader: KeyBlockReader, recordBytes: number, copiedBytes: number): Segment {
    const { log, hasher, expiries } = this.#parts;
    const { keyBytes, expiresAtMs } = reader;
    const database = databaseOfBytes(reader.bytes, reader.keyAt, keyBytes);
    const segment = log.append(keyBytes, recordBytes, reader.createdRevision, database);
    const { view } = segment;
    const at = segment.usedBytes - recordBytes;
    const start = at + HEADER_BYTES;
    setVersion(view, at, reader.version);
    setHeat(view, at, this.#heat);
    copyBytes(reader.view, reader.keyAt, segment.view, start, copiedBytes);
    hashes[this.#unindexed] = hasher.hash(view, start, keyBytes);
    addresses[this.#unindexed++] = segment.addressOf(at);
    if (expiresAtMs !== NEVER_MS)
      expiries.set(segment.addressOf(at), NOT_EXPIRING, expiresAtMs, reader.momentMs);
    this.keyBytes += keyBytes;
    this.databaseKeys[database] = (this.databaseKeys[database] as number) + 1;
    if (mayBeComputed(segment.bytes, start, keyBytes)) this.computedKeys.push(keyAt(segment, at));
    return segment;
  }
}

function readCollection(reader: ValueReader): Collection {
  const tag = reader.u8();
  const kind = kindOfTag(tag);
  const value = kind?.tags[0] === tag ? kind.read(reader) : "";
  if (isString(value)) return reader.fail(`tag ${tag} is not that of a collection`);
  if (collectionKindOf(value).isWhole?.(value) === false) reader.fail("members of a collection are missing");
  return value;
}
