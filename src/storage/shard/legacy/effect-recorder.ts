/**
 * Feeds Redis replicas in clusters that have no change stream yet. It only reads, so replicas with and without one stay equal.
 *
 * Nothing can be missed: the shard names every key whose value or expiry changes, and a key that no shorter form accounts for is
 * told whole. Where that would hold the turn up, listeners are told to begin anew instead.
 */

import { databaseOf } from "../../../foundation/base/databases.ts";
import { dumpOfLibraries } from "../../rdb/libraries-dump.ts";
import { type Change, FIELDS_EXPIRED } from "../change.ts";
import {
  Aftermath,
  type Effect,
  type EffectListener,
  type EffectSetting,
  onKey,
  onKeyWith,
} from "../effects/effect.ts";
import { replicationOf } from "../effects/replication-of.ts";
import type { LogOp } from "../log-op.ts";
import type { ShardObserver } from "../observers/shard-observer.ts";
import { ErrorReply, type Reply } from "../reply.ts";
import type { LibraryStore } from "../scripts/library-store.ts";
import type { ShardState } from "../shard-state.ts";

/** Keys of a shard that are told one by one, for a command that names none. */
export const KEYS_TOLD_MAX = 10_000;

export class EffectRecorder implements ShardObserver {
  readonly listeners = new Set<EffectListener>();
  readonly #setting: EffectSetting;
  readonly #after: Aftermath;
  /** Keys that the command under way has changed. */
  readonly #changed = new Set<string>();
  #effects: Effect[] = [];
  /** How many of these only remove a key that has expired or is evicted. */
  #removals = 0;
  #libraries: LibraryStore;

  constructor(shard: ShardState, setting: EffectSetting) {
    this.#setting = setting;
    this.#after = new Aftermath(shard, setting.wallMsOf);
    this.#libraries = shard.libraries;
  }

  changed({ key: name, type, event }: Change): void {
    if (type === "expire" || type === "evict") {
      // In front of the command that has found it expired: a replica of Redis lets nothing expire by itself.
      this.#effects.push(onKey("DEL", name));
      this.#removals++;
    } else if (type !== "clear" && event !== FIELDS_EXPIRED) {
      this.#changed.add(name);
    }
  }

  expiryChanged(name: string): void {
    this.#changed.add(name);
  }

  fieldsExpired(name: string, fields: readonly string[]): void {
    this.#effects.push(onKeyWith("HDEL", name, fields));
    this.#removals++;
  }

  beforeClear(database: number | null): void {
    const { keyspace } = this.#after.shard;
    if (this.#setting.isOnlyShard) {
      this.#effects.push({ database: database ?? 0, args: [database === null ? "FLUSHALL" : "FLUSHDB"] });
    } else if (keyspace.size > KEYS_TOLD_MAX) {
      this.lose(`a shard with more than ${KEYS_TOLD_MAX} keys was flushed`);
    } else {
      for (const cursor = keyspace.cursor(); cursor.next(); )
        if (database === null || databaseOf(cursor.key) === database) this.#changed.add(cursor.key);
    }
  }

  applied(command: LogOp | null, reply: Reply): void {
    if (this.#libraries !== this.#after.shard.libraries) this.#tellLibraries();
    if (this.#changed.size === 0) return;
    const after = this.#after;
    if (command?.type === "swap-databases" && this.#changed.size > KEYS_TOLD_MAX) {
      this.lose(`more than ${KEYS_TOLD_MAX} keys of a shard changed their database`);
    } else {
      const short =
        command === null || reply instanceof ErrorReply ? null : replicationOf(command, reply, after);
      for (const effect of short ?? Array.from(this.#changed, (name) => after.whole(name)))
        this.#effects.push(effect);
    }
    this.#changed.clear();
  }

  commandEnded(): void {
    this.applied(null, null);
    const effects = this.#effects;
    if (effects.length === 0) return;
    const groups = this.#removals === effects.length ? effects.map((effect) => [effect]) : [effects];
    this.#effects = [];
    this.#removals = 0;
    for (const listener of this.listeners) for (const group of groups) listener.take(group);
  }

  savepoint(): () => void {
    const [changed, count, removals] = [[...this.#changed], this.#effects.length, this.#removals];
    return () => {
      this.#changed.clear();
      for (const name of changed) this.#changed.add(name);
      this.#effects.length = count;
      this.#removals = removals;
    };
  }

  #tellLibraries(): void {
    this.#libraries = this.#after.shard.libraries;
    if (!this.#setting.tellsLibraries) return;
    const dump = dumpOfLibraries(this.#libraries.all().map(({ source }) => source));
    this.#effects.push({ database: 0, args: ["FUNCTION", "RESTORE", dump, "FLUSH"] });
  }

  /** The listeners would miss the effects of the child. */
  split(shard: number): void {
    this.lose(`shard ${shard} has split`);
  }

  merged(): void {
    this.lose("shards have merged");
  }

  /** Makes all listeners start again from a snapshot. */
  lose(reason: string): void {
    for (const listener of this.listeners) listener.lost(reason);
  }
}
