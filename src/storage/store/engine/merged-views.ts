/** The cursors, snapshots and indexes of a {@link DividedKeyspace}: each shows its two halves as one. */
import type { ComputedKeys } from "../computed-index.ts";
import type { FieldExpiries } from "../field-expiry-index.ts";
import type {
  ByteKeyspace,
  Entry,
  FrozenEntry,
  KeyCursor,
  KeyOrder,
  Keyspace,
  KeyspaceSnapshot,
  StringSink,
} from "../keyspace.ts";

export interface Halves {
  readonly staying: Keyspace;
  readonly leaving: Keyspace;
  /** The number of keys that have been inserted into either half. */
  readonly insertions: number;
}

const END = Number.POSITIVE_INFINITY;

/** A cursor over one half that has read one key ahead. That key may be removed or moved before its turn. */
class Lookahead {
  key = "";
  entry: Entry | undefined;
  readonly #half: Keyspace;
  #cursor: KeyCursor | null = null;
  #created = 0;
  /** `Halves.insertions` when the cursor ended. */
  #endedAt = -1;

  constructor(half: Keyspace) {
    this.#half = half;
  }

  /** Returns the creation revision of the half's first key after `passed`, or {@link END}. */
  peek(passed: number, database: number, insertions: number): number {
    if (this.#created > passed) {
      this.entry = this.#half.get(this.key);
      if (this.entry?.createdRevision === this.#created) return this.#created;
    }
    this.#created = 0;
    if (this.#cursor === null && this.#endedAt === insertions) return END;
    this.#cursor ??= this.#half.cursor(passed, database);
    while (this.#cursor.next()) {
      ({ key: this.key, entry: this.entry } = this.#cursor);
      this.#created = this.entry.createdRevision;
      if (this.#created > passed) return this.#created;
    }
    this.#cursor = null;
    this.#endedAt = insertions;
    return END;
  }
}

export class MergedCursor implements KeyCursor {
  key = "";
  readonly #halves: Halves;
  readonly #database: number;
  readonly #staying: Lookahead;
  readonly #leaving: Lookahead;
  #entry: Entry | undefined;
  #passed: number;

  constructor(halves: Halves, after: number, database: number) {
    this.#halves = halves;
    this.#database = database;
    this.#passed = after;
    this.#staying = new Lookahead(halves.staying);
    this.#leaving = new Lookahead(halves.leaving);
  }

  get entry(): Entry {
    return this.#entry as Entry;
  }

  next(): boolean {
    if (this.#passed === END) return false;
    const { insertions } = this.#halves;
    const staying = this.#staying.peek(this.#passed, this.#database, insertions);
    const leaving = this.#leaving.peek(this.#passed, this.#database, insertions);
    this.#passed = Math.min(staying, leaving);
    ({ key: this.key, entry: this.#entry } = staying < leaving ? this.#staying : this.#leaving);
    return this.#passed !== END;
  }
}

/** A snapshot of both halves. It yields no blocks, because the keys of a block must be consecutive. */
export class MergedSnapshot implements KeyspaceSnapshot {
  readonly #halves: readonly [KeyspaceSnapshot, KeyspaceSnapshot];
  #ahead: [FrozenEntry | null, FrozenEntry | null];

  constructor(staying: KeyspaceSnapshot, leaving: KeyspaceSnapshot) {
    this.#halves = [staying, leaving];
    this.#ahead = [staying.next(), leaving.next()];
  }

  get keptCount(): number {
    return this.#halves[0].keptCount + this.#halves[1].keptCount;
  }

  get copiedBytes(): number {
    return this.#halves[0].copiedBytes + this.#halves[1].copiedBytes;
  }

  get keptBytes(): number {
    return this.#halves[0].keptBytes + this.#halves[1].keptBytes;
  }

  next(): FrozenEntry | null {
    const [one, other] = this.#ahead;
    const half = (one?.createdRevision ?? END) < (other?.createdRevision ?? END) ? 0 : 1;
    this.#ahead[half] = this.#halves[half].next();
    return half === 0 ? one : other;
  }

  nextBlock(): null {
    return null;
  }

  releaseBlocks(): void {}

  close(): void {
    this.#ahead = [null, null];
    for (const half of this.#halves) half.close();
  }
}

export class MergedBytes implements ByteKeyspace {
  readonly #staying: ByteKeyspace;
  readonly #leaving: ByteKeyspace;
  #selected: ByteKeyspace;

  constructor({ staying, leaving }: Halves) {
    this.#staying = staying.byBytes;
    this.#leaving = leaving.byBytes;
    this.#selected = this.#staying;
  }

  hashOf(key: DataView, start: number, length: number): number {
    return this.#staying.hashOf(key, start, length);
  }

  prefetch(hashes: Int32Array, count: number): void {
    this.#staying.prefetch(hashes, count);
  }

  select(hash: number, key: DataView, start: number, length: number): boolean {
    const isStaying = this.#staying.select(hash, key, start, length);
    this.#selected = isStaying ? this.#staying : this.#leaving;
    return isStaying || this.#leaving.select(hash, key, start, length);
  }

  get expiresAtMs(): number {
    return this.#selected.expiresAtMs;
  }

  get version(): number {
    return this.#selected.version;
  }

  get heat(): number {
    return this.#selected.heat;
  }

  set heat(heat: number) {
    this.#selected.heat = heat;
  }

  readString(to: StringSink): boolean {
    return this.#selected.readString(to);
  }

  readInteger(): number | null {
    return this.#selected.readInteger();
  }

  overwrite(value: DataView, start: number, length: number, version: number): boolean {
    return this.#selected.overwrite(value, start, length, version);
  }

  setExpiry(expiresAtMs: number, momentMs: number): boolean {
    return this.#selected.setExpiry(expiresAtMs, momentMs);
  }
}

export function mergedComputed(halves: Halves): ComputedKeys {
  const [one, other] = [halves.staying.computed, halves.leaving.computed];
  return {
    get guardCount() {
      return one.guardCount + other.guardCount;
    },
    get hasPermitKeys() {
      return one.hasPermitKeys || other.hasPermitKeys;
    },
    get candidateCount() {
      return one.candidateCount + other.candidateCount;
    },
    pinned(costs) {
      const [first, second] = [one.pinned(costs), other.pinned(costs)];
      return { bytes: first.bytes + second.bytes, entries: first.entries + second.entries };
    },
    guardOf: (key) => one.guardOf(key) ?? other.guardOf(key),
    candidateOf: (key) => one.candidateOf(key) ?? other.candidateOf(key),
    *candidates() {
      yield* one.candidates();
      yield* other.candidates();
    },
    restored(key, nowMs) {
      one.restored(key, nowMs);
      other.restored(key, nowMs);
    },
  };
}

export function mergedOrder(halves: Halves): KeyOrder {
  const [one, other] = [halves.staying.order, halves.leaving.order];
  return {
    get bytes() {
      return one.bytes + other.bytes;
    },
    get bytesToBegin() {
      return one.bytesToBegin + other.bytesToBegin;
    },
    build: (keysMax) => [one.build(keysMax), other.build(keysMax)].every(Boolean),
    drop() {
      one.drop();
      other.drop();
    },
    keys: (from, to, reverse) =>
      mergedKeys(one.keys(from, to, reverse), other.keys(from, to, reverse), reverse),
    count: (from, to) => one.count(from, to) + other.count(from, to),
  };
}

/** Merges two ordered sequences. A key that is in both comes once. */
export function* mergedKeys(
  one: Iterator<string, void>,
  other: Iterator<string, void>,
  reverse: boolean,
): Generator<string, void> {
  let [left, right] = [one.next(), other.next()];
  while (!left.done || !right.done) {
    const isLeft = !left.done && (right.done || left.value < right.value !== reverse);
    const key = (isLeft ? left : right).value as string;
    yield key;
    if (left.value === key) left = one.next();
    if (right.value === key) right = other.next();
  }
}

export function mergedFieldExpiries(halves: Halves): FieldExpiries {
  const [one, other] = [halves.staying.fieldExpiries, halves.leaving.fieldExpiries];
  return {
    get nextMs() {
      return Math.min(one.nextMs, other.nextMs);
    },
    get size() {
      return one.size + other.size;
    },
    countDue: (nowMs) => one.countDue(nowMs) + other.countDue(nowMs),
    dueKeys(nowMs, max) {
      const keys = one.dueKeys(nowMs, max);
      return keys.concat(other.dueKeys(nowMs, max - keys.length));
    },
  };
}
