/**
 * What each replica has ever held, and so what must be there in the end: of each key the record that was written last, of all that a surviving replica has
 * held. A deleted key with a value is one that has risen from the dead.
 */
import type { LwwRecord } from "../../../src/keyspaces/crdt/lww-map.ts";
import { compareStamps } from "../../../src/keyspaces/crdt/stamp.ts";
import type { Replica } from "../../../src/keyspaces/eventual/replica.ts";

export class SeenRecords {
  readonly #id: string;
  /** The newest record by key. */
  readonly #newest = new Map<Replica, Map<string, LwwRecord>>();
  /** Of those that died: deletions that they may have told others, who forgot the key then without a trace. */
  readonly #deletedByLost = new Map<string, LwwRecord>();
  /** Stamps of what only such a replica knew that was cut off for too long. */
  readonly #uncertain = new Set<string>();
  /** Cut off for so long that the others may have purged what it does not know of. */
  readonly #late = new Set<Replica>();

  constructor(id: string) {
    this.#id = id;
  }

  /** From now on it is known what `replica` has held. Idempotent. */
  follow(replica: Replica): void {
    if (this.#newest.has(replica)) return;
    const newest = new Map<string, LwwRecord>();
    this.#newest.set(replica, newest);
    const note = (key: string, record: LwwRecord): void => {
      const known = newest.get(key);
      if (known === undefined || compareStamps(record.stamp, known.stamp) > 0) newest.set(key, record);
    };
    for (const [key, record] of replica.collections.get(this.#id)?.map.records() ?? []) note(key, record);
    // A deletion may come and be forgotten at once.
    replica.listen(({ id }, key, record) => {
      if (id === this.#id && record !== undefined) note(key, record);
    });
  }

  /** It died, with all that only it knew. */
  lost(replica: Replica): void {
    for (const [key, record] of this.#newest.get(replica) ?? []) {
      const known = this.#deletedByLost.get(key);
      if (record.value === null && (known === undefined || compareStamps(record.stamp, known.stamp) > 0))
        this.#deletedByLost.set(key, record);
    }
    this.#newest.delete(replica);
  }

  /** What only it knows may be lost, also when somebody has heard of it in between. */
  late(replica: Replica): void {
    this.#late.add(replica);
    for (const [key, record] of this.#newest.get(replica) ?? []) {
      const elsewhere = this.#newestOf(key, (each) => each !== replica);
      if (elsewhere === undefined || compareStamps(elsewhere.stamp, record.stamp) < 0)
        this.#uncertain.add(JSON.stringify(record.stamp));
    }
  }

  /** What is wrong with what is there now that everybody has told everything; null: nothing. */
  objection(recordOf: (key: string) => LwwRecord | undefined): string | null {
    const keys = new Set([...this.#newest.values()].flatMap((newest) => [...newest.keys()]));
    for (const key of keys) {
      const value = recordOf(key)?.value ?? null;
      const certain = this.#newestOf(
        key,
        (each, { stamp }) => !this.#late.has(each) && !this.#uncertain.has(JSON.stringify(stamp)),
      );
      const possible = this.#newestOf(key, () => true);
      if (value === (certain?.value ?? null) || value === (possible?.value ?? null)) continue;
      if (value === null && certain !== undefined && this.#mayBeDeleted(key, certain)) continue;
      const wanted = certain?.value ?? "nothing";
      return value !== null && certain?.value === null
        ? `key ${key} was deleted, and has risen as ${value}`
        : `key ${key} has ${value ?? "nothing"} instead of ${wanted}`;
    }
    return null;
  }

  #mayBeDeleted(key: string, record: LwwRecord): boolean {
    const deleted = this.#deletedByLost.get(key);
    return deleted !== undefined && compareStamps(deleted.stamp, record.stamp) > 0;
  }

  #newestOf(key: string, counts: (replica: Replica, record: LwwRecord) => boolean): LwwRecord | undefined {
    let newest: LwwRecord | undefined;
    for (const [replica, records] of this.#newest) {
      const record = records.get(key);
      if (record === undefined || !counts(replica, record)) continue;
      if (newest === undefined || compareStamps(record.stamp, newest.stamp) > 0) newest = record;
    }
    return newest;
  }
}
