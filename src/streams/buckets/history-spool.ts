/** Keeps the frames of a history for its two passes: the first ones in memory, the rest in a temporary file under a key that is never stored. */
import { randomBytes } from "node:crypto";
import type { FileHandle } from "node:fs/promises";
import { setImmediate as nextTurn } from "node:timers/promises";
import {
  expectTemporarySpace,
  FREE_SPACE_MIN,
  openUnlinkedFile,
  temporaryDirectory,
} from "../../network/net/temporary-files.ts";
import { decodeItem, type HistoryItem } from "../backup/history/history-item.ts";
import type { Spool } from "../backup/object-store.ts";
import { decryptObject, encryptObject } from "./encrypted-store.ts";

const MEMORY_BYTES_MAX = 32 * 1024 * 1024;
/** The free space is checked for this much at a time. */
const CHECKED_BYTES = 16 * 1024 * 1024;

export class HistorySpool implements Spool {
  readonly #memoryBytesMax: number;
  readonly #free: typeof FREE_SPACE_MIN | null;
  readonly #key = randomBytes(32);
  /** A frame, or its length in the file. */
  readonly #frames: (Uint8Array | number)[] = [];
  #bytes = 0;
  #checkedBytes = 0;
  #file: FileHandle | null = null;

  /** `free` is the room to leave on the disk. With null, the file may fill it. */
  constructor(free: typeof FREE_SPACE_MIN | null = FREE_SPACE_MIN, memoryBytesMax = MEMORY_BYTES_MAX) {
    this.#free = free;
    this.#memoryBytesMax = memoryBytesMax;
  }

  async add(frame: Uint8Array): Promise<void> {
    this.#bytes += frame.length;
    if (this.#bytes <= this.#memoryBytesMax) {
      this.#frames.push(new Uint8Array(frame));
      return;
    }
    const bytes = await encryptObject(frame, this.#key);
    try {
      if (this.#free !== null && this.#bytes > this.#checkedBytes) {
        await expectTemporarySpace(bytes.length + CHECKED_BYTES, this.#free);
        this.#checkedBytes = this.#bytes + CHECKED_BYTES;
      }
      this.#file ??= await openUnlinkedFile();
      await this.#file.writeFile(bytes);
    } catch (cause) {
      const message = `cannot buffer the backup in ${await temporaryDirectory()} (set TMPDIR to use another directory)`;
      throw new Error(`${message}: ${(cause as Error).message}`, { cause });
    }
    this.#frames.push(bytes.length);
  }

  /** Yields the decoded items, one per turn of the event loop. */
  async *read(): AsyncGenerator<HistoryItem> {
    for await (const frame of this.pieces()) yield decodeItem(frame);
  }

  async *pieces(): AsyncGenerator<Uint8Array> {
    let offset = 0;
    for (const frame of this.#frames) {
      if (typeof frame === "number") {
        const { buffer } = await (this.#file as FileHandle).read(Buffer.alloc(frame), 0, frame, offset);
        offset += frame;
        yield await decryptObject("the temporary file", buffer, [this.#key]);
      } else yield await nextTurn(frame);
    }
  }

  async close(): Promise<void> {
    await this.#file?.close();
  }
}
