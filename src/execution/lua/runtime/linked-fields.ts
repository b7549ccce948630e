/**
 * The fields of a table for which a `Map` would not take constant time. V8 leaves deleted entries in a map's buckets and
 * in its order until the map is full, and it hashes a very long string by its length alone.
 *
 * The order is that of a `Map`, also for a walk during which fields are added and removed, so scripts cannot see the difference.
 */

/** V8 hashes the content of strings up to this length. */
export const HASHED_LENGTH_MAX = 16_383;

export class FieldNode<Value> {
  readonly key: Value | undefined;
  /** The field's key in the index. */
  readonly token: unknown;
  /** Undefined if the field was removed. The node then keeps {@link previous}, so that an iteration can continue from it. */
  value: Value | undefined;
  previous: FieldNode<Value> | null;
  next: FieldNode<Value> | null = null;

  constructor(
    key: Value | undefined,
    token: unknown,
    value: Value | undefined,
    previous: FieldNode<Value> | null,
  ) {
    this.key = key;
    this.token = token;
    this.value = value;
    this.previous = previous;
  }

  /** The first field that was inserted after this one and still exists. */
  following(): FieldNode<Value> | null {
    let node: FieldNode<Value> = this;
    while (node.value === undefined && node.previous !== null) node = node.previous;
    return node.next;
  }
}

export class LinkedFields<Value> {
  size = 0;
  /** A sentinel node before the first field. */
  readonly head = new FieldNode<Value>(undefined, undefined, undefined, null);
  /** The last of the fields that were taken over from the map. */
  readonly lastAdopted: FieldNode<Value>;
  #last = this.head;
  /** The nodes by token. Entries are never deleted: the index is rebuilt when half of its nodes are removed fields. */
  #index = new Map<unknown, FieldNode<Value>>();
  /** Numbers for the pieces of long keys, and a token for each sequence of these numbers. */
  #longKeys: { readonly pieces: Map<string, number>; readonly tokens: Map<string, symbol> } | null = null;

  /** Takes over the fields of `map`, and leaves their nodes in it for the iterations in progress. */
  constructor(map: Map<Value | undefined, Value | undefined | FieldNode<Value>> | null) {
    map?.forEach((value, key) => {
      if (value !== undefined) this.set(key, value as Value | undefined);
      map.set(key, value === undefined ? undefined : this.#last);
    });
    this.lastAdopted = this.#last;
  }

  get(key: Value | undefined): Value | undefined {
    return this.#index.get(this.#tokenOf(key, false))?.value;
  }

  /** Sets a field. `value` must not be nil. */
  set(key: Value | undefined, value: Value | undefined): void {
    const token = this.#tokenOf(key, true);
    const known = this.#index.get(token);
    if (known?.value !== undefined) {
      known.value = value;
      return;
    }
    // A map turns the key -0 into 0.
    const node = new FieldNode(key === 0 ? (0 as Value) : key, token, value, this.#last);
    this.#last.next = node;
    this.#last = node;
    this.#index.set(token, node);
    this.size++;
  }

  delete(key: Value | undefined): void {
    const node = this.#index.get(this.#tokenOf(key, false));
    if (node?.value === undefined) return;
    const previous = node.previous as FieldNode<Value>;
    previous.next = node.next;
    if (node.next === null) this.#last = previous;
    else node.next.previous = previous;
    node.value = undefined;
    node.next = null;
    if (this.#index.size <= 2 * --this.size + 64) return;
    this.#index = new Map();
    for (let live = this.head.next; live !== null; live = live.next) this.#index.set(live.token, live);
  }

  /** Returns the index key for `key`. Returns undefined for a long key that was never stored, unless `creates` is true. */
  #tokenOf(key: Value | undefined, creates: boolean): unknown {
    if (!isLongKey(key)) return key;
    this.#longKeys ??= { pieces: new Map(), tokens: new Map() };
    const { pieces, tokens } = this.#longKeys;
    const numbers: number[] = [];
    for (let at = 0; at < key.length; at += HASHED_LENGTH_MAX) {
      const piece = key.slice(at, at + HASHED_LENGTH_MAX);
      let number = pieces.get(piece);
      if (number === undefined) {
        if (!creates) return undefined;
        number = pieces.size;
        pieces.set(piece, number);
      }
      numbers.push(number);
    }
    const name = numbers.join();
    if (creates && !tokens.has(name)) tokens.set(name, Symbol());
    return tokens.get(name);
  }
}

export function isLongKey(key: unknown): key is string {
  return typeof key === "string" && key.length > HASHED_LENGTH_MAX;
}
