/**
 * Undoes the writes of a script that meets a key of another shard, so that it can run again across shards. Until the journal is closed, listeners
 * hear nothing, and removed keys keep their place in the order of creation.
 * @see docs/decisions/0060-cross-shard-execution.md
 */
import { type DetachedKey, type Entry, type Keyspace, NEVER_MS } from "../../store/keyspace.ts";
import { kindOf, type StoredValue } from "../../store/value-table.ts";
import { blankChange, type Change, type KeyNote } from "../change.ts";
import type { KeyJournal, ShardState } from "../shard-state.ts";

interface PreImage {
  readonly value: StoredValue;
  readonly version: number;
  readonly expiresAtMs: number;
  readonly momentMs: number;
  /** The original record, once the key has been removed. */
  detached: DetachedKey | null;
}

export class UndoJournal implements KeyJournal {
  readonly #shard: ShardState;
  readonly #revision: number;
  readonly #undoEffects: (() => void) | undefined;
  /** null: the key was absent. */
  readonly #before = new Map<string, PreImage | null>();
  readonly #unannounced: (Change | readonly [key: string, note: KeyNote])[] = [];

  /** Starts to record. Only operations on named keys can be undone. */
  constructor(shard: ShardState) {
    this.#shard = shard;
    this.#revision = shard.revision;
    this.#undoEffects = shard.effects?.savepoint();
    shard.journal = this;
  }

  willInsert(key: string): void {
    if (!this.#before.has(key)) this.#before.set(key, null);
  }

  willChange(keyspace: Keyspace, key: string, entry: Entry): void {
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

  remove(keyspace: Keyspace, key: string, entry: Entry): void {
    const before = this.#before.get(key);
    if (before?.detached === null) before.detached = keyspace.detach(key, entry);
    else keyspace.remove(key, entry);
  }

  announceLater(news: Change | readonly [key: string, note: KeyNote]): void {
    this.#unannounced.push(news);
  }

  commit(): void {
    const shard = this.#shard;
    shard.journal = null;
    for (const before of this.#before.values()) before?.detached?.release();
    for (const news of this.#unannounced) {
      if ("revision" in news) shard.onChange?.(news);
      else shard.onNote?.(...news);
    }
  }

  /** Restores all keys with their versions. Revisions are never reused, so those that were taken become blank changes. */
  rollBack(): void {
    const shard = this.#shard;
    shard.journal = null;
    for (const [key, before] of this.#before) restore(shard.keyspace, key, before);
    this.#undoEffects?.();
    for (let revision = this.#revision + 1; revision <= shard.revision; revision++) {
      const blank = blankChange(revision);
      shard.history.overwrite(blank);
      shard.onChange?.(blank);
    }
  }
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
