/**
 * Members by name, each alone (a set) or with a value (a hash). A small table is one packed page, in the order in which
 * members came: that takes the least memory. A larger one has many pages, and stays so.
 */

import type { ValueReader, ValueWriter } from "../../../foundation/base/field-codec.ts";
import type { Random } from "../../../foundation/base/random.ts";
import { flatConcat } from "../flat-string.ts";
import type { PartVisitor } from "../memory-parts.ts";
import type { TextHash } from "../text-hash.ts";
import { PIECE_MEMBERS, type Work } from "../work.ts";
import {
  collectMembers,
  endOfMember,
  findMember,
  isSameText,
  type MemberPart,
  type MemberShape,
  memberAt,
  offsetOfName,
  withMember,
  withoutMember,
  withValue,
} from "./member-page.ts";
import { countTexts, type PackedTexts, readPacked, TextReader, writePacked } from "./packed-texts.ts";
import { type StoredNames, TablePages } from "./table-pages.ts";

const PAGES_PER_PIECE = PIECE_MEMBERS / 8;
/** What a table takes besides its page or pages. */
const TABLE_BYTES = 88;

/** What the members of a table are like. */
export interface TableShape extends MemberShape {
  /** A table with more members is large. */
  readonly smallMembersMax: number;
  /** So is one with a longer text. It must be packed with others: at most `PACKED_BYTES_MAX`. */
  readonly smallBytesMax: number;
}

export class TextTable {
  readonly shape: TableShape;
  /** 31 bits, equal on all replicas. */
  readonly seed: number;
  /** A small table is one packed page. */
  #members: string | TablePages = "";
  /** Number of members of a small one. */
  #smallSize = 0;

  constructor(shape: TableShape, seed: number) {
    this.shape = shape;
    this.seed = seed;
  }

  /** A large table whose parts are still to be joined. */
  static awaiting(shape: TableShape, seed: number): TextTable {
    return new TextTable(shape, seed).#with(TablePages.awaiting(shape, seed));
  }

  /** Number of members. */
  get size(): number {
    return typeof this.#members === "string" ? this.#smallSize : this.#members.size;
  }

  get isSmall(): boolean {
    return typeof this.#members === "string";
  }

  /** What it takes in memory. */
  get bytes(): number {
    return TABLE_BYTES + (typeof this.#members === "string" ? this.#members.length : this.#members.bytes);
  }

  visitParts(visit: PartVisitor): void {
    if (typeof this.#members !== "string") this.#members.visitParts(visit);
  }

  /** The part of that which lies outside the heap. */
  get sealedBytes(): number {
    return typeof this.#members === "string" ? 0 : this.#members.sealedBytes;
  }

  has(name: string): boolean {
    if (typeof this.#members !== "string") return this.#members.has(name);
    return findMember(this.#members, name, this.shape.width) !== null;
  }

  /** The value of a member; undefined when there is none. */
  get(name: string): string | undefined {
    if (typeof this.#members !== "string") return this.#members.get(name);
    return findMember(this.#members, name, this.shape.width)?.next();
  }

  /** Adds a member, or gives it another value. Returns whether it is new. */
  set(name: string, value = ""): boolean {
    if (typeof this.#members === "string") {
      const isNew = this.#setSmall(this.#members, name, value);
      if (isNew !== null) return isNew;
      this.#members = TablePages.of(this.shape, this.seed, this.#members);
    }
    return this.#members.set(name, value);
  }

  /**
   * As {@link TextTable.set} for each member of `run`, whose packed texts are short enough for a small table. Returns how many are new.
   * The table must have a {@link plainPage}.
   *
   * Programs usually write the fields of an object in the same order each time, so members that follow each other in the page too are replaced
   * in one piece. Consecutive new members are appended in one piece.
   */
  setPacked(run: string): number {
    const { width, smallMembersMax } = this.shape;
    const sizeBefore = this.size;
    let at = 0;
    while (at < run.length) {
      const page = this.#members as string;
      const first = at;
      const start = offsetOfName(page, 0, page.length, run, at, width);
      let end = start;
      if (start < page.length) {
        do {
          end = endOfMember(page, end, width);
          at = endOfMember(run, at, width);
        } while (at < run.length && end < page.length && isSameText(page, end, run, at));
      } else {
        if (this.#smallSize >= smallMembersMax) break;
        do at = endOfMember(run, at, width);
        while (
          ++this.#smallSize < smallMembersMax &&
          at < run.length &&
          offsetOfName(page, 0, page.length, run, at, width) === page.length &&
          offsetOfName(run, first, at, run, at, width) === at
        );
      }
      this.#members = flatConcat(page.slice(0, start) + run.slice(first, at), page.slice(end));
    }
    for (const rest = new TextReader(run.slice(at)); !rest.isAtEnd;)
      this.set(rest.next(), width === 1 ? "" : rest.next());
    return this.size - sizeBefore;
  }

  /** The only page of a small table, if it is all that a read or a write has to consider. Otherwise null. */
  get plainPage(): string | null {
    return typeof this.#members === "string" ? this.#members : null;
  }

  /** Removes a member. Returns whether there was one. */
  delete(name: string): boolean {
    if (typeof this.#members !== "string") return this.#members.delete(name);
    const changed = withoutMember(this.#members, name, this.shape.width);
    if (changed === null) return false;
    this.#members = changed as string;
    this.#smallSize--;
    return true;
  }

  /** Appends names, values, or both in turn, to `into`. */
  collect(into: string[], part: MemberPart): void {
    if (typeof this.#members !== "string") this.#members.collect(into, part);
    else collectMembers(this.#members, into, part, this.shape.width);
  }

  /** As {@link TextTable.collect}, a piece at a time. */
  *collecting(part: MemberPart): Work<string[]> {
    const texts: string[] = [];
    if (typeof this.#members === "string") {
      this.collect(texts, part);
      return texts;
    }
    for (let at = 0; at < this.#members.pageCount; at += PAGES_PER_PIECE) {
      this.#members.collect(texts, part, at, Math.min(at + PAGES_PER_PIECE, this.#members.pageCount));
      yield;
    }
    return texts;
  }

  /** All members with their values, some hundreds at a time. */
  *inPieces(): Generator<readonly string[], void> {
    const members = this.#members;
    const pages = typeof members === "string" ? 1 : members.pageCount;
    for (let at = 0; at < pages; at += PAGES_PER_PIECE) {
      const texts: string[] = [];
      if (typeof members === "string") this.collect(texts, "both");
      else members.collect(texts, "both", at, Math.min(at + PAGES_PER_PIECE, pages));
      yield texts;
    }
  }

  /** Some member with its value, each as likely as the others. Not of an empty table. */
  draw(random: Random): readonly string[] {
    if (typeof this.#members !== "string") return this.#members.draw(random);
    return memberAt(this.#members, random.nextBelow(this.#smallSize), this.shape.width) ?? [];
  }

  /**
   * Appends members with their values to `into`: all of a small table, else about `count`. Returns the cursor to go on
   * with, 0 after the last. Who is a member all the time is met, whatever changes between the calls.
   */
  scan(cursor: number, count: number, into: string[]): number {
    if (typeof this.#members !== "string") return this.#members.scan(cursor, count, into);
    this.collect(into, "both");
    return 0;
  }

  /** The table as it is now. Costs a reference for thousands of pages. */
  copy(): TextTable {
    return this.#with(typeof this.#members === "string" ? this.#members : this.#members.copy());
  }

  /** Parts of `bytesMax` at most, or of one member, which {@link TextTable.join} puts together again. */
  *split(bytesMax: number): Generator<TextTable, void> {
    if (typeof this.#members === "string") yield this.copy();
    else for (const part of this.#members.split(bytesMax)) yield this.#with(part);
  }

  /** Adds the part that follows. `stored`: if long names are in memory already. */
  join(next: TextTable, stored: StoredNames | null = null): void {
    if (typeof this.#members !== "string" && typeof next.#members !== "string")
      this.#members.join(next.#members, stored);
  }

  /** Adds all members of `other`, as if one by one. */
  *merge(other: TextTable): Work<void> {
    const texts = yield* other.collecting("both");
    const { width } = this.shape;
    for (let at = 0; at < texts.length; at += width) {
      this.set(texts[at] as string, width === 1 ? "" : (texts[at + 1] as string));
      if (at % PIECE_MEMBERS === 0) yield;
    }
  }

  /** Gives an empty table members, none of which comes twice. `values`: if it has some. */
  *fill(names: readonly string[], values: readonly string[] = []): Work<void> {
    if (names.length > this.shape.smallMembersMax)
      this.#members = yield* TablePages.with(this.shape, this.seed, names, values);
    else for (const [at, name] of names.entries()) this.set(name, values[at]);
  }

  /** Adds everything that must be equal on all replicas. */
  digest(hash: TextHash): void {
    hash.number(this.seed);
    if (typeof this.#members === "string") hash.text(this.#members);
    else this.#members.digest(hash);
  }

  write(writer: ValueWriter): void {
    writer.varint(this.seed);
    writer.bool(this.isSmall);
    if (typeof this.#members === "string") writePacked(writer, this.#members);
    else this.#members.write(writer);
  }

  /** Reads a table, or a part of one, that {@link TextTable.write} wrote. */
  static read(reader: ValueReader, shape: TableShape): TextTable {
    const table = new TextTable(shape, reader.varint());
    table.readMembers(reader);
    return table;
  }

  /** Gives an empty table the members that are stored behind its seed. */
  protected readMembers(reader: ValueReader): void {
    if (!reader.bool()) {
      this.#members = TablePages.read(reader, this.shape, this.seed);
      return;
    }
    const page: PackedTexts = readPacked(reader);
    this.#smallSize = countTexts(page) / this.shape.width;
    if (typeof page !== "string" || !Number.isInteger(this.#smallSize))
      reader.fail("damaged small collection");
    this.#members = page as string;
  }

  /** An empty table of the same class, shape and seed. */
  protected blank(): TextTable {
    return new TextTable(this.shape, this.seed);
  }

  #with(members: string | TablePages): TextTable {
    const table = this.blank();
    table.#members = members;
    table.#smallSize = this.#smallSize;
    return table;
  }

  /** Whether the member is new; null when the table does not stay small, and nothing was done. */
  #setSmall(page: string, name: string, value: string): boolean | null {
    const { width, smallMembersMax, smallBytesMax } = this.shape;
    if (Math.max(name.length, value.length) > smallBytesMax) return null;
    const found = findMember(page, name, width);
    if (found !== null) {
      if (width === 2) this.#members = withValue(page, found, value) as string;
      return false;
    }
    if (this.#smallSize >= smallMembersMax) return null;
    this.#members = withMember(page, name, value, this.shape) as string;
    this.#smallSize++;
    return true;
  }
}
