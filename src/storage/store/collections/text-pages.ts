/**
 * Texts in an order, in pages of up to two kilobytes each. A change copies a page and not the list, and a place is
 * found by counting pages. A copy shares the pages, because these never change.
 */

import type { ValueReader, ValueWriter } from "../../../foundation/base/field-codec.ts";
import type { PartVisitor } from "../memory-parts.ts";
import type { TextHash } from "../text-hash.ts";
import type { Work } from "../work.ts";
import {
  CompressedPage,
  LIST_PAGE_FORM,
  type ListPage,
  plainBytes,
  plainPage,
  savedBytes,
} from "./compressed-page.ts";
import {
  append,
  countTexts,
  NO_TEXTS,
  type PackedTexts,
  pack,
  packedBytes,
  readPacked,
  splice,
  TextReader,
  writePacked,
} from "./packed-texts.ts";
import { PageSeals, SEALED_COLLECTION_BYTES_MIN, SealedText } from "./page-seals.ts";

/** A page has no more, unless it has one text only. */
const PAGE_BYTES_MAX = 2_048;
/** What the lists of pages and of their counts take, and what a page adds to the latter. */
const LISTS_BYTES = 160;
const COUNT_BYTES = 8;

/** To look through so many takes about a millisecond. */
const PAGES_PER_PIECE = 512;
const COMPRESSED_PER_PIECE = 64;

const PAGE_START = Object.freeze({ at: 0, apart: 1 });

export type ListEnd = "left" | "right";

/** What is looked for in a list. */
export interface ListSearch {
  readonly text: string;
  readonly from: ListEnd;
  /** Matches to pass over. */
  readonly skipped: number;
  readonly countMax: number;
  /** Texts to look at. */
  readonly looksMax: number;
}

export class TextPages {
  #pages: ListPage[] = [];
  /** Texts of each page, at least 1. */
  #counts: number[] = [];
  #size = 0;
  /** What the pages would take if none were compressed, and by how much they take less. */
  #bytes = 0;
  #savedBytes = 0;
  /** null until the list has been large. */
  #seals: PageSeals<ListPage> | null = null;

  get size(): number {
    return this.#size;
  }

  /** What it takes in memory. */
  get bytes(): number {
    return LISTS_BYTES + this.#bytes - this.#savedBytes;
  }

  get savedBytes(): number {
    return this.#savedBytes;
  }

  visitParts(visit: PartVisitor): void {
    for (const page of this.#pages) visit(page, plainBytes(page) - savedBytes(page));
  }

  /** Bytes of the pages that lie outside the heap. */
  get sealedBytes(): number {
    return this.#seals?.sealedBytes ?? 0;
  }

  /** To be called after each change. */
  seal(): void {
    if (this.#seals === null && this.#bytes < SEALED_COLLECTION_BYTES_MIN) return;
    this.#seals ??= new PageSeals(LIST_PAGE_FORM, this.#pages);
    this.#seals.sweep(this.#pages);
  }

  /** By how much the texts from `first` to `last` grow when they are read, with their neighbours on the same pages. */
  savedBetween(first: number, last: number): number {
    if (this.#savedBytes === 0 || first > last) return 0;
    let bytes = 0;
    for (let at = this.#find(first).page, end = this.#find(last).page; at <= end; at++)
      bytes += savedBytes(this.#pages[at] as ListPage);
    return bytes;
  }

  /**
   * Compresses all pages but `depth` at each end, and no others, whatever was done to the list before: so a replica that has read it from
   * a snapshot takes as much. `changed`: where pages may have come since the last call.
   */
  compress(depth: number, changed: "at-ends" | "anywhere"): void {
    const pages = this.#pages;
    const end = pages.length - depth;
    for (let at = 0; at < Math.min(depth, pages.length); at++) {
      this.#turn(at, false);
      this.#turn(pages.length - 1 - at, false);
    }
    if (changed === "anywhere") for (let at = depth; at < end; at++) this.#turn(at, true);
    for (let at = depth; at < end && this.#turn(at, true);) at++;
    for (let at = end - 1; at >= depth && this.#turn(at, true);) at--;
  }

  /** Whether the page was in the other form. */
  #turn(at: number, isCompressed: boolean): boolean {
    const page = this.#pages[at] as ListPage;
    if (page instanceof CompressedPage === isCompressed) return false;
    this.#setPage(at, page instanceof CompressedPage ? page.texts() : new CompressedPage(plainPage(page)), 0);
    return true;
  }

  /** All texts, if they are packed in one page; null otherwise. */
  get only(): string | null {
    if (this.#pages.length > 1) return null;
    const page = this.#pages[0] ?? NO_TEXTS;
    if (page instanceof SealedText) return page.read();
    return typeof page === "string" ? page : null;
  }

  push(text: string, end: ListEnd, packedMax?: number): void {
    const at = end === "left" ? 0 : this.#pages.length - 1;
    const page = this.#size === 0 ? undefined : this.#page(at);
    if (page === undefined || packedBytes(page) + text.length >= PAGE_BYTES_MAX) {
      this.#replace(end === "left" ? 0 : this.#pages.length, 0, [text], packedMax);
    } else {
      const changed =
        end === "left"
          ? splice(page, PAGE_START, PAGE_START, [text], packedMax)
          : append(page, [text], packedMax);
      this.#setPage(at, changed, 1);
    }
  }

  /** Removes the text at an end; undefined when there is none. */
  pop(end: ListEnd): string | undefined {
    const at = end === "left" ? 0 : this.#pages.length - 1;
    if (this.#size === 0) return undefined;
    const page = this.#page(at);
    const reader = new TextReader(page);
    const count = this.#counts[at] as number;
    if (end === "right") for (let left = count - 1; left > 0; left--) reader.skip();
    const { at: start, apart } = reader;
    const text = reader.next();
    if (count === 1) this.#replace(at, 1, []);
    else this.#setPage(at, splice(page, { at: start, apart }, reader, []), -1);
    return text;
  }

  /** The text at `index`: 0 .. size-1. */
  get(index: number): string {
    const { page, before } = this.#find(index);
    const reader = new TextReader(this.#page(page));
    for (let left = index - before; left > 0; left--) reader.skip();
    return reader.next();
  }

  /** Puts another text at `index`: 0 .. size-1. */
  set(index: number, text: string, packedMax?: number): void {
    const { page, before } = this.#find(index);
    const texts = this.#textsOf(page);
    texts[index - before] = text;
    this.#replace(page, 1, texts, packedMax);
  }

  /** Adds `text` in front of what is at `index`: 0 .. size-1. */
  insert(index: number, text: string, packedMax?: number): void {
    const { page, before } = this.#find(index);
    const texts = this.#textsOf(page);
    texts.splice(index - before, 0, text);
    this.#replace(page, 1, texts, packedMax);
  }

  /** The texts from `first` to `last`, both included: 0 .. size-1. */
  range(first: number, last: number): string[] {
    const texts: string[] = [];
    if (first > last) return texts;
    let { page, before } = this.#find(first);
    while (texts.length <= last - first) {
      const reader = new TextReader(this.#page(page++));
      for (; before < first; before++) reader.skip();
      while (!reader.isAtEnd && texts.length <= last - first) texts.push(reader.next());
    }
    return texts;
  }

  /** Removes all texts but those from `first` to `last`, both included: 0 .. size-1. All if `first` is greater. */
  keep(first: number, last: number, packedMax?: number): void {
    if (first > last) {
      this.#replace(0, this.#pages.length, []);
      return;
    }
    const end = this.#find(last);
    this.#replace(
      end.page,
      this.#pages.length - end.page,
      this.#textsOf(end.page).slice(0, last - end.before + 1),
      packedMax,
    );
    const start = this.#find(first);
    this.#replace(0, start.page + 1, this.#textsOf(start.page).slice(first - start.before), packedMax);
  }

  /** Removes the texts at `places`, which ascend. */
  remove(places: readonly number[], packedMax?: number): void {
    const before = this.copy();
    this.#pages = [];
    this.#counts = [];
    this.#size = 0;
    this.#bytes = 0;
    this.#savedBytes = 0;
    if (this.#seals !== null) this.#seals = new PageSeals(LIST_PAGE_FORM, []);
    let index = 0;
    let next = 0;
    for (const [at, page] of before.#pages.entries()) {
      const end = index + (before.#counts[at] as number);
      if (next === places.length || (places[next] as number) >= end) {
        this.#add(page, end - index);
        index = end;
        continue;
      }
      const kept: string[] = [];
      for (const reader = new TextReader(plainPage(page)); index < end; index++) {
        if (index !== places[next]) kept.push(reader.next());
        else {
          reader.skip();
          next++;
        }
      }
      if (kept.length > 0) this.#addPlain(pack(kept, packedMax));
    }
  }

  /** The places of equal texts, in the order in which they are met. */
  *search({ text, from, skipped, countMax, looksMax }: ListSearch): Work<number[]> {
    const places: number[] = [];
    const isForward = from === "left";
    const pagesPerPiece = this.#savedBytes === 0 ? PAGES_PER_PIECE : COMPRESSED_PER_PIECE;
    let left = looksMax;
    let matchesLeft = skipped;
    let before = isForward ? 0 : this.#size;
    for (let turn = 0; turn < this.#pages.length && left > 0; turn++) {
      const at = isForward ? turn : this.#pages.length - 1 - turn;
      const count = this.#counts[at] as number;
      if (!isForward) before -= count;
      const found = matchesIn(this.#page(at), text, before);
      if (!isForward) found.reverse();
      for (const place of found) {
        const looks = isForward ? place - before + 1 : before + count - place;
        if (looks > left) return places;
        if (matchesLeft-- > 0) continue;
        places.push(place);
        if (places.length === countMax) return places;
      }
      left -= count;
      if (isForward) before += count;
      if ((turn + 1) % pagesPerPiece === 0) yield;
    }
    return places;
  }

  /** The list as it is now. Costs a reference for each page. */
  copy(): TextPages {
    const copy = new TextPages();
    copy.#pages = this.#pages.slice();
    copy.#counts = this.#counts.slice();
    copy.#size = this.#size;
    copy.#bytes = this.#bytes;
    copy.#savedBytes = this.#savedBytes;
    copy.#seals = this.#seals?.copy() ?? null;
    return copy;
  }

  /** Parts of `bytesMax` at most, or of one text, which {@link TextPages.join} puts together again. None is compressed. */
  *split(bytesMax: number): Generator<TextPages, void> {
    let part = new TextPages();
    for (const page of this.#pages) {
      if (part.#size > 0 && part.#bytes + plainBytes(page) > bytesMax) {
        yield part;
        part = new TextPages();
      }
      part.#addPlain(plainPage(page));
    }
    yield part;
  }

  /** Adds the part that follows. */
  join(next: TextPages): void {
    for (const [at, page] of next.#pages.entries()) this.#add(page, next.#counts[at] as number);
  }

  /** Adds everything that must be equal on all replicas. */
  digest(hash: TextHash): void {
    hash.number(this.#savedBytes);
    for (let at = 0; at < this.#pages.length; at++) {
      const page = this.#page(at);
      for (const text of typeof page === "string" ? [page] : page) hash.text(text);
    }
  }

  write(writer: ValueWriter): void {
    writer.varint(this.#pages.length);
    for (const page of this.#pages) writePacked(writer, plainPage(page));
  }

  /** Reads a list, or a part of one, that {@link TextPages.write} wrote. */
  static read(reader: ValueReader): TextPages {
    const list = new TextPages();
    for (let left = reader.count(2); left > 0; left--) {
      const page = readPacked(reader);
      if (countTexts(page) < 1) reader.fail("damaged list page");
      list.#addPlain(page);
    }
    return list;
  }

  /** The `count` texts of `page`. */
  static of(page: string, count: number): TextPages {
    const list = new TextPages();
    if (count > 0) list.#add(page, count);
    return list;
  }

  /** Where `index` is: its page, and how many texts are before that. Counts from the nearer end. */
  #find(index: number): { page: number; before: number } {
    if (index < this.#size / 2) {
      let before = 0;
      for (let page = 0; ; page++) {
        const count = this.#counts[page] as number;
        if (index < before + count) return { page, before };
        before += count;
      }
    }
    let before = this.#size;
    for (let page = this.#pages.length - 1; ; page--) {
      before -= this.#counts[page] as number;
      if (index >= before) return { page, before };
    }
  }

  #page(at: number): PackedTexts {
    return plainPage(this.#pages[at] as ListPage);
  }

  #textsOf(page: number): string[] {
    const texts: string[] = [];
    const reader = new TextReader(this.#page(page));
    while (!reader.isAtEnd) texts.push(reader.next());
    return texts;
  }

  /** Another page of `more` texts more. */
  #setPage(at: number, page: ListPage, more: number): void {
    const before = this.#pages[at] as ListPage;
    this.#bytes += plainBytes(page) - plainBytes(before);
    this.#savedBytes += savedBytes(page) - savedBytes(before);
    this.#seals?.count(before, -1);
    this.#seals?.count(page, 1);
    this.#pages[at] = page;
    this.#counts[at] = (this.#counts[at] as number) + more;
    this.#size += more;
  }

  #addPlain(page: PackedTexts): void {
    this.#add(page, countTexts(page));
  }

  #add(page: ListPage, count: number): void {
    this.#seals?.count(page, 1);
    this.#pages.push(page);
    this.#counts.push(count);
    this.#size += count;
    this.#bytes += plainBytes(page) + COUNT_BYTES;
    this.#savedBytes += savedBytes(page);
  }

  /** Adds many `texts` at the end, in pages of their own. */
  extend(texts: readonly string[], packedMax?: number): void {
    this.join(TextPages.#with(texts, packedMax));
  }

  static #with(texts: readonly string[], packedMax?: number): TextPages {
    const added = new TextPages();
    let start = 0;
    let bytes = 0;
    for (const [at, text] of texts.entries()) {
      if (at > start && bytes + text.length > PAGE_BYTES_MAX) {
        added.#addPlain(pack(texts.slice(start, at), packedMax));
        start = at;
        bytes = 0;
      }
      bytes += text.length + 1;
    }
    if (start < texts.length) added.#addPlain(pack(texts.slice(start), packedMax));
    return added;
  }

  /** Replaces `count` pages from `from` on by pages of `texts`, which are few. */
  #replace(from: number, count: number, texts: readonly string[], packedMax?: number): void {
    const added = TextPages.#with(texts, packedMax);
    for (let at = from; at < from + count; at++) {
      this.#size -= this.#counts[at] as number;
      this.#bytes -= plainBytes(this.#pages[at] as ListPage) + COUNT_BYTES;
      this.#savedBytes -= savedBytes(this.#pages[at] as ListPage);
      this.#seals?.count(this.#pages[at] as ListPage, -1);
    }
    if (this.#seals !== null) for (const page of added.#pages) this.#seals.count(page, 1);
    this.#size += added.#size;
    this.#bytes += added.#bytes;
    this.#pages.splice(from, count, ...added.#pages);
    this.#counts.splice(from, count, ...added.#counts);
  }
}

/** Places of texts that equal `text`, in ascending order; `before`: that of the first text. */
function matchesIn(page: PackedTexts, text: string, before: number): number[] {
  const places: number[] = [];
  const reader = new TextReader(page);
  for (let place = before; !reader.isAtEnd; place++) {
    if (reader.isNext(text)) places.push(place);
    reader.skip();
  }
  return places;
}
