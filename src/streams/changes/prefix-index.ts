/**
 * Finds everything that is kept under a prefix of a key, in as many look-ups as there are different lengths of prefixes: how many prefixes
 * there are does not matter.
 */
export class PrefixIndex<Item> {
  readonly #items = new Map<string, Set<Item>>();
  /** Prefixes of each length. */
  readonly #counts = new Map<number, number>();
  /** The keys of {@link PrefixIndex.#counts}, shortest first. Replaced, never changed: a visitor may add and delete. */
  #lengths: readonly number[] = [];

  get isEmpty(): boolean {
    return this.#items.size === 0;
  }

  add(prefix: string, item: Item): void {
    const items = this.#items.get(prefix);
    if (items !== undefined) {
      items.add(item);
      return;
    }
    this.#items.set(prefix, new Set([item]));
    const count = this.#counts.get(prefix.length) ?? 0;
    this.#counts.set(prefix.length, count + 1);
    if (count === 0) this.#lengths = [...this.#lengths, prefix.length].sort((one, other) => one - other);
  }

  delete(prefix: string, item: Item): void {
    const items = this.#items.get(prefix);
    if (items === undefined || !items.delete(item) || items.size > 0) return;
    this.#items.delete(prefix);
    const count = this.#counts.get(prefix.length) ?? 0;
    if (count > 1) {
      this.#counts.set(prefix.length, count - 1);
      return;
    }
    this.#counts.delete(prefix.length);
    this.#lengths = this.#lengths.filter((length) => length !== prefix.length);
  }

  /** Returns whether `key` begins with any prefix of the index. */
  matches(key: string): boolean {
    for (const length of this.#lengths)
      if (length <= key.length && this.#items.has(key.slice(0, length))) return true;
    return false;
  }

  /** Calls `visit` for every item whose prefix `key` begins with. */
  forEachMatch(key: string, visit: (item: Item) => void): void {
    for (const length of this.#lengths) {
      if (length > key.length) return;
      const items = this.#items.get(key.slice(0, length));
      if (items !== undefined) for (const item of items) visit(item);
    }
  }

  forEach(visit: (item: Item) => void): void {
    for (const items of this.#items.values()) for (const item of items) visit(item);
  }
}
