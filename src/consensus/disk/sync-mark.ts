/**
 * How far a log is synced that is not synced with every write. Systems write pages back in any order, so after a loss of power the
 * end of such a log may have holes, with whole records behind them. This mark tells them from damage: what lies behind it may be missing,
 * what lies before it may not.
 */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import { ByteWriter } from "../../foundation/encoding/byte-writer.ts";
import type { Synced } from "../log-store/store-replay.ts";
import { CELL_CONTENT_BYTES_MAX, type SlotFile } from "./slot-file.ts";

export interface Marked extends Synced {
  readonly from: number;
}

/** The cell of the mark. Those behind it are for votes. @see vote-codec.ts */
const MARK_CELL = 0;
/** The mark counts for whatever opens the log next. */
const ANY_MANIFEST = "";

export class SyncMark {
  readonly #directory: string;
  readonly #slots: SlotFile;

  /** `directory`: that of the log. */
  constructor(directory: string, slots: SlotFile) {
    this.#directory = directory;
    this.#slots = slots;
  }

  /**
   * The mark in `cells`, as they were read. null: nobody knows. The log was last written by a program that leaves no mark, and whose
   * records an older one does not count: LevelDB begins a new manifest whenever it opens, and the mark names the one it was made with.
   */
  async readFrom(cells: ReadonlyMap<number, Uint8Array>): Promise<Marked | null> {
    const content = cells.get(MARK_CELL);
    if (content === undefined) return null;
    const reader = new ByteReader(content);
    const marked = { to: reader.varint(), from: reader.varint() };
    const manifest = reader.utf8(CELL_CONTENT_BYTES_MAX);
    return manifest === ANY_MANIFEST || manifest === (await this.#manifest()) ? marked : null;
  }

  /** Lets `marked` count while the log is being opened, and if that fails, at the next start. */
  keepWhileOpening(marked: Marked): Promise<void> {
    return this.#write(marked, ANY_MANIFEST);
  }

  /** Durable when it resolves. One at a time. */
  async write(marked: Marked): Promise<void> {
    await this.#write(marked, await this.#manifest());
  }

  #write({ to, from }: Marked, manifest: string): Promise<void> {
    const writer = new ByteWriter(CELL_CONTENT_BYTES_MAX);
    writer.varint(to);
    writer.varint(from);
    writer.utf8(manifest);
    return this.#slots.write(new Map([[MARK_CELL, writer.copy()]]));
  }

  async #manifest(): Promise<string> {
    return (await readFile(join(this.#directory, "CURRENT"), "utf8")).trim();
  }
}
