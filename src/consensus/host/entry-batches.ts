/**
 * Gathers the commands of a turn into log entries: as few as possible, except that one entry holds little of what writes large values anew,
 * for an entry is applied in one go.
 */

import { assert } from "../../foundation/base/assert.ts";
import type { ByteSlab } from "../../foundation/encoding/byte-slab.ts";
import { BatchBuilder } from "./batch-builder.ts";

/** Of values that the commands of one entry write anew, beside what they carry: a few milliseconds. One command may have more. */
const REWRITTEN_PER_ENTRY_MAX = 4 * 1024 * 1024;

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
    if (rewrittenBytes > 0) this.#chooseEntry(rewrittenBytes);
    this.#open.append(command);
  }

  /** Appends `count` commands that rewrite nothing, all to one entry. */
  appendMany(commands: Uint8Array, count: number): void {
    this.#open.append(commands, count);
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
    if (this.#rewrittenBytes > 0 && this.#rewrittenBytes + rewrittenBytes > REWRITTEN_PER_ENTRY_MAX) {
      this.#full.push(this.#open);
      this.#fullBytes += this.#open.bytes;
      this.#open = new BatchBuilder(this.#bytes);
      this.#rewrittenBytes = 0;
    }
    this.#rewrittenBytes += rewrittenBytes;
  }

  #forgetFull(): void {
    this.#full = [];
    this.#fullBytes = 0;
    this.#rewrittenBytes = 0;
  }
}
