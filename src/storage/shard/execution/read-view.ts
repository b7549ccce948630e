/**
 * A shard as it was at one moment, for a query that pauses while entries are applied. The keys that it names are frozen
 * at once. If it may find further ones, the view hears of each change in advance, like a running snapshot, and keeps
 * what it may still be asked for.
 */

import { assert } from "../../../foundation/base/assert.ts";
import { visibleAt } from "../../store/collections/hash-view.ts";
import { type Entry, hasEnded, type Keyspace } from "../../store/keyspace.ts";
import { kindOf, type StoredValue } from "../../store/value-table.ts";
import type { ShardObserver } from "../observers/shard-observer.ts";
import type { ShardState } from "../shard-state.ts";
import type { ExecutionStage } from "./shard-context.ts";

/** Close it: until then it may slow every change down a little. */
export class ReadView implements ExecutionStage, ShardObserver {
  readonly #shard: ShardState;
  #keyspace: Keyspace;
  readonly #revision: number;
  readonly #timeMs: number;
  /** What was read, or changed since. undefined: the key was absent. */
  readonly #kept = new Map<string, StoredValue | undefined>();

  /** `findsOthers`: the query may read other keys than `keys`. */
  constructor(shard: ShardState, keys: readonly string[], findsOthers: boolean) {
    this.#shard = shard;
    this.#keyspace = shard.keyspace;
    this.#revision = shard.revision;
    this.#timeMs = shard.machineTimeMs;
    for (const key of keys) this.valueOf(key);
    if (findsOthers) shard.observers.add(this);
  }

  valueOf(key: string): StoredValue | undefined {
    if (!this.#kept.has(key)) this.#keep(key, this.#keyspace.get(key));
    return this.#kept.get(key);
  }

  nextSeed(): number {
    return this.#shard.nextSeed();
  }

  change(): void {
    assert(false, "a query changes nothing");
  }

  beforeChange(keyspace: Keyspace, key: string, entry: Entry): void {
    if (keyspace === this.#keyspace && !this.#kept.has(key)) this.#keep(key, entry);
  }

  keyspaceWrapped(keyspace: Keyspace, wrapper: Keyspace): void {
    if (keyspace === this.#keyspace) this.#keyspace = wrapper;
  }

  close(): void {
    this.#shard.observers.remove(this);
  }

  #keep(key: string, entry: Entry | undefined): void {
    const wasThere =
      entry !== undefined &&
      entry.createdRevision <= this.#revision &&
      !hasEnded(this.#keyspace, entry, this.#timeMs);
    this.#kept.set(
      key,
      wasThere ? visibleAt(kindOf(entry.value).freeze(entry.value), this.#timeMs) : undefined,
    );
  }
}
