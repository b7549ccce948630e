/**
 * An array of collection pages that keeps most of them outside V8's heap. A collection of ten million members has two million pages, and as
 * strings each would be visited by every full garbage collection.
 *
 * A page that is written is a string on the heap. When such pages have grown to a third of the others, all are sealed into one new buffer, and the
 * array holds their offsets. Reading a sealed page copies it. A buffer never changes, so copies of the array share it.
 */

import { readLatin1, writeLatin1 } from "../../../foundation/base/latin1.ts";
import type { PartVisitor } from "../memory-parts.ts";
import { SharedItems } from "./shared-items.ts";

/** A sealed page is its length in two bytes, and its characters. Longer pages stay on the heap. */
const LENGTH_BYTES = 2;
const PAGE_BYTES_MAX = 0xffff;
const ELEMENT_BYTES = 8;
const NOTHING_SEALED = new Uint8Array(0);

/** The totals that are shared by the arrays of one collection. */
export interface SealedTotal {
  /** Bytes of the pages that are sealed. */
  bytes: number;
  /** An array is not sealed for fewer bytes than this. */
  readonly bytesMin: number;
}

/** An array of pages. Only strings are sealed. `Other` stands for the objects that lie between them. */
export class PageArray<Other extends object> {
  readonly #total: SealedTotal;
  /** The elements. A number is the offset of a sealed page. */
  #shared = new SharedItems<string | Other | number>();
  #sealed = NOTHING_SEALED;
  /** The part of the buffer that is still referred to. */
  #sealedBytes = 0;
  #looseBytes = 0;

  constructor(total: SealedTotal) {
    this.#total = total;
  }

  get length(): number {
    return this.#shared.items.length;
  }

  get sealedBytes(): number {
    return this.#sealedBytes;
  }

  visitParts(visit: PartVisitor): void {
    const isSealed = this.#sealed.length > 0;
    // Sealing replaces the buffer and all loose pages at once.
    if (isSealed) visit(this.#sealed, this.#sealed.length + this.#looseBytes);
    visit(this, ELEMENT_BYTES * this.length + (isSealed ? 0 : this.#looseBytes));
  }

  /** Whether the element is an object, without copying a page. */
  isObject(at: number): boolean {
    return typeof this.#shared.items[at] === "object";
  }

  /** Returns the elements from `from` on. */
  slice(from: number): (string | Other)[] {
    const pages: (string | Other)[] = [];
    for (let at = from; at < this.length; at++) pages.push(this.get(at));
    return pages;
  }

  /** Returns the element at index `at`, which must be within the array. */
  get(at: number): string | Other {
    const item = this.#shared.items[at] as string | Other | number;
    return typeof item === "number"
      ? readLatin1(this.#sealed, item + LENGTH_BYTES, this.#lengthAt(item))
      : item;
  }

  set(at: number, page: string | Other): void {
    this.#discount(this.#shared.items[at] as string | Other | number);
    this.#shared.set(at, page);
    this.#added(page);
  }

  push(page: string | Other): void {
    this.#shared.push(page);
    this.#added(page);
  }

  insert(at: number, page: string | Other): void {
    this.#shared.own().splice(at, 0, page);
    this.#added(page);
  }

  /** Removes the pages from `from` up to and without `end`. */
  remove(from: number, end: number): void {
    for (const item of this.#shared.own().splice(from, end - from)) this.#discount(item);
    this.#sealIfDue();
  }

  /** Returns a copy for the collection that owns `total`. That total must already include the sealed pages. */
  copy(total: SealedTotal): PageArray<Other> {
    const copy = new PageArray<Other>(total);
    copy.#shared = this.#shared.copy();
    copy.#sealed = this.#sealed;
    copy.#sealedBytes = this.#sealedBytes;
    copy.#looseBytes = this.#looseBytes;
    return copy;
  }

  /** Returns a {@link copy} that is optimised for being changed next, when this array may never be used again. */
  successor(total: SealedTotal): PageArray<Other> {
    const next = this.copy(total);
    [next.#shared, this.#shared] = [this.#shared, next.#shared];
    return next;
  }

  #lengthAt(offset: number): number {
    return (this.#sealed[offset] as number) | ((this.#sealed[offset + 1] as number) << 8);
  }

  #added(page: string | Other): void {
    if (isSealable(page)) this.#looseBytes += LENGTH_BYTES + page.length;
    this.#sealIfDue();
  }

  #discount(item: string | Other | number): void {
    if (typeof item === "number") {
      const bytes = LENGTH_BYTES + this.#lengthAt(item);
      this.#sealedBytes -= bytes;
      this.#total.bytes -= bytes;
    } else if (isSealable(item)) {
      this.#looseBytes -= LENGTH_BYTES + item.length;
    }
  }

  #sealIfDue(): void {
    const wasteBytes = Math.max(this.#looseBytes, this.#sealed.length - this.#sealedBytes);
    if (wasteBytes > this.#total.bytesMin && 3 * wasteBytes > this.#sealedBytes) this.#seal();
  }

  #seal(): void {
    const items = this.#shared.own();
    const sealed = new Uint8Array(this.#sealedBytes + this.#looseBytes);
    let end = 0;
    // Pages that were neighbours in the former buffer are copied together.
    let runStart = 0;
    let runEnd = 0;
    const endRun = (): void => {
      if (runEnd > runStart) sealed.set(this.#sealed.subarray(runStart, runEnd), end - (runEnd - runStart));
      runStart = runEnd;
    };
    for (let at = 0; at < items.length; at++) {
      const item = items[at] as string | Other | number;
      if (typeof item === "number") {
        if (item !== runEnd) {
          endRun();
          runStart = item;
        }
        runEnd = item + LENGTH_BYTES + this.#lengthAt(item);
        items[at] = end;
        end += runEnd - item;
      } else if (isSealable(item)) {
        endRun();
        sealed[end] = item.length;
        sealed[end + 1] = item.length >>> 8;
        writeLatin1(sealed, end + LENGTH_BYTES, item);
        items[at] = end;
        end += LENGTH_BYTES + item.length;
      }
    }
    endRun();
    this.#total.bytes += this.#looseBytes;
    this.#sealed = sealed;
    this.#sealedBytes = end;
    this.#looseBytes = 0;
  }
}

function isSealable(page: unknown): page is string {
  return typeof page === "string" && page.length <= PAGE_BYTES_MAX;
}
