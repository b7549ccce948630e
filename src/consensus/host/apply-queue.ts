/** Committed entries of one replica that wait to be applied, oldest first. */
import type { Entry } from "../raft/entry.ts";

/** A replayed log is queued whole, and its applied entries must not stay in memory until the last one is applied. */
const DROPPED_MAX = 64;

export class ApplyQueue {
  #entries: Entry[] = [];
  #head = 0;

  get first(): Entry | undefined {
    return this.#head < this.#entries.length ? this.#entries[this.#head] : undefined;
  }

  /** A copy takes just the room it needs; an array that grows takes that for seventeen at once, in each turn of each group. */
  add(entries: readonly Entry[]): void {
    if (entries.length === 0) return;
    if (this.#entries.length === 0) this.#entries = [...entries];
    else for (const entry of entries) this.#entries.push(entry);
  }

  /** The entry at `index`, if it is queued. */
  at(index: number): Entry | undefined {
    const { first } = this;
    return first === undefined || index < first.index
      ? undefined
      : this.#entries[this.#head + index - first.index];
  }

  /** Removes the first `count` entries. */
  drop(count: number): void {
    this.#head += count;
    if (this.#head >= this.#entries.length) this.clear();
    else if (this.#head >= DROPPED_MAX && 8 * this.#head >= this.#entries.length) {
      this.#entries = this.#entries.slice(this.#head);
      this.#head = 0;
    }
  }

  clear(): void {
    this.#entries.length = 0;
    this.#head = 0;
  }
}
