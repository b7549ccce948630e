/** The changes of the entry that is being applied. Watchers get them only once the whole entry has succeeded. */
import { readLatin1 } from "../../../foundation/base/latin1.ts";
import type { Message } from "../../../foundation/base/message.ts";
import type { Change, KeyNote } from "../../../storage/shard/change.ts";
import type { SetSpans, ShardObserver } from "../../../storage/shard/observers/shard-observer.ts";
import { detached } from "../../../storage/store/flat-string.ts";

/** If an entry's changes exceed its own size by more than this, they are dropped, and watchers catch up from the history. */
const HELD_BYTES_MAX = 32 * 1024 * 1024;
const CHANGE_BYTES = 64;

export interface ChangeListeners {
  onChange(change: Change): void;
  onNote(key: string, note: KeyNote): void;
  onReplaced(): void;
}

export class HeldChanges implements ShardObserver {
  readonly messages = new HeldMessages();
  /** A change, or the key of a note followed by the note: nothing is allocated for either. */
  readonly #held: (Change | string | null)[] = [];
  #count = 0;
  #bytesLeft = 0;
  /** The changed keys, once the changes were too large to hold. */
  #overflow: Set<string> | null = null;
  /**
   * The last change of each key and its position, if the value is a paged string. Such a value takes no memory of its own, and is copied only
   * for a watcher. Beyond {@link HELD_BYTES_MAX} of them, a later change of the key drops it, which bounds the copying for one entry.
   */
  #paged = new Map<string, readonly [at: number, change: Change]>();
  #pagedBytes = 0;
  #isWatched = true;

  begin(entryBytes: number, isWatched = true): void {
    this.#isWatched = isWatched;
    this.#bytesLeft = HELD_BYTES_MAX + entryBytes;
    this.#pagedBytes = 0;
  }

  get isIdle(): boolean {
    return !this.#isWatched;
  }

  changed(change: Change): void {
    const { key, value } = change;
    if (value !== null && typeof value !== "string") this.#pagedBytes += value.length;
    if (this.#pagedBytes > HELD_BYTES_MAX)
      for (const each of change.type === "clear" ? this.#paged.keys() : [key]) this.#dropValue(each);
    this.#bytesLeft -= CHANGE_BYTES + (typeof value === "string" ? value.length : 0);
    if (this.#bytesLeft >= 0) {
      if (value !== null && typeof value !== "string") this.#paged.set(key, [this.#count, change]);
      this.#held[this.#count++] = change;
      return;
    }
    const keys = this.#overflow ?? this.takeKeys(0);
    this.#overflow = keys.add(key);
  }

  revisionSkipped(blank: Change): void {
    this.changed(blank);
  }

  /** Holds the events that the decoded SET would have reported. Its key and value become strings only if the node has watchers. */
  appliedEncodedSet(
    set: SetSpans,
    _view: DataView,
    revision: number,
    expiresAtMs: number | null,
    isNew: boolean,
  ): void {
    if (!this.#isWatched) return;
    const key = readLatin1(set.data, set.keyStart, set.keyBytes);
    const value = readLatin1(set.data, set.valueStart, set.valueBytes);
    if (isNew) this.noted(key, "new");
    this.changed({ revision, type: "put", key, value, event: undefined });
    if (expiresAtMs !== null) this.noted(key, "expire");
  }

  savepoint(): () => void {
    const [count, bytesLeft] = [this.#count, this.#bytesLeft];
    const paged = this.#paged.size === 0 ? null : new Map(this.#paged);
    const messages = this.messages.count;
    return () => {
      this.messages.rollBack(messages);
      if (this.#overflow !== null) return;
      this.#held.fill(null, count, this.#count);
      this.#count = count;
      this.#bytesLeft = bytesLeft;
      this.#paged = new Map(paged);
      for (const [at, change] of this.#paged.values()) this.#held[at] = change;
    };
  }

  published(message: Message): void {
    this.messages.add(message);
  }

  noted(key: string, note: KeyNote): void {
    this.#bytesLeft -= CHANGE_BYTES / 4;
    if (this.#overflow !== null) return;
    this.#held[this.#count++] = key;
    this.#held[this.#count++] = note;
  }

  /** Drops this entry's changes. Once the entry has succeeded, watchers must catch up from the history. */
  historyLost(): void {
    this.#overflow ??= this.takeKeys(0);
    this.#bytesLeft = -1;
  }

  /** Delivers the held changes to the listeners, after the entry has succeeded. A node without watchers gets none. */
  release(to: ChangeListeners): void {
    if (this.#count === 0 && this.#overflow === null && this.#paged.size === 0) return;
    const held = this.#held;
    for (let at = 0; this.#isWatched && at < this.#count; at++) {
      const next = held[at];
      if (typeof next === "string") to.onNote(next, held[++at] as KeyNote);
      else to.onChange(next as Change);
    }
    const hasOverflown = this.#overflow !== null;
    this.#clear();
    if (hasOverflown) to.onReplaced();
  }

  /** Drops the held changes. Returns the keys that were changed after `revision`, or all changed keys after an overflow. */
  takeKeys(revision: number): Set<string> {
    const keys = this.#overflow ?? new Set<string>();
    for (const held of this.#held.slice(0, this.#count))
      if (typeof held === "object" && held !== null && held.revision > revision) keys.add(held.key);
    this.#clear();
    return keys;
  }

  #dropValue(key: string): void {
    const found = this.#paged.get(key);
    if (found === undefined) return;
    const [at, change] = found;
    this.#held[at] = { ...change, type: "update", value: null, event: change.event ?? "set" };
    this.#paged.delete(key);
  }

  /** Empties the list of changes. A short list keeps its memory for the next entry. */
  #clear(): void {
    if (this.#count > 4_096) this.#held.length = 0;
    else for (let at = 0; at < this.#count; at++) this.#held[at] = null;
    this.#count = 0;
    this.#overflow = null;
    if (this.#paged.size !== 0) this.#paged.clear();
  }
}

/** The messages of the entry that is being applied. Subscribers get them only once the whole entry has succeeded. */
class HeldMessages {
  /** The number of messages, which every entry and every script asks. Only this class sets it. */
  count = 0;
  readonly #messages: Message[] = [];

  /** Adds a message. Its strings are copied, because they may be slices that keep a much larger string of a script alive. */
  add({ kind, channel, text }: Message): void {
    this.count = this.#messages.push({ kind, channel: detached(channel), text: detached(text) });
  }

  /** Drops all but the first `count` messages. */
  rollBack(count: number): void {
    this.#messages.length = count;
    this.count = count;
  }

  take(): readonly Message[] {
    this.count = 0;
    return this.#messages.splice(0);
  }
}
