/**
 * Texts in an order. Most lists are short: then one packed page is all there is. A longer one has a list of pages, which
 * a short one gets only while it is read or changed.
 *
 * `packedMax` of the methods that write pages is the longest text to pack, at most `PACKED_BYTES_MAX`. Only log entries of
 * cluster version 2 set it.
 */

import type { ValueReader, ValueWriter } from "../../../foundation/base/field-codec.ts";
import { LIST_DEPTH_MAX } from "../../../foundation/base/limits.ts";
import type { PartVisitor } from "../memory-parts.ts";
import type { TextHash } from "../text-hash.ts";
import { PIECE_MEMBERS, type Work } from "../work.ts";
import { TextReader } from "./packed-texts.ts";
import { type ListEnd, type ListSearch, TextPages } from "./text-pages.ts";

export type { ListEnd } from "./text-pages.ts";

/** What a list takes besides its texts or pages. */
const LIST_BYTES = 80;
/** {@link TextList.isLong} is set above this size, and cleared at half of it. */
const SHORT_BYTES_MAX = 8_192;

/** So many texts are worth pages of their own. */
const MANY_TEXTS = 256;

const PIECE_BYTES = 16 * 1024;

export class TextList {
  /** Packed texts, if one page holds them. */
  #texts: string | TextPages = "";
  #size = 0;
  /** Twice {@link TextList.depth}, plus 1 if it is long: another field would cost every short list 8 bytes. */
  #form: number;

  constructor(depth = 0) {
    this.#form = 2 * depth;
  }

  /** So many pages at each end are kept as they are, and those between them compressed; 0: none is. */
  get depth(): number {
    return this.#form >>> 1;
  }

  get size(): number {
    return this.#size;
  }

  /** What it takes in memory. */
  get bytes(): number {
    return LIST_BYTES + this.#textBytes;
  }

  /** By how much it takes less for being compressed. */
  get savedBytes(): number {
    return typeof this.#texts === "string" ? 0 : this.#texts.savedBytes;
  }

  /** The same of the texts from `first` to `last`: reading them takes this memory, and time for it. */
  savedBetween(first: number, last: number): number {
    return typeof this.#texts === "string" ? 0 : this.#texts.savedBetween(first, last);
  }

  visitParts(visit: PartVisitor): void {
    if (typeof this.#texts !== "string") this.#texts.visitParts(visit);
  }

  /** Bytes that lie outside the heap. */
  get sealedBytes(): number {
    return typeof this.#texts === "string" ? 0 : this.#texts.sealedBytes;
  }

  /** A flag of the snapshot format on which all replicas must agree. It has no effect on the layout. */
  get isLong(): boolean {
    return (this.#form & 1) === 1;
  }

  /** What Redis would need for all of it in one piece, nearly. */
  get packedBytes(): number {
    return this.#textBytes + this.savedBytes + this.#size;
  }

  push(text: string, end: ListEnd, packedMax?: number): void {
    const pages = this.#open();
    pages.push(text, end, packedMax);
    this.#close(pages);
  }

  /** Pushes one after the other. */
  pushAll(texts: readonly string[], end: ListEnd, packedMax?: number): void {
    const pages = this.#open();
    if (end === "right" && texts.length >= MANY_TEXTS) pages.extend(texts, packedMax);
    else for (const text of texts) pages.push(text, end, packedMax);
    this.#close(pages);
  }

  /** Removes the text at an end; undefined when there is none. */
  pop(end: ListEnd): string | undefined {
    const pages = this.#open();
    const text = pages.pop(end);
    this.#close(pages);
    return text;
  }

  /** The text at `index`: 0 .. size-1. */
  get(index: number): string {
    return this.#open().get(index);
  }

  /** Puts another text at `index`: 0 .. size-1. */
  set(index: number, text: string, packedMax?: number): void {
    const pages = this.#open();
    pages.set(index, text, packedMax);
    this.#close(pages, "anywhere");
  }

  /** Adds `text` in front of what is at `index`: 0 .. size-1. */
  insert(index: number, text: string, packedMax?: number): void {
    const pages = this.#open();
    pages.insert(index, text, packedMax);
    this.#close(pages, "anywhere");
  }

  /** The texts from `first` to `last`, both included: 0 .. size-1. */
  range(first: number, last: number): string[] {
    return this.#open().range(first, last);
  }

  /** Returns the same texts as {@link range} in packed form, or null if the list has more than one page. */
  packedRange(first: number, last: number): string | null {
    if (typeof this.#texts !== "string") return null;
    const reader = new TextReader(this.#texts);
    for (let place = 0; place < first; place++) reader.skip();
    const start = reader.at;
    for (let place = first; place <= last; place++) reader.skip();
    return this.#texts.slice(start, reader.at);
  }

  /** All texts, some hundreds at a time. */
  *inPieces(): Generator<readonly string[], void> {
    for (const part of this.#open().split(PIECE_BYTES)) yield part.range(0, part.size - 1);
  }

  /** Removes all texts but those from `first` to `last`, both included: 0 .. size-1. All if `first` is greater. */
  keep(first: number, last: number, packedMax?: number): void {
    const pages = this.#open();
    pages.keep(first, last, packedMax);
    this.#close(pages);
  }

  /** Removes the texts at `places`, which ascend. */
  remove(places: readonly number[], packedMax?: number): void {
    const pages = this.#open();
    pages.remove(places, packedMax);
    this.#close(pages, "anywhere");
  }

  /** The places of equal texts, in the order in which they are met. */
  search(search: ListSearch): Work<number[]> {
    return this.#open().search(search);
  }

  /** The list as it is now. Costs a reference for each page. */
  copy(): TextList {
    const copy = new TextList();
    copy.#texts = typeof this.#texts === "string" ? this.#texts : this.#texts.copy();
    copy.#size = this.#size;
    copy.#form = this.#form;
    return copy;
  }

  /** Parts of `bytesMax` at most, or of one text, which {@link TextList.join} puts together again. */
  *split(bytesMax: number): Generator<TextList, void> {
    for (const part of this.#open().split(bytesMax)) yield TextList.#of(part, this.#form);
  }

  /** Adds the part that follows. */
  join(next: TextList): void {
    const pages = this.#open();
    pages.join(next.#open());
    this.#form = next.#form;
    this.#close(pages, "anywhere");
  }

  /** Adds all texts of `other` at the end. An empty list is compressed as `other` is. */
  *merge(other: TextList): Work<void> {
    if (this.#size === 0) this.#form = 2 * other.depth;
    for (let from = 0; from < other.#size; from += PIECE_MEMBERS) {
      this.pushAll(other.range(from, Math.min(from + PIECE_MEMBERS, other.#size) - 1), "right");
      yield;
    }
  }

  /** Adds everything that must be equal on all replicas. */
  digest(hash: TextHash): void {
    hash.number(this.#form);
    this.#open().digest(hash);
  }

  write(writer: ValueWriter): void {
    writer.varint(this.#form);
    this.#open().write(writer);
  }

  /** Reads a list, or a part of one, that {@link TextList.write} wrote. */
  static read(reader: ValueReader): TextList {
    const form = reader.varint();
    if (form > 2 * LIST_DEPTH_MAX + 1) reader.fail("unknown list format");
    const list = TextList.#of(TextPages.read(reader), form);
    if (list.depth > 0) list.#close(list.#open());
    return list;
  }

  static #of(pages: TextPages, form: number): TextList {
    const list = new TextList();
    list.#form = form;
    list.#take(pages);
    return list;
  }

  get #textBytes(): number {
    return typeof this.#texts === "string" ? this.#texts.length : this.#texts.bytes;
  }

  /** The pages, to be read, or to be changed and given to {@link TextList.#close}. */
  #open(): TextPages {
    return typeof this.#texts === "string" ? TextPages.of(this.#texts, this.#size) : this.#texts;
  }

  #close(pages: TextPages, changed: "at-ends" | "anywhere" = "at-ends"): void {
    if (this.depth > 0) pages.compress(this.depth, changed);
    pages.seal();
    this.#take(pages);
  }

  #take(pages: TextPages): void {
    this.#texts = pages.only ?? pages;
    this.#size = pages.size;
    const bytes = this.packedBytes;
    const isLong = bytes > SHORT_BYTES_MAX || (this.isLong && bytes > SHORT_BYTES_MAX / 2);
    this.#form = 2 * this.depth + Number(isLong);
  }
}
