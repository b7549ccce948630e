/**
 * Some members of an {@link OrderedTable} that follow each other, packed. A page never changes: a change makes another.
 *
 * Of its key a member keeps only what the first key of the page does not have already, and of its fields only the
 * values if it has the same names as the first member.
 */
import { detached } from "../flat-string.ts";
import {
  append,
  NO_TEXTS,
  type PackedTexts,
  pack,
  packedBytes,
  splice,
  type TextPlace,
  TextReader,
} from "./packed-texts.ts";
import type { PageForm, SealedText } from "./page-seals.ts";

export interface OrderedPage {
  /** Not greater than any key of the page. */
  readonly first: string;
  readonly count: number;
  /** Names that most of its members have. */
  readonly names: readonly string[];
  /** Of each member: {@link headOf} its key, the number of its fields if it has other names, names and values. */
  readonly texts: PackedTexts;
}

/** A page whose texts lie outside the heap. Reading them copies them. */
class SealedPage implements OrderedPage {
  readonly first: string;
  readonly count: number;
  readonly names: readonly string[];
  readonly sealed: SealedText;

  constructor({ first, count, names }: OrderedPage, sealed: SealedText) {
    this.first = first;
    this.count = count;
    this.names = names;
    this.sealed = sealed;
  }

  get texts(): string {
    return this.sealed.read();
  }
}

export const ORDERED_PAGE_FORM: PageForm<OrderedPage> = {
  textOf(page) {
    if (page instanceof SealedPage) return page.sealed;
    return typeof page.texts === "string" ? page.texts : null;
  },
  sealed: (page, text) => new SealedPage(page, text),
};

/** Names and values in turn. */
export type Fields = readonly string[];

export interface OrderedMember {
  readonly key: string;
  readonly fields: Fields;
}

/** What a page takes besides its texts, and each of its names. */
const PAGE_BYTES = 96;
const NAME_BYTES = 24;
/** Characters of the first key that another one can share. */
const SHARED_MAX = 127;
/** In the first character of a head: the names follow. */
const OWN_NAMES = 128;
const PAGE_START: TextPlace = { at: 0, apart: 1 };

/** Without members. Those with the names of `fields` will be short. `like`: may have the same names. */
export function emptyPage(first: string, fields: Fields, like: OrderedPage | undefined): OrderedPage {
  const names = like !== undefined && hasNames(fields, like.names) ? like.names : namesOf(fields);
  return { first: detached(first), count: 0, names, texts: NO_TEXTS };
}

export function pageBytes(page: OrderedPage): number {
  const textBytes =
    page instanceof SealedPage ? packedBytes(NO_TEXTS) + page.sealed.length : packedBytes(page.texts);
  let bytes = PAGE_BYTES + page.first.length + textBytes;
  for (const name of page.names) bytes += NAME_BYTES + name.length;
  return bytes;
}

/** Adds a member whose key is greater than all others. */
export function appendMember(page: OrderedPage, key: string, fields: Fields): OrderedPage {
  return changed(page, page.count + 1, append(page.texts, textsOf(page, key, fields)));
}

/** A place in a page: that of a member, or empty where one would be. */
export interface MemberPlace {
  /** How many members come before. */
  readonly index: number;
  readonly from: TextPlace;
  readonly to: TextPlace;
  readonly isFound: boolean;
  readonly isAtEnd: boolean;
}

/** Where `key`, which is not smaller than the first one, is or would be. */
export function placeOf(page: OrderedPage, key: string): MemberPlace {
  const reader = new MemberReader(page);
  const order = reader.seek(key);
  const from = reader.place;
  if (order === 0) reader.skip();
  const { index } = reader;
  return { index, from, to: order === 0 ? reader.place : from, isFound: order === 0, isAtEnd: order > 0 };
}

/** Puts a member at `place`, instead of one that is there; null removes that one. */
export function putMember(
  page: OrderedPage,
  { from, to, isFound }: MemberPlace,
  member: OrderedMember | null,
): OrderedPage {
  const texts = member === null ? [] : textsOf(page, member.key, member.fields);
  const count = page.count + (member === null ? 0 : 1) - (isFound ? 1 : 0);
  return changed(page, count, splice(page.texts, from, to, texts));
}

/** Fields of `key`; undefined when there is no such member. */
export function fieldsIn(page: OrderedPage, key: string): Fields | undefined {
  const reader = new MemberReader(page);
  return reader.seek(key) === 0 ? reader.nextFields() : undefined;
}

/** Returns the fields of the member at `place`, if there is one. */
export function fieldsAt(page: OrderedPage, { from, isFound }: MemberPlace): Fields | undefined {
  return isFound ? new MemberReader(page, from).nextFields() : undefined;
}

/** The key of the member at `index`, which exists. */
export function keyAt(page: OrderedPage, index: number): string {
  const reader = new MemberReader(page);
  for (let left = index; left > 0; left--) reader.skip();
  return reader.next().key;
}

/** How many members have keys smaller than `key`. */
export function indexOf(page: OrderedPage, key: string): number {
  return key <= page.first ? 0 : placeOf(page, key).index;
}

/** Removes the members from `from` on whose keys are smaller than `to`. */
export function withoutRange(page: OrderedPage, from: string, to: string): OrderedPage {
  const start = from <= page.first ? { index: 0, from: PAGE_START } : placeOf(page, from);
  const end = placeOf(page, to);
  const count = page.count - (end.index - start.index);
  return changed(page, count, splice(page.texts, start.from, end.from, []));
}

/** Removes those of `keys` that it has. */
export function withoutKeys(page: OrderedPage, keys: ReadonlySet<string>): OrderedPage {
  const staying = membersOf(page).filter(({ key }) => !keys.has(key));
  const texts = staying.flatMap(({ key, fields }) => textsOf(page, key, fields));
  return changed(page, staying.length, pack(texts));
}

/** Visits members from `key` on until `visit` returns false; then it does so, too. */
export function visitMembers(
  page: OrderedPage,
  key: string,
  visit: (member: OrderedMember) => boolean,
): boolean {
  const reader = new MemberReader(page);
  if (key > page.first) reader.seek(key);
  while (!reader.isAtEnd) if (!visit(reader.next())) return false;
  return true;
}

export function membersOf(page: OrderedPage): OrderedMember[] {
  const members: OrderedMember[] = [];
  visitMembers(page, "", (member) => members.push(member) > 0);
  return members;
}

/** How many members `page` has; -1 when it is damaged. */
export function countMembers(page: OrderedPage): number {
  const reader = new MemberReader(page);
  let count = 0;
  let last = "";
  for (; !reader.isAtEnd; count++) {
    const { key } = reader;
    if (key < page.first || (count > 0 && key <= last) || !reader.skip()) return -1;
    last = key;
  }
  return reader.endsExactly ? count : -1;
}

/** Written out: a spread copy of a spread copy gets another hidden class, and all code that reads pages slows down. */
function changed({ first, names }: OrderedPage, count: number, texts: PackedTexts): OrderedPage {
  return { first, count, names, texts };
}

/** The key as a page keeps it: how much of it is that of the first one, then the rest. */
function headOf(page: OrderedPage, key: string, flag: number): string {
  const shared = sharedLength(page.first, key);
  return String.fromCharCode(shared + flag) + key.slice(shared);
}

function sharedLength(first: string, key: string): number {
  const most = Math.min(SHARED_MAX, first.length, key.length);
  let shared = 0;
  while (shared < most && first.charCodeAt(shared) === key.charCodeAt(shared)) shared++;
  return shared;
}

function textsOf(page: OrderedPage, key: string, fields: Fields): string[] {
  if (!hasNames(fields, page.names))
    return [headOf(page, key, OWN_NAMES), String(fields.length / 2), ...fields];
  const texts = [headOf(page, key, 0)];
  for (let at = 1; at < fields.length; at += 2) texts.push(fields[at] as string);
  return texts;
}

function hasNames(fields: Fields, names: readonly string[]): boolean {
  return fields.length === names.length * 2 && names.every((name, at) => fields[at * 2] === name);
}

function namesOf(fields: Fields): readonly string[] {
  return fields.filter((_, at) => at % 2 === 0).map(detached);
}

/** Reads members from the first to the last. */
class MemberReader {
  readonly #page: OrderedPage;
  readonly #texts: TextReader;
  /** The number of members that {@link seek} has passed. */
  index = 0;

  constructor(page: OrderedPage, { at, apart } = PAGE_START) {
    this.#page = page;
    this.#texts = new TextReader(page.texts);
    this.#texts.at = at;
    this.#texts.apart = apart;
  }

  get isAtEnd(): boolean {
    return this.#texts.isAtEnd;
  }

  get endsExactly(): boolean {
    return this.#texts.endsExactly;
  }

  get place(): TextPlace {
    return { at: this.#texts.at, apart: this.#texts.apart };
  }

  /** Moves to the first member that is not smaller than `key`. Returns 0 if it is that one, a positive number at the end, and else a negative one. */
  seek(key: string): number {
    const texts = this.#texts;
    const shared = sharedLength(this.#page.first, key);
    for (; ; this.index++) {
      this.index += texts.skipSmaller(key, shared, OWN_NAMES, 1 + this.#page.names.length);
      if (texts.isAtEnd) return 1;
      // All keys of a page are at least the first one, so one that leaves it earlier is greater.
      const order = (texts.firstCode % OWN_NAMES) - shared || texts.compareToRest(key, shared);
      if (order <= 0) return order;
      this.skip();
    }
  }

  /** That of the next member. */
  get key(): string {
    const { at, apart } = this.#texts;
    const head = this.#texts.next();
    this.#texts.at = at;
    this.#texts.apart = apart;
    return this.#keyOf(head);
  }

  next(): OrderedMember {
    const head = this.#texts.next();
    return { key: this.#keyOf(head), fields: this.#fields(head.charCodeAt(0)) };
  }

  nextFields(): Fields {
    const { firstCode } = this.#texts;
    this.#texts.skip();
    return this.#fields(firstCode);
  }

  #fields(headCode: number): Fields {
    const fields: string[] = [];
    if (headCode >= OWN_NAMES) {
      for (let left = Number(this.#texts.next()) * 2; left > 0; left--) fields.push(this.#texts.next());
    } else {
      for (const name of this.#page.names) fields.push(name, this.#texts.next());
    }
    return fields;
  }

  /** Returns false if something is missing of the next member. */
  skip(): boolean {
    const hasOwnNames = this.#texts.firstCode >= OWN_NAMES;
    this.#texts.skip();
    let left = hasOwnNames ? Number(this.#texts.next()) * 2 : this.#page.names.length;
    for (; left > 0 && !this.isAtEnd; left--) this.#texts.skip();
    return left === 0;
  }

  #keyOf(head: string): string {
    return this.#page.first.slice(0, head.charCodeAt(0) % OWN_NAMES) + head.slice(1);
  }
}
