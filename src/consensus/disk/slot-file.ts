/**
 * A small file of numbered cells for what must be durable at once and is written again and again. It is changed in place, so a sync of it
 * costs one page, no space and no journal, however much else waits for the disk.
 *
 * Each cell has two slots, written in turn: when the power goes while one is written, the other is whole.
 *
 *   slot:  u32 CRC-32 of what follows | u8 bytes of what follows | varint turn | content | zeros
 */

import { type FileHandle, open, readFile } from "node:fs/promises";
import { dirname } from "node:path";
import { errorCode } from "../../foundation/base/system-error.ts";
import { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import { ByteWriter } from "../../foundation/encoding/byte-writer.ts";
import { crc32 } from "../../foundation/encoding/crc32.ts";
import { WireError } from "../../foundation/encoding/wire-error.ts";
import { syncFolder } from "./checkpoint-files.ts";

/** A slot never lies across two sectors of a disk. */
const SLOT_BYTES = 128;
const SLOTS = 2;
const HEADER_BYTES = 5;
export const CELL_CONTENT_BYTES_MAX = 112;

export class SlotFile {
  readonly #path: string;
  readonly #turns = new Map<number, number>();
  #file: Promise<FileHandle> | null = null;

  constructor(path: string) {
    this.#path = path;
  }

  /** What each cell holds; nothing when there is no file. Before the first write. */
  async read(): Promise<ReadonlyMap<number, Uint8Array>> {
    const found = new Map<number, Uint8Array>();
    const bytes = await readFile(this.#path).catch(ignoreMissing);
    for (let at = 0; at < (bytes?.length ?? 0); at += SLOT_BYTES) {
      const cell = Math.floor(at / SLOT_BYTES / SLOTS);
      const slot = bytes === undefined ? null : decode(bytes.subarray(at, at + SLOT_BYTES));
      if (slot === null || slot.turn <= (this.#turns.get(cell) ?? 0)) continue;
      this.#turns.set(cell, slot.turn);
      found.set(cell, slot.content);
    }
    return found;
  }

  /** Durable when it resolves, unless `sync` is false. Not two at a time for one cell. */
  async write(cells: ReadonlyMap<number, Uint8Array>, sync = true): Promise<void> {
    this.#file ??= this.#open().catch((error: unknown) => {
      this.#file = null;
      throw error;
    });
    const file = await this.#file;
    for (const [cell, content] of cells) {
      const turn = (this.#turns.get(cell) ?? 0) + 1;
      this.#turns.set(cell, turn);
      const at = (cell * SLOTS + (turn % SLOTS)) * SLOT_BYTES;
      await file.write(encode(turn, content), 0, SLOT_BYTES, at);
    }
    if (sync) await file.datasync();
  }

  /** Idempotent. */
  async close(): Promise<void> {
    const file = this.#file;
    this.#file = null;
    await (await file)?.close();
  }

  async #open(): Promise<FileHandle> {
    const file = (await open(this.#path, "r+").catch(ignoreMissing)) ?? (await open(this.#path, "w+"));
    try {
      // Also when it was there: whoever made it may not have come so far.
      await syncFolder(dirname(this.#path));
      return file;
    } catch (error) {
      await file.close();
      throw error;
    }
  }
}

function encode(turn: number, content: Uint8Array): Uint8Array {
  const writer = new ByteWriter(SLOT_BYTES);
  writer.varint(turn);
  writer.raw(content);
  if (writer.length > SLOT_BYTES - HEADER_BYTES)
    throw new RangeError(`${content.length} bytes do not fit into a slot`);
  const slot = new Uint8Array(SLOT_BYTES);
  slot[HEADER_BYTES - 1] = writer.length;
  slot.set(writer.view(), HEADER_BYTES);
  new DataView(slot.buffer).setUint32(0, crc32(slot.subarray(4, HEADER_BYTES + writer.length)));
  return slot;
}

/** null: nothing was ever written there, or not to its end. */
function decode(slot: Uint8Array): { readonly turn: number; readonly content: Uint8Array } | null {
  try {
    const header = new ByteReader(slot);
    const sum = header.u32();
    const length = header.u8();
    const body = header.raw(length);
    if (length === 0 || crc32(slot.subarray(4, HEADER_BYTES + length)) !== sum) return null;
    const reader = new ByteReader(body);
    return { turn: reader.varint(), content: reader.raw(reader.remaining) };
  } catch (error) {
    if (error instanceof WireError) return null;
    throw error;
  }
}

function ignoreMissing(error: unknown): undefined {
  if (errorCode(error) === "ENOENT") return undefined;
  throw error;
}
