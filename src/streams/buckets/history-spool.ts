/** Keeps the frames of a history for its two passes: the first ones in memory, and the rest in encrypted temporary files. */
import { setImmediate as nextTurn } from "node:timers/promises";
import { SpillFiles } from "../../network/net/spill-files.ts";
import { FREE_SPACE_MIN, temporaryDirectory } from "../../network/net/temporary-files.ts";
import { decodeItem, type HistoryItem } from "../backup/history/history-item.ts";
import type { Spool } from "../backup/object-store.ts";

const MEMORY_BYTES_MAX = 32 * 1024 * 1024;

export class HistorySpool implements Spool {
  readonly #memoryBytesMax: number;
  readonly #first: Uint8Array[] = [];
  readonly #files: SpillFiles;
  readonly #rest: ReturnType<SpillFiles["open"]>;
  #restCount = 0;
  #bytes = 0;
  #isClosed = false;

  /** `free` is the room to leave on the disk. With null, the spool may fill it, and so needs only one file. */
  constructor(free: typeof FREE_SPACE_MIN | null = FREE_SPACE_MIN, memoryBytesMax = MEMORY_BYTES_MAX) {
    this.#files = new SpillFiles(free === null ? { free, fileBytes: Infinity } : { free });
    this.#rest = this.#files.open();
    this.#memoryBytesMax = memoryBytesMax;
  }

  async add(frame: Uint8Array): Promise<void> {
    if (this.#isClosed) throw new Error("the spool is closed");
    this.#bytes += frame.length;
    if (this.#bytes <= this.#memoryBytesMax) {
      this.#first.push(new Uint8Array(frame));
      return;
    }
    this.#rest.push(frame);
    try {
      await this.#files.flush();
      this.#restCount++;
    } catch (cause) {
      const message = `cannot buffer the backup in ${await temporaryDirectory()} (set TMPDIR to use another directory)`;
      throw new Error(`${message}: ${(cause as Error).message}`, { cause });
    }
  }

  /** Yields the decoded items, one per turn of the event loop. */
  async *read(): AsyncGenerator<HistoryItem> {
    for await (const frame of this.pieces()) yield decodeItem(frame);
  }

  async *pieces(): AsyncGenerator<Uint8Array> {
    for (const frame of this.#first) yield await nextTurn(frame);
    for (let index = 0; index < this.#restCount; index++) yield await this.#rest.read(index);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#rest.clear();
  }
}
