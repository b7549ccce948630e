/** A stream: entries in the order of their ids, and the groups of consumers that read them. */

import type { ValueReader, ValueWriter } from "../../../foundation/base/field-codec.ts";
import type { PartVisitor } from "../memory-parts.ts";
import type { TextHash } from "../text-hash.ts";
import { type Fields, keyAt, type OrderedPage, pageBytes } from "./ordered-page.ts";
import { OrderedTable, type PageLimits } from "./ordered-table.ts";
import { GROUP_PAGES, incremented, StreamGroups } from "./stream-groups.ts";
import { FIRST_ID, LAST_ID, type StreamId } from "./stream-id.ts";

/** As Redis has it by default: who trims approximately removes whole pages. */
export const ENTRY_PAGES: PageLimits = { membersMax: 100, bytesMax: 4_096 };
/** What a stream takes besides its pages. */
const STREAM_BYTES = 320;

/** What is to be removed at the start. */
export interface Trimming {
  /** How many entries may stay; or the smallest id that does. */
  readonly keep: number | StreamId;
  /** Whole pages only. */
  readonly isApproximate: boolean;
  /** Likewise, but so many entries at once, whatever lies on a page. */
  readonly groupOf?: number | undefined;
  /** Entries to be removed at most; 0: no limit. */
  readonly limit: number;
}

export class Stream {
  #entries: OrderedTable;
  #groups: StreamGroups;
  /** Of a part: it belongs to the one before. */
  #continues = false;
  /** The greatest id that it ever had, or was told to go on from. */
  lastId: StreamId = FIRST_ID;
  /** Entries that were ever added. */
  entriesAdded = 0;
  /** The greatest id that was removed from between others. */
  maxDeletedId: StreamId = FIRST_ID;

  constructor(entries = new OrderedTable(ENTRY_PAGES), groups = new StreamGroups()) {
    this.#entries = entries;
    this.#groups = groups;
  }

  get length(): number {
    return this.#entries.size;
  }

  /** The stream itself, its entries, and whatever its groups consist of: so it is never empty. */
  get size(): number {
    return (this.#continues ? 0 : 1) + this.#entries.size + this.#groups.table.size;
  }

  get bytes(): number {
    return STREAM_BYTES + this.#entries.bytes + this.#groups.table.bytes;
  }

  get entries(): OrderedTable {
    return this.#entries;
  }

  get groups(): StreamGroups {
    return this.#groups;
  }

  /** The id of its first entry; {@link FIRST_ID} if there is none. */
  get firstId(): StreamId {
    return this.#entries.firstFrom("")?.key ?? FIRST_ID;
  }

  /** Adds an entry. Its id is greater than the last one. */
  add(id: StreamId, fields: Fields): void {
    this.#entries.append(id, fields);
    this.lastId = id;
    this.entriesAdded = incremented(this.entriesAdded);
  }

  /** Removes an entry. Returns whether there was one. */
  delete(id: StreamId): boolean {
    if (!this.#entries.delete(id)) return false;
    if (id > this.maxDeletedId) this.maxDeletedId = id;
    return true;
  }

  /** Returns how many entries it has removed. */
  trim({ keep, isApproximate, groupOf, limit }: Trimming): number {
    if (groupOf !== undefined) return this.#trimGroups(keep, groupOf, limit);
    const entries = this.#entries;
    const before = entries.size;
    for (;;) {
      const [page] = entries.pages;
      if (page === undefined || (typeof keep === "number" && entries.size <= keep)) break;
      if (limit > 0 && before - entries.size + page.count > limit) break;
      const end = this.#endOfRemoved(page, keep);
      if (end === null) {
        entries.deleteFirstPage();
        continue;
      }
      if (!isApproximate) entries.deleteRange("", end);
      break;
    }
    return before - entries.size;
  }

  #trimGroups(keep: number | StreamId, groupOf: number, limit: number): number {
    const before = this.length;
    let count = 0;
    /** The first entry behind the last whole group. */
    let end: StreamId = FIRST_ID;
    this.#entries.ascend(FIRST_ID, ({ key }) => {
      if (count % groupOf === 0) end = key;
      const isKept = typeof keep === "string" ? key >= keep : before - count <= keep;
      if (isKept || (limit > 0 && count === limit)) return false;
      count++;
      return true;
    });
    this.#entries.deleteRange("", count === before ? LAST_ID : end);
    return before - this.length;
  }

  /** The first id of the first page that stays; null: none does. */
  #endOfRemoved(page: OrderedPage, keep: number | StreamId): StreamId | null {
    if (typeof keep === "string") return keyAt(page, page.count - 1) < keep ? null : keep;
    const removed = this.#entries.size - keep;
    return page.count <= removed ? null : keyAt(page, removed);
  }

  visitParts(visit: PartVisitor): void {
    this.#entries.visitParts(visit);
    this.#groups.table.visitParts(visit);
  }

  /** The stream as it is now. Costs a reference for each page. */
  copy(): Stream {
    return this.#withHeader(new Stream(this.#entries.copy(), new StreamGroups(this.#groups.table.copy())));
  }

  /** Parts of `bytesMax` at most, or of one member, which {@link Stream.join} puts together again. */
  *split(bytesMax: number): Generator<Stream, void> {
    let part = this.#withHeader(new Stream());
    for (const table of [this.#entries, this.#groups.table]) {
      for (const page of table.pages) {
        if (part.bytes + pageBytes(page) > bytesMax && part.#entries.size + part.#groups.table.size > 0) {
          yield part;
          part = this.#withHeader(new Stream());
          part.#continues = true;
        }
        (table === this.#entries ? part.#entries : part.#groups.table).addPage(page);
      }
    }
    yield part;
  }

  /** Adds the part that follows, or everything of a whole stream to an empty one. */
  join(next: Stream): void {
    if (!next.#continues) {
      this.lastId = next.lastId;
      this.entriesAdded = next.entriesAdded;
      this.maxDeletedId = next.maxDeletedId;
    }
    for (const page of next.#entries.pages) this.#entries.addPage(page);
    for (const page of next.#groups.table.pages) this.#groups.table.addPage(page);
    this.#groups.forgetCounts();
  }

  /** Adds everything that must be equal on all replicas. */
  digest(hash: TextHash): void {
    hash.text(this.lastId);
    hash.text(this.maxDeletedId);
    hash.number(this.entriesAdded);
    this.#entries.digest(hash);
    this.#groups.table.digest(hash);
  }

  write(writer: ValueWriter): void {
    writer.bool(this.#continues);
    writer.latin1(this.lastId);
    writer.latin1(this.maxDeletedId);
    writer.varint(this.entriesAdded);
    this.#entries.write(writer);
    this.#groups.table.write(writer);
  }

  /** Reads a stream, or a part of one, that {@link Stream.write} wrote. */
  static read(reader: ValueReader): Stream {
    const stream = new Stream();
    stream.#continues = reader.bool();
    stream.lastId = reader.latin1(LAST_ID.length);
    stream.maxDeletedId = reader.latin1(LAST_ID.length);
    stream.entriesAdded = reader.varint();
    stream.#entries = OrderedTable.read(reader, ENTRY_PAGES);
    stream.#groups = new StreamGroups(OrderedTable.read(reader, GROUP_PAGES));
    return stream;
  }

  /** Returns `stream` with the ids and counters of this one. */
  #withHeader(stream: Stream): Stream {
    stream.#continues = this.#continues;
    stream.lastId = this.lastId;
    stream.maxDeletedId = this.maxDeletedId;
    stream.entriesAdded = this.entriesAdded;
    return stream;
  }
}
