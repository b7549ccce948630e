/**
 * Undoes the writes of a script that meets a key of another shard, so that it can run again across shards. Until the journal is closed, removed
 * keys keep their place in the order of creation.
 * @see docs/decisions/0060-cross-shard-execution.md
 */
import { type DetachedKey, type Entry, type Keyspace, NEVER_MS } from "../../store/keyspace.ts";
import { kindOf, type StoredValue } from "../../store/value-table.ts";
import { blankChange } from "../change.ts";
import type { ShardObserver } from "../observers/shard-observer.ts";
import type { ShardState } from "../shard-state.ts";

interface PreImage {
  readonly value: StoredValue;
  readonly version: number;
  readonly expiresAtMs: number;
  readonly momentMs: number;
  /** The original record, once the key has been removed. */
  detached: DetachedKey | null;
}

export class UndoJournal implements ShardObserver {
  readonly #shard: ShardState;
  readonly #revision: number;
  readonly #rollBackObservers: () => void;
  /** null: the key was absent. */
  readonly #before = new Map<string, PreImage | null>();

  /** Starts to record. Only operations on named keys can be undone. */
  constructor(shard: ShardState) {
    this.#shard = shard;
    this.#revision = shard.revision;
    this.#rollBackObservers = shard.observers.savepoint();
    shard.observers.add(this);
  }

  beforeInsert(key: string): void {
    if (!this.#before.has(key)) this.#before.set(key, null);
  }

  beforeChange(keyspace: Keyspace, key: string, entry: Entry): void {
    if (this.#before.has(key)) return;
    const { value, version, hasExpiry } = entry;
    this.#before.set(key, {
      value: kindOf(value).freeze(value),
      version,
      expiresAtMs: hasExpiry ? keyspace.expiryOf(entry) : NEVER_MS,
      momentMs: hasExpiry ? keyspace.momentOf(entry) : 0,
      detached: null,
    });
  }

  detach(keyspace: Keyspace, key: string, entry: Entry): boolean {
    const before = this.#before.get(key);
    if (before?.detached !== null) return false;
    before.detached = keyspace.detach(key, entry);
    return true;
  }

  commit(): void {
    this.#shard.observers.remove(this);
    for (const before of this.#before.values()) before?.detached?.release();
  }

  /** Restores all keys with their versions. Revisions are never reused, so those that were taken become blank changes. */
  rollBack(): void {
    const shard = this.#shard;
    shard.observers.remove(this);
    for (const [key, before] of this.#before) restore(shard.keyspace, key, before);
    this.#rollBackObservers();
    for (let revision = this.#revision + 1; revision <= shard.revision; revision++) {
      const blank = blankChange(revision);
      shard.history.overwrite(blank);
      shard.observers.revisionSkipped(blank);
    }
  }
}

/** Whether a journal is recording the changes of `shard`. */
export function hasOpenJournal({ observers }: ShardState): boolean {
  return observers.all.some((observer) => observer instanceof UndoJournal);
}

function restore(keyspace: Keyspace, key: string, before: PreImage | null): void {
  const current = keyspace.get(key);
  if (current !== undefined && before?.detached !== null) keyspace.remove(key, current);
  if (before === null) return;
  before.detached?.reattach();
  const entry = keyspace.get(key) as Entry;
  keyspace.replace(key, entry, before.value, before.version);
  keyspace.setExpiry(key, entry, before.expiresAtMs, before.momentMs);
}
