/**
 * A long string that is changed in place. Its bytes lie in pages outside V8's heap. Copies share the pages, and a write copies only a shared
 * page that it touches.
 *
 * Whether a string is paged is not replicated state: a replica that has loaded a snapshot holds the same bytes as a flat string. No reply, price
 * or digest may depend on it.
 * @see docs/decisions/0047-storage-engine.md
 */
// @public

import type { ValueReader, ValueWriter } from "../../../foundation/base/field-codec.ts";
import { readLatin1, writeLatin1 } from "../../../foundation/base/latin1.ts";
import { STRING_BYTES_MAX } from "../../../foundation/base/limits.ts";
import type { PartVisitor } from "../memory-parts.ts";
import { SharedItems } from "./shared-items.ts";

const PAGE_SHIFT = 13;
export const PAGE_BYTES = 1 << PAGE_SHIFT;
const OFFSET_MASK = PAGE_BYTES - 1;
/** A page grows in steps of this size, so that the last one wastes little. */
const GROWTH_BYTES = 2_048;
/** The bounds of a {@link Slab}, which is never larger than the part of its string before it. */
const SLAB_PAGES = Object.freeze({ min: 32, max: 512 });
/** A string stops using a slab when this share of the slab's pages has been replaced, which bounds the unused memory. */
const REPLACED_SHARE_MAX = 1 / 4;

/**
 * One allocation for consecutive pages. Thousands of single pages would scatter over the allocator's heap, which then has no gap for a
 * large buffer and grows, although half of it is free.
 */
interface Slab {
  readonly bytes: Uint8Array;
  readonly firstPage: number;
  readonly pages: number;
  replacedPages: number;
}

interface Page {
  /** The array may be shorter than a page. The missing bytes are zero. */
  readonly bytes: Uint8Array;
  /** The token of the only string that may write to `bytes`. */
  readonly owner: object | null;
  readonly slab: Slab | null;
}

const ZERO_PAGE: Page = { bytes: new Uint8Array(0), owner: null, slab: null };
/** A scratch buffer in which slices are assembled, up to the size of the pieces in which long strings travel. All strings share it. */
const staging = new Uint8Array(1024 * 1024);

/** `length`, `charCodeAt` and `slice` work as those of a binary string, for positions that are not negative. */
export class PagedString {
  #pages = new SharedItems<Page>();
  #length = 0;
  /** Identifies the pages that this string may write to. Each copy replaces the token, which makes all existing pages read-only. */
  #token: object = {};
  /** The last result of {@link toString}, so that repeated reads share one copy until the garbage collector frees it. */
  #flat: WeakRef<{ readonly text: string }> | null = null;
  /** All bytes in one piece, until the first change. It is null unless the string was made by {@link PagedString.over}. */
  #contiguous: Uint8Array | null = null;
  readonly #expectedPages: number;
  /** The slab that is being filled. */
  #slab: Slab | null = null;

  /** `expectedLength` announces that the string will be filled from its start up to about that length. */
  constructor(expectedLength = 0) {
    this.#expectedPages = Math.floor(expectedLength / PAGE_BYTES);
  }

  static from(text: string): PagedString {
    const paged = new PagedString();
    paged.set(0, text);
    return paged;
  }

  /** Returns a string whose pages are views of `bytes`, which must never change. */
  static over(bytes: Uint8Array): PagedString {
    const paged = new PagedString();
    const slab = { bytes, firstPage: 0, pages: Math.ceil(bytes.length / PAGE_BYTES), replacedPages: 0 };
    for (let start = 0; start < bytes.length; start += PAGE_BYTES)
      paged.#pages.push({ bytes: bytes.subarray(start, start + PAGE_BYTES), owner: null, slab });
    paged.#length = bytes.length;
    paged.#contiguous = bytes;
    return paged;
  }

  get length(): number {
    return this.#length;
  }

  /** An object that all copies of this string have in common, and that a string with other pages lacks. */
  get identity(): object {
    return this.#pages.items.findLast((page) => page !== ZERO_PAGE) ?? this;
  }

  /** Returns the byte at position `at`, which must be below the length. */
  charCodeAt(at: number): number {
    return (this.#pages.items[at >>> PAGE_SHIFT] as Page).bytes[at & OFFSET_MASK] ?? 0;
  }

  slice(start: number, end: number): string {
    const length = Math.min(end, this.#length) - start;
    if (length <= 0) return "";
    if (this.#contiguous !== null) return readLatin1(this.#contiguous, start, length);
    const pages = this.#pages.items;
    const first = (pages[start >>> PAGE_SHIFT] as Page).bytes;
    if ((start & OFFSET_MASK) + length <= first.length) return readLatin1(first, start & OFFSET_MASK, length);
    const joined = length <= staging.length ? staging.fill(0, 0, length) : new Uint8Array(length);
    for (let done = 0; done < length;) {
      const offset = (start + done) & OFFSET_MASK;
      const count = Math.min(PAGE_BYTES - offset, length - done);
      joined.set((pages[(start + done) >>> PAGE_SHIFT] as Page).bytes.subarray(offset, offset + count), done);
      done += count;
    }
    return readLatin1(joined, 0, length);
  }

  /**
   * Yields views of the bytes from `start` up to `end`, skipping zero bytes that are not stored. The views are valid until the
   * next change.
   */
  *storedBytes(start: number, end: number): Generator<Uint8Array, void> {
    const pages = this.#pages.items;
    for (let first = start - (start & OFFSET_MASK); first < end; first += PAGE_BYTES) {
      const { bytes } = pages[first >>> PAGE_SHIFT] as Page;
      if (bytes.length > 0) yield bytes.subarray(Math.max(0, start - first), end - first);
    }
  }

  /** Yields the whole string in consecutive slices of `bytesMax`. */
  *slices(bytesMax: number): Generator<string, void> {
    for (let start = 0; start < this.#length; start += bytesMax) yield this.slice(start, start + bytesMax);
  }

  /** Returns all bytes as a binary string. The caller must check the length first, because V8 cannot create a string of 512 MiB. */
  toString(): string {
    let flat = this.#flat?.deref();
    if (flat === undefined) {
      flat = { text: this.slice(0, this.#length) };
      this.#flat = new WeakRef(flat);
    }
    return flat.text;
  }

  /** Appends zero bytes up to `length`, if the string is shorter. They take no memory until they are written. */
  extend(length: number): void {
    if (length <= this.#length) return;
    for (let bytes = this.#pages.items.length * PAGE_BYTES; bytes < length; bytes += PAGE_BYTES)
      this.#pages.push(ZERO_PAGE);
    this.#length = length;
    this.#changed();
  }

  /** Overwrites from `start` on, and extends the string as needed. */
  set(start: number, text: string): void {
    this.extend(start + text.length);
    this.#changed();
    for (let done = 0; done < text.length;) {
      const offset = (start + done) & OFFSET_MASK;
      const count = Math.min(PAGE_BYTES - offset, text.length - done);
      const bytes = this.#writable((start + done) >>> PAGE_SHIFT, offset + count);
      writeLatin1(bytes, offset, text.slice(done, done + count));
      done += count;
    }
  }

  /** As {@link set}, for bytes. */
  setBytes(start: number, source: Uint8Array): void {
    this.extend(start + source.length);
    this.#changed();
    for (let done = 0; done < source.length;) {
      const offset = (start + done) & OFFSET_MASK;
      const count = Math.min(PAGE_BYTES - offset, source.length - done);
      this.#writable((start + done) >>> PAGE_SHIFT, offset + count).set(
        source.subarray(done, done + count),
        offset,
      );
      done += count;
    }
  }

  /** As {@link set}, for another paged string. Its pages are shared if they begin where those of this string end. */
  setPaged(start: number, source: PagedString): void {
    if (start === this.#length) {
      this.append(source);
      return;
    }
    for (let done = 0; done < source.length; done += PAGE_BYTES)
      this.set(start + done, source.slice(done, done + PAGE_BYTES));
  }

  /** Gives up pages of this string for the complete pages of `prefix`, which must equal its beginning. The content does not change. */
  sharePagesOf(prefix: PagedString): void {
    prefix.#token = {};
    const pages = prefix.#pages.items;
    // The loop ends at the pages that an earlier call has shared.
    for (let at = (prefix.#length >>> PAGE_SHIFT) - 1; at >= 0 && this.#pages.items[at] !== pages[at]; at--)
      this.#pages.set(at, pages[at] as Page);
  }

  /** Returns the bytes in the pages that this string shares with none of `others`, which are other versions of it. */
  bytesBeside(others: readonly PagedString[]): number {
    const shared = others.map((other) => other.#pages.items);
    return this.#pages.items.reduce(
      (sum, page, at) =>
        shared.some((pages) => pages[at] === page)
          ? sum
          : sum + Math.min(page.bytes.length, this.#length - at * PAGE_BYTES),
      0,
    );
  }

  /** A copy of all bytes. */
  toBytes(): Uint8Array {
    const all = new Uint8Array(this.#length);
    for (const [index, { bytes }] of this.#pages.items.entries())
      all.set(bytes.subarray(0, this.#length - index * PAGE_BYTES), index * PAGE_BYTES);
    return all;
  }

  visitParts(visit: PartVisitor): void {
    for (const { bytes } of this.#pages.items) visit(bytes, bytes.length);
  }

  /** Returns a copy that shares the pages of this string. It takes amortized constant time. */
  copy(): PagedString {
    const copy = new PagedString();
    copy.#pages = this.#pages.copy();
    copy.#length = this.#length;
    copy.#flat = this.#flat;
    copy.#contiguous = this.#contiguous;
    this.#token = {};
    return copy;
  }

  /** Yields parts of whole pages, each of at most `bytesMax` or one page. They share the pages of this string. */
  *split(bytesMax: number): Generator<PagedString, void> {
    const whole = this.copy();
    const pagesPerPart = Math.max(1, Math.floor(bytesMax / PAGE_BYTES));
    const pages = whole.#pages.items;
    for (let first = 0; first < pages.length; first += pagesPerPart) {
      const part = new PagedString();
      for (const page of pages.slice(first, first + pagesPerPart)) part.#pages.push(page);
      part.#length = Math.min(pagesPerPart * PAGE_BYTES, whole.#length - first * PAGE_BYTES);
      yield part;
    }
  }

  append(next: PagedString): void {
    if ((this.#length & OFFSET_MASK) !== 0) {
      for (const text of next.slices(PAGE_BYTES)) this.set(this.#length, text);
      return;
    }
    for (const page of next.copy().#pages.items) this.#pages.push(page);
    this.#length += next.#length;
    this.#changed();
  }

  /** Writes the length, and the bytes of each page without its trailing zeros. */
  write(writer: ValueWriter): void {
    writer.varint(this.#length);
    for (const { bytes } of this.#pages.items) {
      let used = bytes.length;
      while (used > 0 && bytes[used - 1] === 0) used--;
      writer.latin1(readLatin1(bytes, 0, used));
    }
  }

  static read(reader: ValueReader): PagedString {
    const length = reader.varint();
    if (length > STRING_BYTES_MAX) reader.fail(`a string of ${length} bytes`);
    const paged = new PagedString();
    for (let start = 0; start < length; start += PAGE_BYTES)
      paged.set(start, reader.latin1(Math.min(PAGE_BYTES, length - start)));
    paged.extend(length);
    return paged;
  }

  #changed(): void {
    this.#flat = null;
    this.#contiguous = null;
  }

  /** Returns the bytes of page `index`, owned by this string and at least `bytesMin` long. */
  #writable(index: number, bytesMin: number): Uint8Array {
    const page = this.#pages.items[index] as Page;
    if (page.owner === this.#token && page.bytes.length >= bytesMin) return page.bytes;
    if (page === ZERO_PAGE && index >= SLAB_PAGES.min && index < this.#expectedPages)
      return this.#placeInSlab(index);
    const bytes = this.#copyPage(index, bytesMin);
    const { slab } = page;
    if (slab !== null && ++slab.replacedPages >= slab.pages * REPLACED_SHARE_MAX) {
      for (let at = Math.max(0, index - slab.pages); at < index + slab.pages; at++)
        if (this.#pages.items[at]?.slab === slab) this.#copyPage(at, 0);
    }
    return bytes;
  }

  #placeInSlab(index: number): Uint8Array {
    let slab = this.#slab;
    if (slab === null || index < slab.firstPage || index >= slab.firstPage + slab.pages) {
      const pages = Math.min(SLAB_PAGES.max, index, this.#expectedPages - index);
      slab = { bytes: new Uint8Array(pages * PAGE_BYTES), firstPage: index, pages, replacedPages: 0 };
    }
    this.#slab = index + 1 < slab.firstPage + slab.pages ? slab : null;
    const start = (index - slab.firstPage) * PAGE_BYTES;
    const bytes = slab.bytes.subarray(start, start + PAGE_BYTES);
    this.#pages.set(index, { bytes, owner: this.#token, slab });
    return bytes;
  }

  #copyPage(index: number, bytesMin: number): Uint8Array {
    const page = this.#pages.items[index] as Page;
    const capacity = Math.max(page.bytes.length, Math.ceil(bytesMin / GROWTH_BYTES) * GROWTH_BYTES);
    const bytes = new Uint8Array(capacity);
    bytes.set(page.bytes);
    this.#pages.set(index, { bytes, owner: this.#token, slab: null });
    return bytes;
  }
}
