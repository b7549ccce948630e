/**
 * The log of a session. An entry is the length of a name (32 bits), the length of a chunk or -1 for its removal (32 bits),
 * the name and the chunk, each padded to 8 bytes. A thread keeps only where the chunks lie, and copies them from the store.
 */
import { Buffer } from "node:buffer";
import { assert } from "../../../foundation/base/assert.ts";
import { padded } from "../engine/layout.ts";
import type { Memory } from "../engine/memory.ts";
import { ValueType } from "../engine/record.ts";
import { readBinary, readValue, type Source } from "../engine/value-bytes.ts";
import type { LogFormat } from "./logged-value.ts";

const ENTRY_HEADER_BYTES = 8;
const REMOVED = -1;
const CHUNK_HEAP_BYTES = 120;

/** The location of a chunk within the value of its session. */
export interface Chunk {
  /** The chunk's name, with one byte in each code unit. */
  readonly name: string;
  readonly offset: number;
  readonly length: number;
}

export interface Chunks {
  /** The chunks, in the order in which their names were added. */
  readonly byName: Map<string, Chunk>;
  liveBytes: number;
}

/** New contents by name; null removes a chunk. */
export type ChunkChange = ReadonlyMap<string, Source | null>;

const header = Buffer.alloc(ENTRY_HEADER_BYTES);

export function entryBytes(name: string, length: number): number {
  return ENTRY_HEADER_BYTES + padded(name.length) + padded(Math.max(length, 0));
}

export const SESSION_FORMAT: LogFormat<Chunks, Chunk[], ChunkChange> = {
  type: ValueType.SESSION,
  create: () => ({ byName: new Map(), liveBytes: 0 }),
  read: readEntries,
  apply(chunks, entries) {
    for (const chunk of entries) {
      const old = chunks.byName.get(chunk.name);
      if (old !== undefined) chunks.liveBytes -= entryBytes(old.name, old.length);
      if (chunk.length === REMOVED) chunks.byName.delete(chunk.name);
      else {
        chunks.byName.set(chunk.name, chunk);
        chunks.liveBytes += entryBytes(chunk.name, chunk.length);
      }
    }
  },
  encode: (change) => encodeEntries(change, () => assert(false, "a change has no stored chunks")),
  rewrite(chunks, change, memory, record) {
    const merged = new Map<string, Chunk | Source | null>([...chunks.byName, ...change]);
    for (const [name, contents] of change) if (contents === null) merged.delete(name);
    return encodeEntries(merged, ({ offset, length }, log, at) =>
      readValue(memory, record, offset, length, log, at),
    );
  },
  liveBytes: (chunks) => chunks.liveBytes,
  heapBytes: (chunks) => CHUNK_HEAP_BYTES * chunks.byName.size,
};

function readEntries(memory: Memory, record: number, from: number, end: number): Chunk[] {
  const entries: Chunk[] = [];
  for (let at = from; at < end;) {
    readValue(memory, record, at, ENTRY_HEADER_BYTES, header, 0);
    const nameLength = header.readUInt32LE(0);
    const length = header.readInt32LE(4);
    assert(length >= REMOVED && at + nameLength + length <= end, "a chunk lies within its session");
    const name = readBinary(memory, record, at + ENTRY_HEADER_BYTES, nameLength);
    entries.push({ name, offset: at + entryBytes(name, 0), length });
    at += entryBytes(name, length);
  }
  return entries;
}

function encodeEntries(
  entries: ReadonlyMap<string, Chunk | Source | null>,
  copyStored: (chunk: Chunk, log: Buffer, at: number) => void,
): Buffer {
  let bytes = 0;
  for (const [name, contents] of entries) bytes += entryBytes(name, contents?.length ?? 0);
  const log = Buffer.alloc(bytes);
  let at = 0;
  for (const [name, contents] of entries) {
    log.writeUInt32LE(name.length, at);
    log.writeInt32LE(contents?.length ?? REMOVED, at + 4);
    log.write(name, at + ENTRY_HEADER_BYTES, "latin1");
    const start = at + entryBytes(name, 0);
    if (typeof contents === "string") log.write(contents, start, "latin1");
    else if (ArrayBuffer.isView(contents)) log.set(contents, start);
    else if (contents !== null) copyStored(contents, log, start);
    at += entryBytes(name, contents?.length ?? 0);
  }
  return log;
}
