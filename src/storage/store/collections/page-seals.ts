/**
 * Moves the packed pages of a large list or stream outside V8's heap. A sealed page refers to its bytes in a buffer that it shares with some others,
 * and reading it copies them. Buffers never change, so copies of a collection share them.
 *
 * A sweep starts when too many pages are on the heap or in buffers that are largely garbage, and advances by a few buffers with each change.
 * Replicas differ in which pages are sealed, and no command can observe it.
 */
import { readLatin1, writeLatin1 } from "../../../foundation/base/latin1.ts";

/** A smaller collection stays on the heap. */
export const SEALED_COLLECTION_BYTES_MIN = 512 * 1024;

const BUFFER_BYTES = 128 * 1024;
const LOOSE_BYTES_FREE = 2 * BUFFER_BYTES;
const LOOSE_SHARE_MAX = 1 / 16;
const GARBAGE_SHARE_MAX = 1 / 8;
/** A buffer is sparse if less than this share of it is in use. */
const USED_SHARE_MIN = 3 / 4;
const PAGES_PER_STEP = 2_048;
const STEPS_MAX = 16;

export class SealedText {
  readonly buffer: Uint8Array;
  readonly start: number;
  readonly length: number;

  constructor(buffer: Uint8Array, start: number, length: number) {
    this.buffer = buffer;
    this.start = start;
    this.length = length;
  }

  read(): string {
    return readLatin1(this.buffer, this.start, this.length);
  }
}

export interface PageForm<Page> {
  /** Returns the text of `page`, or null if the page cannot be sealed. */
  textOf(page: Page): string | SealedText | null;
  /** Returns the same page, with its text sealed. */
  sealed(page: Page, text: SealedText): Page;
}

/** Seals the pages of one array. {@link count} must be called for each page that enters or leaves the array. */
export class PageSeals<Page> {
  readonly #form: PageForm<Page>;
  /** Bytes of each buffer that the pages use. */
  #used = new Map<Uint8Array, number>();
  #sealedBytes = 0;
  #looseBytes = 0;
  /** The unused bytes of sparse buffers. */
  #garbageBytes = 0;
  /** Bytes that entered or left since the last {@link PageSeals.sweep}. */
  #changedBytes = 0;
  /** The page that the sweep looks at next; -1 while none runs. */
  #sweepAt = -1;

  constructor(form: PageForm<Page>, pages: readonly Page[]) {
    this.#form = form;
    for (const page of pages) this.count(page, 1);
  }

  get sealedBytes(): number {
    return this.#sealedBytes;
  }

  count(page: Page, sign: 1 | -1): void {
    const text = this.#form.textOf(page);
    if (text === null) return;
    const bytes = sign * text.length;
    this.#changedBytes += text.length;
    if (typeof text === "string") {
      this.#looseBytes += bytes;
      return;
    }
    const { buffer } = text;
    const before = this.#used.get(buffer) ?? 0;
    this.#sealedBytes += bytes;
    this.#garbageBytes += garbageOf(buffer, before + bytes) - garbageOf(buffer, before);
    if (before + bytes === 0) this.#used.delete(buffer);
    else this.#used.set(buffer, before + bytes);
  }

  /** Replaces some of `pages` by equal ones, if that is due. The work is proportional to what has changed, and bounded. */
  sweep(pages: Page[]): void {
    const steps = Math.min(STEPS_MAX, 1 + Math.floor((2 * this.#changedBytes) / BUFFER_BYTES));
    if (this.#sweepAt < 0 && this.#isDue) this.#sweepAt = 0;
    for (let step = 0; step < steps && this.#sweepAt >= 0; step++) this.#step(pages);
    this.#changedBytes = 0;
  }

  /** Returns the bookkeeping for a copy of the array. */
  copy(): PageSeals<Page> {
    const copy = new PageSeals(this.#form, []);
    copy.#used = new Map(this.#used);
    copy.#sealedBytes = this.#sealedBytes;
    copy.#looseBytes = this.#looseBytes;
    copy.#garbageBytes = this.#garbageBytes;
    return copy;
  }

  get #isDue(): boolean {
    return (
      this.#looseBytes > LOOSE_BYTES_FREE + this.#sealedBytes * LOOSE_SHARE_MAX ||
      this.#garbageBytes > this.#sealedBytes * GARBAGE_SHARE_MAX
    );
  }

  /** Seals the next pages that need it into one new buffer. */
  #step(pages: Page[]): void {
    const end = Math.min(pages.length, this.#sweepAt + PAGES_PER_STEP);
    const found: { readonly at: number; readonly text: string | SealedText }[] = [];
    let bytes = 0;
    let next = this.#sweepAt;
    for (; next < end && bytes < BUFFER_BYTES; next++) {
      const text = this.#form.textOf(pages[next] as Page);
      if (text === null || text.length === 0) continue;
      // The pages at the ends change all the time.
      if (typeof text === "string" ? next === 0 || next === pages.length - 1 : !this.#isSparse(text))
        continue;
      found.push({ at: next, text });
      bytes += text.length;
    }
    this.#sweepAt = next < pages.length ? next : -1;
    if (bytes === 0) return;
    const buffer = new Uint8Array(bytes);
    let start = 0;
    for (const { at, text } of found) {
      if (typeof text === "string") writeLatin1(buffer, start, text);
      else buffer.set(text.buffer.subarray(text.start, text.start + text.length), start);
      const page = this.#form.sealed(pages[at] as Page, new SealedText(buffer, start, text.length));
      this.count(pages[at] as Page, -1);
      this.count(page, 1);
      pages[at] = page;
      start += text.length;
    }
  }

  #isSparse({ buffer }: SealedText): boolean {
    return garbageOf(buffer, this.#used.get(buffer) ?? 0) > 0;
  }
}

function garbageOf(buffer: Uint8Array, usedBytes: number): number {
  return usedBytes > 0 && usedBytes < buffer.length * USED_SHARE_MIN ? buffer.length - usedBytes : 0;
}
