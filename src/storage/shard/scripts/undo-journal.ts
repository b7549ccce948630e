/**
 * Undoes the writes of a script or transaction that exceeds a limit, or that meets a key of another shard and must run again across shards.
 * Until the journal is closed, removed keys keep their place in the order of creation.
 * @see docs/decisions/0033-transactions.md
 */

import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import { type DetachedKey, type Entry, type Keyspace, NEVER_MS } from "../../store/keyspace.ts";
import { kindOf, type StoredValue } from "../../store/value-table.ts";
import { blankChange } from "../change.ts";
import type { ShardObserver } from "../observers/shard-observer.ts";
import type { ShardState } from "../shard-state.ts";
import { NO_MARK } from "../transactions/absence-marks.ts";

const STEPS_PER_REMOVED_KEY = 2;

interface PreImage {
  /** The former value, or null if the detached record still holds it. */
  value: StoredValue | null;
  readonly version: number;
  readonly expiresAtMs: number;
  readonly momentMs: number;
  /** The original record, once the key has been removed. */
  detached: DetachedKey | null;
}

export class UndoJournal implements ShardObserver {
  readonly #shard: ShardState;
  /** The original keyspace. Changes after a flush has replaced it need no record, because a rollback discards the new one. */
  readonly #keyspace: Keyspace;
  readonly #libraries: ShardState["libraries"];
  readonly #scripts: ShardState["scripts"];
  readonly #revision: number;
  readonly #rollBackObservers: () => void;
  /** The former state of each changed key, or null if the key was absent. */
  readonly #before = new Map<string, PreImage | null>();
  /** The absence marks that created keys have ended. A transaction that runs again across shards needs its own. */
  readonly #endedMarks: [key: string, mark: number][] = [];
  #removals = 0;
  /** The creation revision at which the last walk over the keys ended. */
  #walkedTo = 0;

  /** Starts to record. With `restoresScripts`, changes of the script cache are undone too, at the price of a copy. */
  constructor(shard: ShardState, restoresScripts = false) {
    this.#shard = shard;
    this.#keyspace = shard.keyspace;
    this.#libraries = shard.libraries;
    this.#scripts = restoresScripts ? shard.scripts.copy() : shard.scripts;
    this.#revision = shard.revision;
    this.#rollBackObservers = shard.observers.savepoint();
    shard.observers.add(this);
  }

  beforeInsert(key: string): void {
    const mark = this.#shard.absences.get(key);
    if (mark !== NO_MARK) this.#endedMarks.push([key, mark]);
    if (this.#shard.keyspace === this.#keyspace && !this.#before.has(key)) this.#before.set(key, null);
  }

  beforeChange(keyspace: Keyspace, key: string, entry: Entry): void {
    if (keyspace !== this.#keyspace || this.#before.has(key)) return;
    const { value, version } = entry;
    const expiresAtMs = keyspace.expiryOf(entry);
    this.#before.set(key, {
      value: typeof value === "string" ? value : kindOf(value).freeze(value),
      version,
      expiresAtMs,
      momentMs: expiresAtMs === NEVER_MS ? 0 : keyspace.momentOf(entry),
      detached: null,
    });
  }

  detach(keyspace: Keyspace, key: string, entry: Entry): boolean {
    this.#removals++;
    const before = this.#before.get(key);
    if (keyspace !== this.#keyspace || before?.detached !== null) return false;
    if (typeof before.value === "string" && entry.version === before.version) before.value = null;
    before.detached = keyspace.detach(key, entry);
    return true;
  }

  /** @see removedKeySteps */
  stepsOfWalk(from: number, to: number): number {
    const goesBack = from < this.#walkedTo;
    this.#walkedTo = to;
    return goesBack ? this.#removals * STEPS_PER_REMOVED_KEY : 0;
  }

  commit(): void {
    this.#shard.observers.remove(this);
    for (const before of this.#before.values()) before?.detached?.release();
  }

  /** Restores all keys with their versions. Revisions are never reused, so those that were taken become blank changes. */
  rollBack(): void {
    const shard = this.#shard;
    shard.observers.remove(this);
    shard.keyspace = this.#keyspace;
    shard.libraries = this.#libraries;
    shard.scripts = this.#scripts;
    for (const [key, before] of this.#before) restore(shard.keyspace, key, before);
    for (const [key, mark] of this.#endedMarks) shard.absences.set(key, mark);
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
  for (const observer of observers.all) if (observer instanceof UndoJournal) return true;
  return false;
}

/**
 * Returns the price of passing the keys that an open journal retains, for a walk between two creation revisions. Walks that continue each other
 * pass each key once, which its removal has paid for.
 */
export function removedKeySteps(shard: ShardState, from = 0, to = Number.POSITIVE_INFINITY): number {
  if (!shard.entry.allows(STORED_SINCE.atomicLimits)) return 0;
  return shard.observers.all.find((observer) => observer instanceof UndoJournal)?.stepsOfWalk(from, to) ?? 0;
}

function restore(keyspace: Keyspace, key: string, before: PreImage | null): void {
  const current = keyspace.get(key);
  if (current !== undefined && before?.detached !== null) keyspace.remove(key, current);
  if (before === null) return;
  before.detached?.reattach();
  const entry = keyspace.get(key) as Entry;
  if (before.value !== null) keyspace.replace(key, entry, before.value, before.version);
  keyspace.setExpiry(key, entry, before.expiresAtMs, before.momentMs);
}
