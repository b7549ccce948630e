/**
 * Members in many short pages, spread by linear hashing: pages are added and removed one at a time, so that no change
 * ever moves more than two of them, and a table of any size grows without a pause. A copy shares all pages, because
 * these never change.
 *
 * Replicas must have equal pages, because answers follow their order. So a table is a result of its seed and its
 * changes, and snapshots carry the pages as they are.
 */

import type { ValueReader, ValueWriter } from "../../../foundation/base/field-codec.ts";
import type { Random } from "../../../foundation/base/random.ts";
import type { PartVisitor } from "../memory-parts.ts";
import type { TextHash } from "../text-hash.ts";
import { PIECE_MEMBERS, type Work } from "../work.ts";
import { BlockList } from "./block-list.ts";
import {
  collectMembers,
  findMember,
  type MemberPart,
  type MemberShape,
  type MemberWidth,
  memberAt,
  withMember,
  withoutMember,
  withValue,
} from "./member-page.ts";
import {
  append,
  countTexts,
  NO_TEXTS,
  type PackedTexts,
  pack,
  packedBytes,
  readPacked,
  writePacked,
} from "./packed-texts.ts";
import { hashText, reversedBits } from "./table-hash.ts";

/** Members of a page on average, at most: beyond, pages are added. */
const PAGE_MEMBERS = 8;
/** A table that grows has one page up to here: records with a few long values keep the order of their fields. */
const ONE_PAGE_MEMBERS_MAX = 16;
/** Below this many on average pages are removed. */
const PAGE_MEMBERS_MIN = 3;
/** More than any page has: chance spreads the members. */
const PAGE_MEMBERS_LIMIT = 64;
/** What the list of pages takes itself, with what refers to it. */
const LIST_BYTES = 232;
const HASHES = 2 ** 32;

/** Gives the name of a member as the text that it is in memory already. */
export type StoredNames = (name: string, value: string) => string;

export class TablePages {
  readonly #shape: MemberShape;
  readonly #width: MemberWidth;
  readonly #seed: number;
  readonly #pages: BlockList;
  #size = 0;
  /** What the pages take. */
  #bytes = 0;
  /** Of a part: its first page belongs to the last one of the part before. */
  #continues = false;

  private constructor(shape: MemberShape, seed: number, pages = new BlockList()) {
    this.#shape = shape;
    this.#width = shape.width;
    this.#seed = seed;
    this.#pages = pages;
  }

  /** A table with the members of `page`. */
  static of(shape: MemberShape, seed: number, page: PackedTexts): TablePages {
    const table = new TablePages(shape, seed);
    table.#add(page);
    table.#grow();
    return table;
  }

  /** A table whose pages are still to be joined. */
  static awaiting(shape: MemberShape, seed: number): TablePages {
    return new TablePages(shape, seed);
  }

  /** A table of members, none of which comes twice. Each page is made once. `values`: of a table that has some. */
  static *with(
    shape: MemberShape,
    seed: number,
    names: readonly string[],
    values: readonly string[],
  ): Work<TablePages> {
    const count = Math.max(1, Math.ceil(names.length / PAGE_MEMBERS));
    const pageOf = new Uint32Array(names.length);
    // Where the members of each page begin when all are in the order of their pages.
    const starts = new Uint32Array(count + 1);
    for (let at = 0; at < names.length; at++) {
      const page = addressOf(hashText(names[at] as string, seed), count);
      pageOf[at] = page;
      starts[page + 1] = (starts[page + 1] as number) + 1;
      if (at % PIECE_MEMBERS === 0) yield;
    }
    for (let page = 0; page < count; page++)
      starts[page + 1] = (starts[page + 1] as number) + (starts[page] as number);
    const next = starts.slice();
    const inPages = new Uint32Array(names.length);
    for (let at = 0; at < names.length; at++) {
      const page = pageOf[at] as number;
      const place = next[page] as number;
      inPages[place] = at;
      next[page] = place + 1;
      if (at % (8 * PIECE_MEMBERS) === 0) yield;
    }
    const table = new TablePages(shape, seed);
    for (let page = 0; page < count; page++) {
      const texts: string[] = [];
      for (let place = starts[page] as number; place < (starts[page + 1] as number); place++) {
        const at = inPages[place] as number;
        texts.push(names[at] as string);
        if (shape.width === 2) texts.push(values[at] as string);
      }
      table.#add(table.#pack(texts));
      if (page % (PIECE_MEMBERS / PAGE_MEMBERS) === 0) yield;
    }
    return table;
  }

  /** Number of members. */
  get size(): number {
    return this.#size;
  }

  /** What it takes in memory. */
  get bytes(): number {
    return LIST_BYTES + this.#bytes;
  }

  visitParts(visit: PartVisitor): void {
    this.#pages.visitParts(visit);
  }

  get sealedBytes(): number {
    return this.#pages.sealedBytes;
  }

  has(name: string): boolean {
    return findMember(this.#pageAt(this.#placeOf(name)), name, this.#width) !== null;
  }

  get(name: string): string | undefined {
    return findMember(this.#pageAt(this.#placeOf(name)), name, this.#width)?.next();
  }

  /** Returns whether the member is new. */
  set(name: string, value: string): boolean {
    const at = this.#placeOf(name);
    const page = this.#pageAt(at);
    const found = findMember(page, name, this.#width);
    if (found !== null) {
      if (this.#width === 2) this.#setPage(at, withValue(page, found, value), page);
      return false;
    }
    this.#setPage(at, withMember(page, name, value, this.#shape), page);
    this.#size++;
    this.#grow();
    return true;
  }

  /** Returns whether there was such a member. */
  delete(name: string): boolean {
    const at = this.#placeOf(name);
    const before = this.#pageAt(at);
    const page = withoutMember(before, name, this.#width);
    if (page === null) return false;
    this.#setPage(at, page, before);
    this.#size--;
    this.#shrink();
    return true;
  }

  /** How many there are. */
  get pageCount(): number {
    return this.#pages.length;
  }

  /** `from`, `end`: of the pages; all if left out. */
  collect(into: string[], part: MemberPart, from = 0, end = this.#pages.length): void {
    for (let at = from; at < end; at++) collectMembers(this.#pageAt(at), into, part, this.#width);
  }

  /** Some member with its value, each as likely as the others. Not of an empty table. */
  draw(random: Random): readonly string[] {
    for (;;) {
      const page = this.#pageAt(random.nextBelow(this.#pages.length));
      // A place that this page lacks is drawn again. So members of full pages are not drawn less often.
      const member = memberAt(page, random.nextBelow(PAGE_MEMBERS_LIMIT), this.#width);
      if (member !== null) return member;
    }
  }

  /**
   * Appends about `count` members with their values to `into`. Returns the cursor to go on with, 0 after the last. Who is
   * a member all the time is met, whatever changes between the calls.
   *
   * Members are met by their hashes, read from the lowest bit up. A page holds one range of this order, and pages that
   * come and go only divide and unite such ranges.
   */
  scan(cursor: number, count: number, into: string[]): number {
    const wanted = into.length + count * this.#width;
    let position = cursor % HASHES;
    do {
      const at = addressOf(reversedBits(position), this.#pages.length);
      collectMembers(this.#pageAt(at), into, "both", this.#width);
      const range = HASHES / 2 ** this.#bitsOf(at);
      position = (Math.floor(position / range) + 1) * range;
    } while (position < HASHES && into.length < wanted);
    return position % HASHES;
  }

  /** The table as it is now. Costs a reference for thousands of pages. */
  copy(): TablePages {
    const copy = new TablePages(this.#shape, this.#seed, this.#pages.copy());
    copy.#size = this.#size;
    copy.#bytes = this.#bytes;
    return copy;
  }

  /** Parts of `bytesMax` at most, or of one member, which {@link TablePages.join} puts together again. */
  *split(bytesMax: number): Generator<TablePages, void> {
    let part = this.#part();
    // Without an iterator, whose garbage would stop a sender more often.
    for (let at = 0; at < this.#pages.length; at++) {
      const page = this.#pageAt(at);
      const bytes = packedBytes(page);
      if (part.#size > 0 && part.#bytes + bytes > bytesMax) {
        yield part;
        part = this.#part();
      }
      part.#add(bytes > bytesMax ? NO_TEXTS : page);
      if (bytes <= bytesMax) continue;
      for (const member of this.#membersOf(page)) {
        if (part.#size > 0 && part.#bytes + packedBytes(member) > bytesMax) {
          yield part;
          part = this.#part();
          part.#add(NO_TEXTS);
          part.#continues = true;
        }
        part.#extend(member);
      }
    }
    yield part;
  }

  /** Adds the part that follows. `stored`: if long names are in memory already. */
  join(next: TablePages, stored: StoredNames | null = null): void {
    for (let at = 0; at < next.#pages.length; at++) {
      const joined = next.#pageAt(at);
      const page = stored === null || typeof joined === "string" ? joined : this.#sharing(joined, stored);
      if (at === 0 && next.#continues) this.#extend(page);
      else this.#add(page);
    }
  }

  /** Adds everything that must be equal on all replicas, but for the seed. */
  digest(hash: TextHash): void {
    hash.number(this.#pages.length);
    for (const page of this.#pages) {
      for (const text of typeof page === "string" ? [page] : page) hash.text(text);
    }
  }

  write(writer: ValueWriter): void {
    writer.bool(this.#continues);
    writer.varint(this.#pages.length);
    for (let at = 0; at < this.#pages.length; at++) writePacked(writer, this.#pageAt(at));
  }

  /** Reads a table, or a part of one, that {@link TablePages.write} wrote. */
  static read(reader: ValueReader, shape: MemberShape, seed: number): TablePages {
    const table = new TablePages(shape, seed);
    table.#continues = reader.bool();
    for (let left = reader.count(2); left > 0; left--) {
      const page = readPacked(reader);
      const texts = countTexts(page);
      if (texts < 0 || texts % shape.width !== 0) reader.fail("damaged collection page");
      table.#add(page, texts);
    }
    return table;
  }

  /** `page` with long names that are those of `stored`. */
  #sharing(page: PackedTexts, stored: StoredNames): PackedTexts {
    const texts: string[] = [];
    collectMembers(page, texts, "both", this.#width);
    for (let at = 0; at < texts.length; at += this.#width)
      texts[at] = stored(texts[at] as string, texts[at + 1] as string);
    return this.#pack(texts);
  }

  #part(): TablePages {
    return new TablePages(this.#shape, this.#seed);
  }

  *#membersOf(page: PackedTexts): Generator<PackedTexts, void> {
    const texts: string[] = [];
    collectMembers(page, texts, "both", this.#width);
    for (let at = 0; at < texts.length; at += this.#width)
      yield this.#pack(texts.slice(at, at + this.#width));
  }

  #add(page: PackedTexts, texts = countTexts(page)): void {
    this.#pages.push(page);
    this.#size += texts / this.#width;
    this.#bytes += packedBytes(page);
  }

  /** Adds `members` to the last page. */
  #extend(members: PackedTexts): void {
    const last = this.#pages.length - 1;
    const texts: string[] = [];
    collectMembers(members, texts, "both", this.#width);
    this.#setPage(last, append(this.#pageAt(last), texts, this.#shape.packedBytesMax));
    this.#size += texts.length / this.#width;
  }

  #pageAt(at: number): PackedTexts {
    return this.#pages.get(at);
  }

  #setPage(at: number, page: PackedTexts, before = this.#pageAt(at)): void {
    this.#bytes += packedBytes(page) - packedBytes(before);
    this.#pages.set(at, page);
  }

  #placeOf(name: string): number {
    return addressOf(hashText(name, this.#seed), this.#pages.length);
  }

  /** How many bits the hashes of a page have in common. */
  #bitsOf(at: number): number {
    const pages = this.#pages.length;
    const mask = maskOf(pages);
    const half = (mask + 1) / 2;
    const isDivided = at >= half || at + half < pages;
    return 32 - Math.clz32(mask) - (isDivided ? 0 : 1);
  }

  /** Divides one page after the other until they are short enough. */
  #grow(): void {
    while (this.#size > Math.max(ONE_PAGE_MEMBERS_MAX, this.#pages.length * PAGE_MEMBERS)) {
      const added = this.#pages.length;
      const divided = added & (maskOf(added + 1) >>> 1);
      const texts: string[] = [];
      collectMembers(this.#pageAt(divided), texts, "both", this.#width);
      this.#pages.push(NO_TEXTS);
      this.#bytes += packedBytes(NO_TEXTS);
      const staying: string[] = [];
      const moving: string[] = [];
      for (let at = 0; at < texts.length; at += this.#width) {
        const isMoving = this.#placeOf(texts[at] as string) === added;
        (isMoving ? moving : staying).push(...texts.slice(at, at + this.#width));
      }
      this.#setPage(divided, this.#pack(staying));
      this.#setPage(added, this.#pack(moving));
    }
  }

  /** The same in reverse. */
  #shrink(): void {
    while (this.#pages.length > 1 && this.#size < this.#pages.length * PAGE_MEMBERS_MIN) {
      const into = (this.#pages.length - 1) & (maskOf(this.#pages.length) >>> 1);
      const page = this.#pages.pop() ?? NO_TEXTS;
      const texts: string[] = [];
      collectMembers(page, texts, "both", this.#width);
      this.#bytes -= packedBytes(page);
      this.#setPage(into, append(this.#pageAt(into), texts, this.#shape.packedBytesMax));
    }
  }

  #pack(texts: readonly string[]): PackedTexts {
    return pack(texts, this.#shape.packedBytesMax);
  }
}

/** The page of a hash: that of its lowest bits, of as many as there are pages for. */
function addressOf(hash: number, pages: number): number {
  const mask = maskOf(pages);
  const at = (hash & mask) >>> 0;
  return at < pages ? at : at & (mask >>> 1);
}

/** As many ones as the highest of so many places has digits in binary. */
function maskOf(places: number): number {
  return (1 << (32 - Math.clz32(places - 1))) - 1;
}
