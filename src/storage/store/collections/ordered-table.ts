/**
 * Members with fields, in the order of their keys: entries of a stream by id, and whatever else is asked for in ranges.
 * They lie in short pages, so that adding at the end, removing at the start and finding a place cost the same in a table
 * of any size. A copy shares all pages, because these never change.
 *
 * Replicas have equal pages: a table is a result of its changes, and snapshots carry the pages as they are.
 */

import { assert } from "../../../foundation/base/assert.ts";
import type { ValueReader, ValueWriter } from "../../../foundation/base/field-codec.ts";
import type { PartVisitor } from "../memory-parts.ts";
import type { TextHash } from "../text-hash.ts";
import {
  appendMember,
  countMembers,
  emptyPage,
  type Fields,
  fieldsAt,
  fieldsIn,
  indexOf,
  membersOf,
  ORDERED_PAGE_FORM,
  type OrderedMember,
  type OrderedPage,
  pageBytes,
  placeOf,
  putMember,
  visitMembers,
  withoutKeys,
  withoutRange,
} from "./ordered-page.ts";
import { packedBytes, readPacked, writePacked } from "./packed-texts.ts";
import { PageSeals, SEALED_COLLECTION_BYTES_MIN } from "./page-seals.ts";

/** Where a page ends and another begins. */
export interface PageLimits {
  readonly membersMax: number;
  /** One member may be larger, and has a page of its own. */
  readonly bytesMax: number;
}

export class OrderedTable {
  readonly #limits: PageLimits;
  #pages: OrderedPage[] = [];
  /** The number of members. Only this class sets it. */
  size = 0;
  /** The memory that the pages take. Only this class sets it. */
  bytes = 0;
  /** null until the table has been large. */
  #seals: PageSeals<OrderedPage> | null = null;

  constructor(limits: PageLimits) {
    this.#limits = limits;
  }

  visitParts(visit: PartVisitor): void {
    for (const page of this.#pages) visit(page, pageBytes(page));
  }

  /** Bytes of the pages that lie outside the heap. */
  get sealedBytes(): number {
    return this.#seals?.sealedBytes ?? 0;
  }

  /** In order. */
  get pages(): readonly OrderedPage[] {
    return this.#pages;
  }

  get(key: string): Fields | undefined {
    const page = this.#pages[this.#pageOf(key)];
    return page === undefined ? undefined : fieldsIn(page, key);
  }

  /** The first member whose key is not smaller than `key`. */
  firstFrom(key: string): OrderedMember | undefined {
    let found: OrderedMember | undefined;
    this.ascend(key, (member) => {
      found = member;
      return false;
    });
    return found;
  }

  /** The last member whose key is not greater than `key`. */
  lastUpTo(key: string): OrderedMember | undefined {
    let found: OrderedMember | undefined;
    this.descend(key, (member) => {
      found = member;
      return false;
    });
    return found;
  }

  /** Visits members from `key` on, until `visit` returns false. The table must not change meanwhile. */
  ascend(key: string, visit: (member: OrderedMember) => boolean): void {
    for (let at = Math.max(0, this.#pageOf(key)); at < this.#pages.length; at++) {
      if (!visitMembers(this.#pages[at] as OrderedPage, key, visit)) return;
    }
  }

  /** Likewise from `key` back. */
  descend(key: string, visit: (member: OrderedMember) => boolean): void {
    for (let at = this.#pageOf(key); at >= 0; at--) {
      for (const member of membersOf(this.#pages[at] as OrderedPage).reverse()) {
        if (member.key <= key && !visit(member)) return;
      }
    }
  }

  /** Adds a member whose key is greater than all others. */
  append(key: string, fields: Fields): void {
    const at = this.#pages.length - 1;
    const last = this.#pages[at];
    if (last !== undefined && this.#fits(last, fields)) this.#setPage(at, appendMember(last, key, fields));
    else this.#insertPage(at + 1, appendMember(emptyPage(key, fields, last), key, fields));
    this.size++;
  }

  /** Adds a member, or gives it other fields. Returns those that it had. */
  set(key: string, fields: Fields): Fields | undefined {
    const at = this.#pageOf(key);
    const page = this.#pages[at];
    if (page === undefined) return void this.#prepend({ key, fields });
    const place = placeOf(page, key);
    const before = fieldsAt(page, place);
    if (!place.isFound) this.size++;
    if (place.isAtEnd && !this.#fits(page, fields)) {
      this.#insertPage(at + 1, appendMember(emptyPage(key, fields, page), key, fields));
    } else {
      this.#setPage(at, putMember(page, place, { key, fields }));
      this.#divide(at);
    }
    return before;
  }

  /** Removes a member. Returns whether there was one. */
  delete(key: string): boolean {
    return this.take(key) !== undefined;
  }

  /** Removes a member, and returns its fields. */
  take(key: string): Fields | undefined {
    const at = this.#pageOf(key);
    const page = this.#pages[at];
    const place = page === undefined ? null : placeOf(page, key);
    if (page === undefined || place === null || !place.isFound) return undefined;
    const fields = fieldsAt(page, place);
    this.size--;
    if (page.count === 1) this.#removePages(at, 1);
    else this.#setPage(at, putMember(page, place, null));
    return fields;
  }

  /** Removes many members, which exist and are in order: each page is written anew once. */
  deleteAll(keys: readonly string[]): void {
    const removed = new Set(keys);
    for (let next = 0; next < keys.length;) {
      const at = this.#pageOf(keys[next] as string);
      const page = this.#pages[at] as OrderedPage;
      const left = withoutKeys(page, removed);
      assert(left.count < page.count, "all members to be removed exist");
      next += page.count - left.count;
      this.size -= page.count - left.count;
      if (left.count > 0) this.#setPage(at, left);
      else this.#removePages(at, 1);
    }
  }

  /** Removes the first page with all its members. */
  deleteFirstPage(): void {
    this.size -= this.#pages[0]?.count ?? 0;
    this.#removePages(0, 1);
  }

  /** Removes the members from `from` on whose keys are smaller than `to`. */
  deleteRange(from: string, to: string): void {
    if (from >= to) return;
    const start = Math.max(0, this.#pageOf(from));
    const left: OrderedPage[] = [];
    let end = start;
    for (; end < this.#pages.length && (this.#pages[end] as OrderedPage).first < to; end++) {
      const page = this.#pages[end] as OrderedPage;
      const next = this.#pages[end + 1];
      this.size -= page.count;
      if (page.first >= from && next !== undefined && next.first <= to) continue;
      const rest = withoutRange(page, from, to);
      this.size += rest.count;
      if (rest.count > 0) left.push(rest);
    }
    const [only] = left;
    if (end === start + 1 && only !== undefined) {
      this.#setPage(start, only);
      return;
    }
    this.#removePages(start, end - start);
    for (const [at, page] of left.entries()) this.#insertPage(start + at, page);
  }

  /** How many members from `from` on have keys smaller than `to`. */
  countRange(from: string, to: string): number {
    let count = 0;
    if (from >= to) return count;
    for (let at = Math.max(0, this.#pageOf(from)); at < this.#pages.length; at++) {
      const page = this.#pages[at] as OrderedPage;
      if (page.first >= to) break;
      const next = this.#pages[at + 1];
      const end = next !== undefined && next.first <= to ? page.count : indexOf(page, to);
      count += end - indexOf(page, from);
    }
    return count;
  }

  /** The table as it is now. Costs a reference for each page. */
  copy(): OrderedTable {
    const copy = new OrderedTable(this.#limits);
    copy.#pages = this.#pages.slice();
    copy.size = this.size;
    copy.bytes = this.bytes;
    copy.#seals = this.#seals?.copy() ?? null;
    return copy;
  }

  /** Adds a page behind all others. */
  addPage(page: OrderedPage): void {
    this.size += page.count;
    this.#insertPage(this.#pages.length, page);
  }

  /** Adds everything that must be equal on all replicas. */
  digest(hash: TextHash): void {
    hash.number(this.#pages.length);
    for (const { first, names, texts } of this.#pages) {
      hash.text(first);
      for (const list of [names, typeof texts === "string" ? [texts] : texts]) {
        hash.number(list.length);
        for (const text of list) hash.text(text);
      }
    }
  }

  write(writer: ValueWriter): void {
    writer.varint(this.#pages.length);
    let before: readonly string[] = [];
    for (const { first, names, texts } of this.#pages) {
      const isSame = names.length === before.length && names.every((name, at) => name === before[at]);
      writer.latin1(first);
      writer.bool(isSame);
      if (!isSame) {
        writer.varint(names.length);
        for (const name of names) writer.latin1(name);
      }
      before = names;
      writePacked(writer, texts);
    }
  }

  static read(reader: ValueReader, limits: PageLimits): OrderedTable {
    const table = new OrderedTable(limits);
    let names: readonly string[] = [];
    for (let left = reader.count(4); left > 0; left--) {
      const first = reader.latin1();
      if (!reader.bool()) names = Array.from({ length: reader.count(1) }, () => reader.latin1());
      const page = { first, count: 0, names, texts: readPacked(reader) };
      const count = countMembers(page);
      if (count < 1) reader.fail("damaged collection page");
      table.addPage({ ...page, count });
    }
    return table;
  }

  /** The page that has `key` if any has; -1: it comes before all. */
  #pageOf(key: string): number {
    let low = 0;
    let high = this.#pages.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#pages[middle] as OrderedPage).first <= key) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }

  /** Whether one more member still belongs to `page`. */
  #fits({ count, texts }: OrderedPage, fields: Fields): boolean {
    let bytes = packedBytes(texts);
    for (const field of fields) bytes += field.length + 1;
    return count < this.#limits.membersMax && bytes <= this.#limits.bytesMax;
  }

  /** Adds a member before all others: to the first page while that is no more than half full. */
  #prepend(member: OrderedMember): void {
    const { membersMax, bytesMax } = this.#limits;
    const [page] = this.#pages;
    const isShort =
      page !== undefined && page.count * 2 < membersMax && packedBytes(page.texts) * 2 < bytesMax;
    if (isShort) this.#removePages(0, 1);
    this.#insertMembers(0, isShort ? [member, ...membersOf(page)] : [member]);
    this.size++;
  }

  /** Makes several pages of one that has become too large. */
  #divide(at: number): void {
    const { membersMax, bytesMax } = this.#limits;
    const page = this.#pages[at] as OrderedPage;
    if (page.count === 1 || (page.count <= membersMax && packedBytes(page.texts) <= bytesMax)) return;
    this.#removePages(at, 1);
    this.#insertMembers(at, membersOf(page));
  }

  /** Makes pages of `members`, half full so that there is room between them. */
  #insertMembers(at: number, members: readonly OrderedMember[]): void {
    const { membersMax, bytesMax } = this.#limits;
    let next = at;
    let page: OrderedPage | undefined;
    for (const { key, fields } of members) {
      const isFull =
        page !== undefined && (page.count * 2 >= membersMax || packedBytes(page.texts) * 2 >= bytesMax);
      if (page !== undefined && isFull) this.#insertPage(next++, page);
      if (page === undefined || isFull) page = emptyPage(key, fields, page);
      page = appendMember(page, key, fields);
    }
    if (page !== undefined) this.#insertPage(next, page);
  }

  #insertPage(at: number, page: OrderedPage): void {
    if (at === this.#pages.length) this.#pages.push(page);
    else this.#pages.splice(at, 0, page);
    this.bytes += pageBytes(page);
    this.#seals?.count(page, 1);
    this.#seal();
  }

  #setPage(at: number, page: OrderedPage): void {
    this.bytes += pageBytes(page) - pageBytes(this.#pages[at] as OrderedPage);
    this.#seals?.count(this.#pages[at] as OrderedPage, -1);
    this.#seals?.count(page, 1);
    this.#pages[at] = page;
    this.#seal();
  }

  #removePages(at: number, count: number): void {
    for (const page of this.#pages.splice(at, count)) {
      this.bytes -= pageBytes(page);
      this.#seals?.count(page, -1);
    }
    this.#seal();
  }

  #seal(): void {
    if (this.#seals === null && this.bytes < SEALED_COLLECTION_BYTES_MIN) return;
    this.#seals ??= new PageSeals(ORDERED_PAGE_FORM, this.#pages);
    this.#seals.sweep(this.#pages);
  }
}
