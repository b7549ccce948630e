/**
 * Members with a score each, which order them. A small set is nothing but its {@link MemberOrder}, and finds a member by
 * looking at all. A larger one also has a {@link TextTable} that knows the score of each name.
 *
 * Replicas need equal tables, but not equal orders: an order follows from the table, and is made of it where nobody told it. To
 * tell it costs bytes and spares a replica nearly all its work, so snapshots do, and backups do not.
 */

import { scoreDigits } from "../../../foundation/base/double-text.ts";
import {
  readValue,
  type ValueReader,
  type ValueWriter,
  writeValue,
} from "../../../foundation/base/field-codec.ts";
import type { PartVisitor } from "../memory-parts.ts";
import { TextHash } from "../text-hash.ts";
import { PIECE_MEMBERS, type Work } from "../work.ts";
import { MemberOrder } from "./member-order.ts";
import {
  leafBytes,
  leafOf,
  MEMBER_BYTES,
  type MemberVisitor,
  memberBytes,
  SHARED_BYTES_MIN,
  singles,
} from "./order-leaf.ts";
import { countTexts, type PackedTexts, packedBytes, readPacked, writePacked } from "./packed-texts.ts";
import { isScoreText, scoreOf, scoreText } from "./score-text.ts";
import { type TableShape, TextTable } from "./text-table.ts";

/** A set with more members, or a longer one, is large, and stays so. */
const SMALL_MEMBERS_MAX = 128;
const SMALL_NAME_BYTES_MAX = 64;
const SCORES: TableShape = {
  width: 2,
  packedBytesMax: SHARED_BYTES_MIN - 1,
  smallMembersMax: 0,
  smallBytesMax: 0,
};
/** What a set takes besides its members. */
const SET_BYTES = 160;
/** The bytes of its table that one step of verifying the order covers. */
const VERIFIED_PART_BYTES = 16 * 1024;

/** What is told of a set, as it is stored: a large one with its members or some of them; a small one; some of the order of a large one, whose table follows; some of that table. */
const MEMBERS = 0;
const SMALL = 1;
const ORDER = 2;
const TABLE = 3;

/** What a name, or a score as a text, adds to a set at most. */
export function bytesInSortedSet(text: string): number {
  return text.length >= SHARED_BYTES_MIN ? text.length + 60 : 2 * text.length + MEMBER_BYTES;
}

/** Members and their scores, at the same places. */
export interface ScoredMembers {
  readonly names: string[];
  readonly scores: number[];
}

export class SortedSet {
  /** A text: the only leaf, which is all that a small set needs. null: of a part, or not needed since the set was read. */
  #order: MemberOrder | string | null = "";
  /** Scores by name. While the set is small, only the seed for them. */
  #scores: TextTable | number;
  /** The number of members. Only this class sets it. */
  size = 0;
  /** What the order takes, whether or not it is made. */
  #orderBytes = 0;

  /** `seed`: 31 bits, equal on all replicas. */
  constructor(seed: number) {
    this.#scores = seed;
  }

  get shape(): TableShape {
    return SCORES;
  }

  get isSmall(): boolean {
    return typeof this.#scores === "number";
  }

  /** What it takes in memory. */
  get bytes(): number {
    return SET_BYTES + this.#orderBytes + (this.#table?.bytes ?? 0);
  }

  visitParts(visit: PartVisitor): void {
    if (this.#order instanceof MemberOrder) this.#order.visitParts(visit);
    this.#table?.visitParts(visit);
  }

  /** The part of that which lies outside the heap. */
  get sealedBytes(): number {
    return (
      (this.#order instanceof MemberOrder ? this.#order.sealedBytes : 0) + (this.#table?.sealedBytes ?? 0)
    );
  }

  /** The score of a member; undefined when there is none. */
  get(name: string): number | undefined {
    const text = this.#textOf(name);
    return text === undefined ? undefined : scoreOf(text);
  }

  /** Adds a member, or gives it another score. Returns whether it is new. */
  set(name: string, score: number): boolean {
    return this.#set(name, scoreText(score));
  }

  /** As {@link SortedSet.set} for a caller that has just read `old`, the present score. */
  replace(name: string, old: number | undefined, score: number): void {
    this.#replace(name, old === undefined ? undefined : scoreText(old), scoreText(score));
  }

  /** Gives an empty set these members, which are in order, and none of which comes twice. Takes a third of the time of one by one. */
  *fill({ names, scores }: ScoredMembers): Work<void> {
    if (this.isSmall && names.length <= SMALL_MEMBERS_MAX) {
      for (const [at, name] of names.entries()) this.set(name, scores[at] as number);
      return;
    }
    const texts: string[] = [];
    for (const [at, name] of names.entries()) {
      texts.push(scoreText(scores[at] as number));
      this.#count(name, 1);
      if (at % PIECE_MEMBERS === 0) yield;
    }
    const table = new TextTable(SCORES, this.#seed);
    yield* table.fill(names, texts);
    this.#scores = table;
    const order = new MemberOrder();
    this.#order = order;
    yield* order.fill(names, texts);
  }

  /** The members from rank `from` up to and without `end`. */
  *range(from: number, end: number): Work<ScoredMembers> {
    const members: ScoredMembers = { names: [], scores: [] };
    const last = Math.min(end, this.size);
    for (let at = from; at < last; at += PIECE_MEMBERS) {
      this.visit(at, Math.min(at + PIECE_MEMBERS, last), (name, score) => {
        members.names.push(name);
        members.scores.push(score);
      });
      yield;
    }
    return members;
  }

  /** Removes a member. Returns whether there was one. */
  delete(name: string): boolean {
    const score = this.#textOf(name);
    if (score === undefined) return false;
    const order = this.#ordered();
    order.delete(score, name);
    this.#order = order.leaf ?? order;
    this.#table?.delete(name);
    this.#count(name, -1);
    return true;
  }

  /** A set without the members from rank `from` up to `end`. This one stays as it is. */
  *without(from: number, end: number): Work<SortedSet> {
    const left = this.size - (end - from);
    // To make few members a set anew takes less than to take many out.
    if (left <= 2 * (end - from)) {
      const set = new SortedSet(this.#seed);
      if (!this.isSmall) set.#enlarge();
      const before = yield* this.range(0, from);
      const behind = yield* this.range(end, this.size);
      yield* set.fill({
        names: before.names.concat(behind.names),
        scores: before.scores.concat(behind.scores),
      });
      return set;
    }
    const set = this.copy();
    for (const [at, name] of (yield* this.range(from, end)).names.entries()) {
      set.delete(name);
      if (at % (PIECE_MEMBERS / 4) === 0) yield;
    }
    return set;
  }

  /** Removes all members, in no time. */
  clear(): void {
    this.#order = "";
    this.#scores = this.#seed;
    this.size = 0;
    this.#orderBytes = 0;
  }

  /** Members before the one of this name; undefined when there is none. */
  rankOf(name: string): number | undefined {
    const score = this.#textOf(name);
    return score === undefined ? undefined : this.#ordered().countBefore(score, name);
  }

  /** Members with a score below this one, or up to it. */
  countBelow(score: number, orEqual: boolean): number {
    // No text of a score ends with a zero byte, so this is behind all members with the score, and before all others.
    return this.#ordered().countBefore(scoreText(score) + (orEqual ? "\0" : ""), "");
  }

  /** Members whose name comes before this one, or up to it. Names are in order where scores are equal, or rise with them. */
  countBeforeName(name: string, orEqual: boolean): number {
    const order = this.#ordered();
    const [lowest, highest] = [this.#at(0), this.#at(this.size - 1)];
    if (lowest.score === highest.score) return order.countBefore(lowest.score, orEqual ? `${name}\0` : name);
    let [from, end] = [0, this.size];
    while (from < end) {
      const middle = (from + end) >>> 1;
      const other = this.#at(middle).name;
      if (other < name || (orEqual && other === name)) from = middle + 1;
      else end = middle;
    }
    return from;
  }

  /** Visits the members from rank `from` up to and without `end`, in order. */
  visit(from: number, end: number, visitor: (name: string, score: number) => void): void {
    this.#ordered().visit(from, end, (name, score) => visitor(name, scoreOf(score)));
  }

  /** Returns the names from rank `from` up to and without `end` as a flat list, in which each may be followed by its score. */
  list(from: number, end: number, withScores: boolean, isReverse: boolean): (string | number)[] {
    const items: (string | number)[] = [];
    this.#ordered().visit(from, end, (name, score) => {
      if (!withScores) items.push(name);
      else if (isReverse) items.push(scoreOf(score), name);
      else items.push(name, scoreOf(score));
    });
    return isReverse ? items.reverse() : items;
  }

  /** As {@link TextTable.scan}: names and the digits of their scores. */
  scan(cursor: number, count: number, into: string[]): number {
    const table = this.#table;
    if (table === null) {
      this.visit(0, this.size, (name, score) => into.push(name, scoreDigits(score)));
      return 0;
    }
    const first = into.length;
    const next = table.scan(cursor, count, into);
    for (let at = first + 1; at < into.length; at += 2) into[at] = scoreDigits(scoreOf(into[at] as string));
    return next;
  }

  /** The set as it is now. Costs a reference for thousands of members. */
  copy(): SortedSet {
    const copy = new SortedSet(this.#seed);
    copy.#order = this.#order instanceof MemberOrder ? this.#order.copy() : this.#order;
    copy.#scores = this.#table?.copy() ?? this.#seed;
    copy.size = this.size;
    copy.#orderBytes = this.#orderBytes;
    return copy;
  }

  /**
   * Parts of `bytesMax` at most, or of one member, which {@link SortedSet.join} puts together again. First come those with the order, so that
   * it need not be found again. `isPlain`: there are none, and the others have all of their members.
   */
  *split(bytesMax: number, isPlain: boolean): Generator<SortedSet, void> {
    const table = this.#table;
    if (table === null) {
      yield this;
      return;
    }
    if (isPlain || this.#order === null) {
      for (const scores of table.split(bytesMax)) yield this.#withScores(scores);
      return;
    }
    let part = this.#awaiting();
    // The first one has no members: what others take is counted when they are joined.
    yield part;
    for (const { parts, counts } of this.#ordered().leaves()) {
      for (let at = 0; at < parts.length; at++) {
        const whole = parts[at] as PackedTexts;
        const wholeBytes = packedBytes(whole);
        // Nearly always; the loop below would leave garbage for each leaf.
        if (part.size > 0 && part.#orderBytes + wholeBytes <= bytesMax) {
          part.#append(whole, counts[at] as number, wholeBytes);
          continue;
        }
        const isLong = wholeBytes > bytesMax;
        for (const leaf of isLong ? singles(whole) : [whole]) {
          const bytes = packedBytes(leaf);
          if (part.size === 0 || part.#orderBytes + bytes > bytesMax) {
            if (part.size > 0) yield part;
            part = this.#awaiting();
          }
          part.#append(leaf, isLong ? 1 : (counts[at] as number), bytes);
        }
      }
    }
    yield part;
    for (const scores of table.split(bytesMax)) yield this.#withTable(scores);
  }

  /** Adds the part that follows. */
  join(next: SortedSet): void {
    const table = next.#table;
    const order = this.#ordered();
    if (next.#told === ORDER) {
      for (const { parts, counts } of next.#ordered().leaves())
        for (const [at, leaf] of parts.entries()) this.#append(leaf, counts[at] as number, leafBytes(leaf));
      return;
    }
    if (next.#told === TABLE && table !== null) {
      this.#table?.join(table, (name, score) =>
        name.length < SHARED_BYTES_MIN ? name : order.storedName(score, name),
      );
      return;
    }
    next.#each((name, score) => {
      order.add(score, name);
      this.#count(name, 1);
    });
    this.#order = order.leaf ?? order;
    if (table !== null) this.#table?.join(table);
  }

  /** Whether no part is missing. */
  get isWhole(): boolean {
    return this.#table === null || this.#table.size === this.size;
  }

  /** Adds all members of `other`, as if one by one. */
  *merge(other: SortedSet): Work<void> {
    // The order of one that comes from elsewhere is not made yet, and not needed.
    const table = other.#table;
    const texts = table === null ? [] : yield* table.collecting("both");
    if (table === null) other.#each((name, score) => texts.push(name, score));
    for (let at = 0; at < texts.length; at += 2) {
      this.#set(texts[at] as string, texts[at + 1] as string);
      if (at % (PIECE_MEMBERS / 4) === 0) yield;
    }
  }

  /** Adds everything that must be equal on all replicas. */
  digest(hash: TextHash): void {
    if (typeof this.#scores !== "number") {
      this.#scores.digest(hash);
      return;
    }
    hash.number(this.#scores);
    this.#each((name, score) => {
      hash.text(name);
      hash.text(score);
    });
  }

  /** Returns whether the order of a large set has the members and scores of its table. The set must not change meanwhile. */
  *hasIntactOrder(): Work<boolean> {
    const table = this.#table;
    if (table === null || this.#order === null) return true;
    const hash = new TextHash();
    let balance = 0;
    const toggle: MemberVisitor = (name, score) => {
      hash.text(name);
      hash.text(score);
      balance ^= hash.take()[0];
    };
    const order = this.#ordered();
    let from = 0;
    for (const part of table.split(VERIFIED_PART_BYTES)) {
      if (part.size === 0) continue;
      if (from > 0) yield;
      this.#withTable(part).#each(toggle);
      order.visit(from, from + part.size, toggle);
      from += part.size;
    }
    return balance === 0;
  }

  write(writer: ValueWriter): void {
    const told = this.#told;
    writer.u8(told);
    if (told === ORDER) {
      this.#writeOrder(writer);
      return;
    }
    if (typeof this.#scores !== "number") {
      this.#scores.write(writer);
      return;
    }
    writer.varint(this.#scores);
    writer.varint(this.size);
    this.#each((name, score) => {
      writeValue(writer, name);
      writeValue(writer, score);
    });
  }

  /** Reads a set, or a part of one, that {@link SortedSet.write} wrote. */
  static read(reader: ValueReader): SortedSet {
    const told = reader.u8();
    if (told === ORDER) return SortedSet.#readOrder(reader);
    if (told === MEMBERS || told === TABLE) {
      const table = TextTable.read(reader, SCORES);
      const scores: string[] = [];
      table.collect(scores, "values");
      if (!scores.every(isScoreText)) reader.fail("sorted set member without a score");
      const set = new SortedSet(table.seed);
      return told === TABLE ? set.#withTable(table) : set.#withScores(table);
    }
    if (told !== SMALL) reader.fail("unknown sorted set format");
    const set = new SortedSet(reader.varint());
    const texts: string[] = [];
    for (let left = reader.count(2); left > 0; left--) {
      const name = readValue(reader);
      const score = readValue(reader);
      if (!isScoreText(score)) reader.fail("damaged sorted set");
      texts.push(score, name);
    }
    if (set.#fillSmall(texts)) return set;
    for (let at = 0; at < texts.length; at += 2)
      if (!set.#set(texts[at + 1] as string, texts[at] as string)) reader.fail("damaged sorted set");
    return set;
  }

  /**
   * Gives an empty set its members in linear time. `texts`: score and name of each. Returns false, with no effect, unless they are distinct,
   * in order, and make a small set.
   */
  #fillSmall(texts: readonly string[]): boolean {
    if (texts.length > 2 * SMALL_MEMBERS_MAX) return false;
    const names = new Set<string>();
    let [lastScore, lastName] = ["", ""];
    for (let at = 0; at < texts.length; at += 2) {
      const score = texts[at] as string;
      const name = texts[at + 1] as string;
      const isInOrder = score === lastScore ? name > lastName : score > lastScore;
      if (!isInOrder || name.length > SMALL_NAME_BYTES_MAX || names.has(name)) return false;
      names.add(name);
      lastScore = score;
      lastName = name;
    }
    for (const name of names) this.#count(name, 1);
    this.#order = leafOf(texts) as string;
    return true;
  }

  get #table(): TextTable | null {
    return typeof this.#scores === "number" ? null : this.#scores;
  }

  get #seed(): number {
    return typeof this.#scores === "number" ? this.#scores : this.#scores.seed;
  }

  #set(name: string, score: string): boolean {
    return this.#replace(name, this.#textOf(name), score);
  }

  #replace(name: string, old: string | undefined, score: string): boolean {
    if (old === score) return false;
    if (this.isSmall && (name.length > SMALL_NAME_BYTES_MAX || this.size >= SMALL_MEMBERS_MAX))
      this.#enlarge();
    const order = this.#ordered();
    if (old === undefined) this.#count(name, 1);
    order.add(score, old === undefined ? name : order.delete(old, name));
    this.#order = order.leaf ?? order;
    this.#table?.set(name, score);
    return old === undefined;
  }

  /** The member at a rank; an empty one if there is none. */
  #at(rank: number): { readonly name: string; readonly score: string } {
    let found = { name: "", score: "" };
    this.#ordered().visit(rank, rank + 1, (name, score) => {
      found = { name, score };
    });
    return found;
  }

  #textOf(name: string): string | undefined {
    return typeof this.#scores === "number" ? this.#ordered().scoreOf(name) : this.#scores.get(name);
  }

  #enlarge(): void {
    const scores = new TextTable(SCORES, this.#seed);
    this.#each((name, score) => scores.set(name, score));
    this.#scores = scores;
  }

  #count(name: string, added: 1 | -1): void {
    this.size += added;
    this.#orderBytes += added * memberBytes(name.length);
  }

  /** The order, to be read, or to be changed and then kept. */
  #ordered(): MemberOrder {
    if (typeof this.#order === "string") return MemberOrder.of(this.#order, this.size);
    if (this.#order !== null) return this.#order;
    const order = new MemberOrder();
    this.#each((name, score) => order.add(score, name));
    this.#order = order;
    return order;
  }

  #withScores(scores: TextTable): SortedSet {
    const set = this.#withTable(scores);
    set.size = 0;
    set.#each((name) => set.#count(name, 1));
    return set;
  }

  /** A part for a set that knows the order of its members already. */
  #withTable(scores: TextTable): SortedSet {
    const set = new SortedSet(this.#seed);
    set.#order = null;
    set.#scores = scores;
    set.size = scores.size;
    return set;
  }

  /** A set that is to be told first the order of its members, and then their table. */
  #awaiting(): SortedSet {
    const set = new SortedSet(this.#seed);
    set.#scores = TextTable.awaiting(SCORES, this.#seed);
    return set;
  }

  /** Adds members behind all others to the order, before the table has them. */
  #append(leaf: PackedTexts, count: number, bytes: number): void {
    const order = this.#ordered();
    order.append(leaf, count);
    this.#order = order.leaf ?? order;
    this.size += count;
    this.#orderBytes += bytes;
  }

  /** What of a set this is. Every member takes bytes in the order, and has a place in the table. */
  get #told(): number {
    if (this.#table === null) return SMALL;
    if (this.#table.size === 0 && this.size > 0) return ORDER;
    return this.#orderBytes === 0 && this.size > 0 ? TABLE : MEMBERS;
  }

  #writeOrder(writer: ValueWriter): void {
    const groups = [...this.#ordered().leaves()];
    writer.varint(this.#seed);
    writer.varint(groups.reduce((count, { parts }) => count + parts.length, 0));
    for (const { parts } of groups) for (const leaf of parts) writePacked(writer, leaf);
  }

  static #readOrder(reader: ValueReader): SortedSet {
    const set = new SortedSet(reader.varint()).#awaiting();
    for (let left = reader.count(2); left > 0; left--) {
      const leaf = readPacked(reader);
      const count = countTexts(leaf) / 2;
      if (count < 1 || !Number.isInteger(count)) reader.fail("damaged sorted set index");
      set.#append(leaf, count, packedBytes(leaf));
    }
    return set;
  }

  /** Visits all members: those of a large set as they lie in its table. */
  #each(visitor: MemberVisitor): void {
    const table = this.#table;
    if (table === null) {
      this.#ordered().visit(0, this.size, visitor);
      return;
    }
    const texts: string[] = [];
    table.collect(texts, "both");
    for (let at = 0; at < texts.length; at += 2) visitor(texts[at] as string, texts[at + 1] as string);
  }
}
