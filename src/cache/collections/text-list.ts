/**
 * Texts in an order. Most lists are short: then one packed page is all there is. A longer one has a list of pages, which
 * a short one gets only while it is read or changed.
 */
import type { FieldReader, FieldWriter } from "../fields.ts";
import type { TextHash } from "../text-hash.ts";
import { PIECE_MEMBERS, type Work } from "../work.ts";
import { type ListEnd, type ListSearch, TextPages } from "./text-pages.ts";

export type { ListEnd } from "./text-pages.ts";

/** What a list takes besides its texts or pages. */
const LIST_BYTES = 80;
/** Redis calls a list long that takes more than this, until it takes no more than half as much. */
const SHORT_BYTES_MAX = 8_192;

/** So many texts are worth pages of their own. */
const MANY_TEXTS = 256;

const PIECE_BYTES = 16 * 1024;

export class TextList {
  /** Packed texts, if one page holds them. */
  #texts: string | TextPages = "";
  #size = 0;
  #isLong = false;

  get size(): number {
    return this.#size;
  }

  /** What it takes in memory. */
  get bytes(): number {
    return LIST_BYTES + this.#textBytes;
  }

  /** Whether Redis would keep it as a quicklist. */
  get isLong(): boolean {
    return this.#isLong;
  }

  /** What Redis would need for all of it in one piece, nearly. */
  get packedBytes(): number {
    return this.#textBytes + this.#size;
  }

  push(text: string, end: ListEnd): void {
    const pages = this.#open();
    pages.push(text, end);
    this.#close(pages);
  }

  /** Pushes one after the other. */
  pushAll(texts: readonly string[], end: ListEnd): void {
    const pages = this.#open();
    if (end === "right" && texts.length >= MANY_TEXTS) pages.extend(texts);
    else for (const text of texts) pages.push(text, end);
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
  set(index: number, text: string): void {
    const pages = this.#open();
    pages.set(index, text);
    this.#close(pages);
  }

  /** Adds `text` in front of what is at `index`: 0 .. size-1. */
  insert(index: number, text: string): void {
    const pages = this.#open();
    pages.insert(index, text);
    this.#close(pages);
  }

  /** The texts from `first` to `last`, both included: 0 .. size-1. */
  range(first: number, last: number): string[] {
    return this.#open().range(first, last);
  }

  /** All texts, some hundreds at a time. */
  *inPieces(): Generator<readonly string[], void> {
    for (const part of this.#open().split(PIECE_BYTES)) yield part.range(0, part.size - 1);
  }

  /** Removes all texts but those from `first` to `last`, both included: 0 .. size-1. All if `first` is greater. */
  keep(first: number, last: number): void {
    const pages = this.#open();
    pages.keep(first, last);
    this.#close(pages);
  }

  /** Removes the texts at `places`, which ascend. */
  remove(places: readonly number[]): void {
    const pages = this.#open();
    pages.remove(places);
    this.#close(pages);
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
    copy.#isLong = this.#isLong;
    return copy;
  }

  /** Parts of `bytesMax` at most, or of one text, which {@link TextList.join} puts together again. */
  *split(bytesMax: number): Generator<TextList, void> {
    for (const part of this.#open().split(bytesMax)) yield TextList.#of(part, this.#isLong);
  }

  /** Adds the part that follows. */
  join(next: TextList): void {
    const pages = this.#open();
    pages.join(next.#open());
    this.#close(pages, next.#isLong);
  }

  /** Adds all texts of `other` at the end. */
  *merge(other: TextList): Work<void> {
    for (let from = 0; from < other.#size; from += PIECE_MEMBERS) {
      this.pushAll(other.range(from, Math.min(from + PIECE_MEMBERS, other.#size) - 1), "right");
      yield;
    }
  }

  /** Adds everything that must be equal on all replicas. */
  digest(hash: TextHash): void {
    hash.number(this.#isLong ? 1 : 0);
    this.#open().digest(hash);
  }

  write(writer: FieldWriter): void {
    writer.bool(this.#isLong);
    this.#open().write(writer);
  }

  /** Reads a list, or a part of one, that {@link TextList.write} wrote. */
  static read(reader: FieldReader): TextList {
    const isLong = reader.bool();
    return TextList.#of(TextPages.read(reader), isLong);
  }

  static #of(pages: TextPages, isLong: boolean): TextList {
    const list = new TextList();
    list.#close(pages, isLong);
    return list;
  }

  get #textBytes(): number {
    return typeof this.#texts === "string" ? this.#texts.length : this.#texts.bytes;
  }

  /** The pages, to be read, or to be changed and given to {@link TextList.#close}. */
  #open(): TextPages {
    return typeof this.#texts === "string" ? TextPages.of(this.#texts, this.#size) : this.#texts;
  }

  #close(pages: TextPages, isLong = this.#isLong): void {
    this.#texts = pages.only ?? pages;
    this.#size = pages.size;
    const bytes = this.packedBytes;
    this.#isLong = bytes > SHORT_BYTES_MAX || (isLong && bytes > SHORT_BYTES_MAX / 2);
  }
}
