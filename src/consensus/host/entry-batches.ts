/**
 * Gathers the commands of a turn into log entries: as few as possible, except that one entry holds little of what writes large values anew,
 * for an entry is applied in one go. An entry also has to fit into a frame, however much was held while no leader was ready.
 */

import { assert } from "../../foundation/base/assert.ts";
import type { ByteSlab } from "../../foundation/encoding/byte-slab.ts";
import { BatchBuilder } from "./batch-builder.ts";

/** Of values that the commands of one entry write anew, beside what they carry: a few milliseconds. One command may have more. */
const REWRITTEN_PER_ENTRY_MAX = 4 * 1024 * 1024;
/** The bytes of commands in one entry. One command may have more. */
const ENTRY_BYTES_MAX = 8 * 1024 * 1024;

export class EntryBatches {
  readonly #bytes: ByteSlab;
  /** The entry that commands are gathered for. */
  #open: BatchBuilder;
  /** Entries before that one, which have as much work as one may have. */
  #full: BatchBuilder[] = [];
  #fullBytes = 0;
  #rewrittenBytes = 0;

  constructor(bytes: ByteSlab) {
    this.#bytes = bytes;
    this.#open = new BatchBuilder(bytes);
  }

  /** Of the commands that were not taken yet. */
  get heldBytes(): number {
    return this.#fullBytes + this.#open.bytes;
  }

  /** `rewrittenBytes`: of the large value that it writes anew. */
  append(command: Uint8Array, rewrittenBytes: number): void {
    this.#makeRoom(command.length);
    if (rewrittenBytes > 0) this.#chooseEntry(rewrittenBytes);
    this.#open.append(command);
  }

  /** As {@link append} for each of the commands that end at `ends`. `rewrittenBytes` is empty if none rewrites anything. */
  appendMany(commands: Uint8Array, ends: readonly number[], rewrittenBytes: readonly number[]): void {
    this.#makeRoom(commands.length);
    let first = 0;
    let start = 0;
    for (let at = 0; at < rewrittenBytes.length; at++) {
      const bytes = rewrittenBytes[at] as number;
      if (bytes === 0) continue;
      const open = this.#open;
      this.#chooseEntry(bytes);
      if (this.#open === open || at === first) continue;
      const end = ends[at - 1] as number;
      open.append(commands.subarray(start, end), at - first);
      this.#fullBytes += end - start;
      first = at;
      start = end;
    }
    this.#open.append(first === 0 ? commands : commands.subarray(start), ends.length - first);
  }

  /** The data of each entry, stamped, and how many commands it has. Nothing is held any more. `expected`: the commands that the caller has sinks for. */
  take(
    stampMs: number,
    trailer: Uint8Array | null,
    expected: number,
  ): { readonly counts: readonly number[]; readonly data: readonly Uint8Array[] } {
    let held = this.#open.count;
    for (const { count } of this.#full) held += count;
    assert(held === expected, "each command has one sink");
    if (this.#full.length === 0) {
      this.#rewrittenBytes = 0;
      return { counts: [this.#open.count], data: [this.#open.finish(stampMs, trailer)] };
    }
    const batches = [...this.#full, this.#open];
    this.#forgetFull();
    const counts = batches.map(({ count }) => count);
    return { counts, data: batches.map((batch) => batch.finish(stampMs, trailer)) };
  }

  clear(): void {
    this.#forgetFull();
    this.#open.clear();
  }

  #chooseEntry(rewrittenBytes: number): void {
    if (this.#rewrittenBytes > 0 && this.#rewrittenBytes + rewrittenBytes > REWRITTEN_PER_ENTRY_MAX)
      this.#openNext();
    this.#rewrittenBytes += rewrittenBytes;
  }

  #makeRoom(bytes: number): void {
    if (this.#open.count > 0 && this.#open.bytes + bytes > ENTRY_BYTES_MAX) this.#openNext();
  }

  #openNext(): void {
    this.#full.push(this.#open);
    this.#fullBytes += this.#open.bytes;
    this.#open = new BatchBuilder(this.#bytes);
    this.#rewrittenBytes = 0;
  }

  #forgetFull(): void {
    this.#full = [];
    this.#fullBytes = 0;
    this.#rewrittenBytes = 0;
  }
}
