/** Records of eventual keyspaces as bytes: one after the other, where most say that they are of the same collection and writer as the one before. */
import type { BootNonce } from "../../foundation/base/ids.ts";
import { KEY_BYTES_MAX, VALUE_BYTES_MAX } from "../../foundation/base/limits.ts";
import type { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import type { ByteWriter } from "../../foundation/encoding/byte-writer.ts";
import type { LwwRecord } from "../crdt/lww-map.ts";
import type { KeyedRecord } from "./replica.ts";

/** The name of a group and of a part of it, and its writer. */
export const RECORD_KEY_BYTES_MAX = 2 * KEY_BYTES_MAX + 18;
/** A name and its kind. */
export const ID_BYTES_MAX = KEY_BYTES_MAX + 1;

const HIGH_MS = 2 ** 32;
const HAS_VALUE = 1;
const EXPIRES = 2;
const SAME_WRITER = 4;
const SAME_COLLECTION = 8;
const KNOWN_FLAGS = HAS_VALUE | EXPIRES | SAME_WRITER | SAME_COLLECTION;

/** Writes the records of one message. */
export class RecordWriter {
  readonly #bytes: ByteWriter;
  #writer: BootNonce | null = null;
  #id: string | null = null;

  constructor(bytes: ByteWriter) {
    this.#bytes = bytes;
  }

  write(id: string, key: string, { value, stamp, expiresMs }: LwwRecord): void {
    const bytes = this.#bytes;
    const isSameWriter = stamp.writer === this.#writer;
    const isSameCollection = id === this.#id;
    bytes.u8(
      (value === null ? 0 : HAS_VALUE) |
        (expiresMs === 0 ? 0 : EXPIRES) |
        (isSameWriter ? SAME_WRITER : 0) |
        (isSameCollection ? SAME_COLLECTION : 0),
    );
    if (!isSameCollection) bytes.latin1(id);
    bytes.latin1(key);
    bytes.u16(Math.floor(stamp.ms / HIGH_MS));
    bytes.u32(stamp.ms % HIGH_MS);
    bytes.u16(stamp.count);
    if (!isSameWriter) bytes.hex64(stamp.writer);
    if (expiresMs !== 0) bytes.varint(expiresMs);
    if (value !== null) bytes.latin1(value);
    this.#writer = stamp.writer;
    this.#id = id;
  }
}

/** Reads the records of one message. Throws `WireError`. */
export class RecordReader {
  readonly #bytes: ByteReader;
  #writer: BootNonce | null = null;
  #id: string | null = null;

  constructor(bytes: ByteReader) {
    this.#bytes = bytes;
  }

  read(): KeyedRecord {
    const bytes = this.#bytes;
    const flags = bytes.u8();
    if ((flags & ~KNOWN_FLAGS) !== 0) bytes.fail("unknown record flags");
    const id = (flags & SAME_COLLECTION) === 0 ? bytes.latin1(ID_BYTES_MAX) : this.#id;
    const key = bytes.latin1(RECORD_KEY_BYTES_MAX);
    const ms = bytes.u16() * HIGH_MS + bytes.u32();
    const count = bytes.u16();
    const writer = (flags & SAME_WRITER) === 0 ? bytes.bootNonce() : this.#writer;
    if (id === null || writer === null) return bytes.fail("the first record refers to one before it");
    const expiresMs = (flags & EXPIRES) === 0 ? 0 : bytes.varint();
    const value = (flags & HAS_VALUE) === 0 ? null : bytes.latin1(VALUE_BYTES_MAX);
    this.#writer = writer;
    this.#id = id;
    return { id, key, record: { value, stamp: { ms, count, writer }, expiresMs } };
  }
}
