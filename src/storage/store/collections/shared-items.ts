/**
 * An array whose copies cost nothing until they are used. A script copies each collection that it changes, and nearly never uses the copy.
 * The original notes what it overwrites, and a copy is put together from the original and these notes at its first use.
 */

/** A shorter array is copied at once. */
const LAZY_LENGTH_MIN = 64;
/** After so many copies and overwrites the original moves to a new array, which bounds the notes that an old copy keeps alive. */
const NOTES_MAX = 512;

/** The undo log that leads from one copy of an array back to the one before. */
interface Version<Item> {
  readonly items: readonly Item[];
  readonly length: number;
  /** Positions and their former items, oldest first. */
  readonly overwritten: (readonly [number, Item])[];
  newer: Version<Item> | null;
}

export class SharedItems<Item> {
  #items: Item[] = [];
  /** The version from which an unused copy will be assembled, and otherwise null. */
  #pending: Version<Item> | null = null;
  /** The version of the newest copy, while copies depend on {@link #items}. */
  #noting: Version<Item> | null = null;
  #notes = 0;

  /** The current items, which the caller must not change. */
  get items(): readonly Item[] {
    return this.#pending === null ? this.#items : this.#assemble(this.#pending);
  }

  set(at: number, item: Item): void {
    const former = this.items[at] as Item;
    if (this.#noting !== null && ++this.#notes > NOTES_MAX) this.own();
    this.#noting?.overwritten.push([at, former]);
    this.#items[at] = item;
  }

  push(item: Item): void {
    (this.items as Item[]).push(item);
  }

  /** Returns the underlying array, which the caller may change freely until the next copy. */
  own(): Item[] {
    if (this.#noting !== null) this.#items = this.#items.slice();
    this.#noting = null;
    this.#notes = 0;
    return this.items as Item[];
  }

  copy(): SharedItems<Item> {
    const copy = new SharedItems<Item>();
    if (this.#notes > NOTES_MAX) this.own();
    const { items } = this;
    if (items.length < LAZY_LENGTH_MIN) {
      copy.#items = items.slice();
      return copy;
    }
    const version = { items, length: items.length, overwritten: [], newer: null };
    if (this.#noting !== null) this.#noting.newer = version;
    this.#noting = version;
    this.#notes++;
    copy.#pending = version;
    return copy;
  }

  #assemble(version: Version<Item>): Item[] {
    const versions: Version<Item>[] = [];
    for (let each: Version<Item> | null = version; each !== null; each = each.newer) versions.push(each);
    const items = version.items.slice(0, version.length);
    for (const { overwritten } of versions.reverse())
      for (const [at, item] of overwritten.toReversed()) if (at < items.length) items[at] = item;
    this.#pending = null;
    this.#items = items;
    return items;
  }
}
