/** The eventual keyspaces as a member has them: answers everything with its own replica and those of the others. */
import type { AbortSignalLike } from "../base/abort-signal.ts";
import { firstRelease, SINCE, type VersionGate } from "../base/cluster-version.ts";
import { CremaError } from "../base/errors.ts";
import { EVENTUAL_BYTES_MAX } from "../base/limits.ts";
import type { Stamp } from "../crdt/stamp.ts";
import { KINDS, SETTINGS_ID } from "../eventual/collection.ts";
import {
  type Consistency,
  checkConsistency,
  type Demand,
  TooFewAnswersError,
} from "../eventual/consistency.ts";
import type { Eventual } from "../eventual/eventual.ts";
import { type KeyedRecord, recordBytes } from "../eventual/replica.ts";
import { type KeyspaceSettings, resolveSettings } from "../eventual/settings.ts";
import type { Clock } from "../ports/clock.ts";
import { changeCounter, countOf } from "./counters.ts";
import type { EntriesPage, KeyspaceApi, KeyspaceStatus, Wait } from "./keyspace-api.ts";
import { KeyspaceWatch } from "./keyspace-watch.ts";
import { isStamp, type Plan, type PreparedWrite, type Reservation, recordsOf } from "./prepared-write.ts";
import { expiryOf, reserve, retraction, settingsChange } from "./preparing.ts";
import { inclusion, memberOf, membersOf } from "./sets.ts";
import { allWrites } from "./write-outcome.ts";

/** What it needs of the node. */
export interface EventualSource {
  readonly eventual: Eventual;
  readonly version: VersionGate;
  readonly clock: Clock;
  readonly router?: { readonly refusal: string | null };
  readonly options: { readonly requestTimeoutMs: number };
  /** Default true. False on a member without data. */
  holdsKeyspaces?(): boolean;
  /** Whether the process has memory for `bytes` more. */
  readonly capacity: { hasMemoryFor(bytes: number): boolean };
}

export class LocalKeyspaces implements KeyspaceApi {
  readonly #source: () => EventualSource;
  /** The id of the values of the keyspace that was written last: joining texts takes longer than comparing them. */
  #name = "";
  #id: string = KINDS.values;

  /** `source` is asked for each call: a node may get another life meanwhile. */
  constructor(source: () => EventualSource) {
    this.#source = source;
  }

  put(keyspace: string, key: string, value: string, ttlMs: number, wait: Wait): Promise<void> {
    try {
      const source = this.#openForWrite();
      const id = this.#valuesOf(keyspace);
      checkRoom(source, id, key, value);
      const expiresMs = ttlMs === 0 ? 0 : expiryOf(ttlMs, source.clock.wallMs());
      return source.eventual.write(id, key, value, expiresMs, key, demandOf(source, id, wait));
    } catch (error) {
      return Promise.reject(error);
    }
  }

  async putMany(
    keyspace: string,
    entries: readonly (readonly [key: string, value: string])[],
    ttlMs: number,
    wait: Wait,
  ): Promise<void> {
    await allWrites(entries.map(([key, value]) => this.put(keyspace, key, value, ttlMs, wait)));
  }

  async delete(keyspace: string, key: string, wait: Wait): Promise<boolean> {
    const source = this.#openForWrite();
    const id = this.#valuesOf(keyspace);
    const demand = demandOf(source, id, wait);
    const existed = exists(source, id, key, demand);
    await source.eventual.write(id, key, null, 0, key, demand);
    return await existed;
  }

  async get(keyspace: string, key: string, wait: Wait): Promise<string | null> {
    const source = this.#open();
    const id = this.#valuesOf(keyspace);
    return (await source.eventual.read(id, key, demandOf(source, id, wait))).get(key)?.value ?? null;
  }

  async entries(keyspace: string, from: number): Promise<EntriesPage> {
    const { eventual, clock } = this.#open();
    const id = this.#valuesOf(keyspace);
    const { records, next } = await eventual.page(id, from);
    const nowMs = eventual.replica.clock.read(clock.wallMs());
    const collection = eventual.replica.collection(id);
    const entries = records.flatMap(({ key, record }) =>
      record.value !== null && collection.isLiving(record, nowMs) ? [[key, record.value] as const] : [],
    );
    return { entries, next };
  }

  watch(keyspace: string, prefix: string, signal: AbortSignalLike | null): KeyspaceWatch {
    return new KeyspaceWatch(this.#open().eventual.replica, this.#valuesOf(keyspace), prefix, signal);
  }

  async add(keyspace: string, counter: string, by: number, wait: Wait): Promise<number> {
    const source = this.#openForWrite();
    const id = KINDS.counters + keyspace;
    checkRoom(source, id, counter, "");
    return await changeCounter(source.eventual, id, counter, by, demandOf(source, id, wait));
  }

  async count(keyspace: string, counter: string, wait: Wait): Promise<number> {
    const source = this.#open();
    const id = KINDS.counters + keyspace;
    return countOf(await source.eventual.read(id, counter, demandOf(source, id, wait)));
  }

  async forgetCounter(keyspace: string, counter: string, wait: Wait): Promise<void> {
    await this.commit((await this.planForgetCounter(keyspace, counter, wait)).write, wait);
  }

  async include(keyspace: string, set: string, members: readonly string[], wait: Wait): Promise<void> {
    const { eventual, clock } = this.#openForWrite();
    const id = KINDS.sets + keyspace;
    await this.commit(
      inclusion(id, set, members, reserve(eventual.replica, id, [], 0, clock.wallMs())),
      wait,
    );
  }

  async exclude(keyspace: string, set: string, members: readonly string[], wait: Wait): Promise<number> {
    const { write, result } = await this.planExclude(keyspace, set, members, wait);
    await this.commit(write, wait);
    return result;
  }

  async members(keyspace: string, set: string, wait: Wait): Promise<readonly string[]> {
    const source = this.#open();
    const id = KINDS.sets + keyspace;
    return membersOf(await source.eventual.read(id, set, demandOf(source, id, wait)));
  }

  async create(keyspace: string, given: Partial<KeyspaceSettings>): Promise<void> {
    await this.commit(this.planSettings(null, keyspace, given).write, {});
  }

  async drop(keyspace: string): Promise<boolean> {
    const { write, result } = this.planSettings(null, keyspace, null);
    await this.commit(write, {});
    return result;
  }

  /** Reserves stamps for a write of `keys` in the collection `id`. `isKnown`: the first key has a value here. */
  reserve(
    seen: Stamp | null,
    id: string,
    keys: readonly string[],
    ttlMs: number,
  ): Reservation & { readonly isKnown: boolean } {
    const { eventual, clock } = this.#openAfter(seen);
    const reserved = reserve(eventual.replica, id, keys, ttlMs, clock.wallMs());
    const known = eventual.replica.get(id, keys[0] ?? "");
    const isKnown = known !== undefined && eventual.replica.collection(id).isLiving(known, reserved.stamp.ms);
    return { ...reserved, isKnown };
  }

  /** Prepares the removal of a counter's parts as they are known: a process that counts at the same time brings its part back. */
  async planForgetCounter(keyspace: string, counter: string, wait: Wait): Promise<Plan<null>> {
    const source = this.#openForWrite();
    const id = KINDS.counters + keyspace;
    const parts = await source.eventual.read(id, counter, demandOf(source, id, wait));
    return {
      write: retraction(source.eventual.replica, id, [...parts], source.clock.wallMs()),
      result: null,
    };
  }

  /** Prepares the removal of `members`. The result is how many of them are known. */
  async planExclude(
    keyspace: string,
    set: string,
    members: readonly string[],
    wait: Wait,
  ): Promise<Plan<number>> {
    const source = this.#openForWrite();
    const id = KINDS.sets + keyspace;
    const unwanted = new Set(members);
    const records = await source.eventual.read(id, set, demandOf(source, id, wait));
    const found = [...records].filter(([key]) => unwanted.has(memberOf(key)));
    return {
      write: retraction(source.eventual.replica, id, found, source.clock.wallMs()),
      result: membersOf(found).length,
    };
  }

  /** Prepares new settings; null prepares a drop. The result is whether the keyspace had settings or data. */
  planSettings(seen: Stamp | null, keyspace: string, given: Partial<KeyspaceSettings> | null): Plan<boolean> {
    const settings = given === null ? null : resolveSettings(given);
    const { eventual, clock } = this.#openAfter(seen);
    const result = eventual.replica.keyspace(keyspace).settings !== null || keysOf(eventual, keyspace) > 0;
    return { write: settingsChange(eventual.replica, keyspace, settings, clock.wallMs()), result };
  }

  /** Applies a prepared write; repeating it changes nothing more. Resolves to whether it deleted a value that was there. */
  async commit(write: PreparedWrite, wait: Wait): Promise<boolean> {
    const source = this.#openForWrite();
    const records = recordsOf(write);
    const { id } = write;
    const demand = demandOf(source, id, wait);
    const deleted = id.startsWith(KINDS.values)
      ? records.find(({ record }) => record.value === null)
      : undefined;
    const existed = deleted !== undefined && exists(source, id, deleted.key, demand);
    const applied = allWrites(records.map((keyed) => apply(source, keyed, demand)));
    if (id === SETTINGS_ID) source.eventual.age();
    await applied;
    return await existed;
  }

  async list(): Promise<readonly KeyspaceStatus[]> {
    const { eventual } = this.#open();
    const { replica } = eventual;
    const names = new Set([...replica.collections.keys()].map((id) => id.slice(1)));
    for (const [name] of replica.collections.get(SETTINGS_ID)?.map.records() ?? []) names.add(name);
    names.delete("");
    return [...names].sort().flatMap((name) => {
      const { settings } = replica.keyspace(name);
      const keys = keysOf(eventual, name);
      return settings === null && keys === 0 ? [] : [{ name, settings, keys }];
    });
  }

  async repair(): Promise<number> {
    return await this.#open().eventual.repair();
  }

  #valuesOf(keyspace: string): string {
    if (keyspace !== this.#name) {
      this.#name = keyspace;
      this.#id = KINDS.values + keyspace;
    }
    return this.#id;
  }

  #openForWrite(): EventualSource {
    const { isSealed, replica } = this.#source().eventual;
    if (isSealed && !replica.isClosed)
      throw new CremaError("CREMA_CLOSED", "this node is closing", { retryable: true });
    const source = this.#open();
    return source;
  }

  /** Opens for a write that must be later than `seen`, the latest time that the client knows. */
  #openAfter(seen: Stamp | null): EventualSource {
    const source = this.#openForWrite();
    if (seen === null) return source;
    if (!isStamp(seen)) throw new TypeError("malformed timestamp");
    source.eventual.replica.clock.observe(seen, source.clock.wallMs());
    return source;
  }

  #open(): EventualSource {
    const source = this.#source();
    const { replica } = source.eventual;
    if (replica.isClosed) throw new CremaError("CREMA_CLOSED", "this node is closed");
    const refusal = source.router?.refusal ?? null;
    if (refusal !== null) throw new CremaError("CREMA_NOT_READY", refusal, { retryable: true });
    if (source.holdsKeyspaces?.() === false)
      throw new CremaError("CREMA_NOT_READY", "this node has weight 0, and needs a member that holds data", {
        retryable: true,
      });
    // A node that has to join its cluster anew takes writes meanwhile.
    if (source.version.allows(SINCE.eventual) || !replica.isUnused) return source;
    throw new CremaError(
      "CREMA_NOT_READY",
      `eventual keyspaces need a cluster whose members all run ${firstRelease(SINCE.eventual)}, see crema upgrade`,
      { retryable: true },
    );
  }
}

function demandOf({ eventual, options }: EventualSource, id: string, wait: Wait): Demand {
  const consistency: Consistency = wait.consistency ?? eventual.replica.collection(id).settings.consistency;
  checkConsistency(consistency);
  return { consistency, timeoutMs: wait.timeoutMs ?? options.requestTimeoutMs };
}

/** Whether `key` has a value, as far as that can be found out. Call it before the deletion: owners are then asked before they are told. */
async function exists(
  { eventual }: EventualSource,
  id: string,
  key: string,
  { timeoutMs }: Demand,
): Promise<boolean> {
  try {
    return (await eventual.read(id, key, { consistency: "none", timeoutMs })).has(key);
  } catch (error) {
    if (error instanceof TooFewAnswersError) return false;
    throw error;
  }
}

/** Applies one record of a prepared write. It is spread even if it is known: an earlier attempt may have reached this node alone. */
async function apply(source: EventualSource, keyed: KeyedRecord, demand: Demand): Promise<void> {
  const { eventual, clock } = source;
  const { id, key, record } = keyed;
  if (record.value !== null && id !== SETTINGS_ID) checkRoom(source, id, key, record.value);
  const group = eventual.replica.collection(id).groupOf(key);
  eventual.replica.merge(keyed, clock.wallMs());
  // A member that does not own a counter keeps its own part, and must not add to one that was deleted.
  if (id.startsWith(KINDS.counters)) eventual.broadcast(keyed, group);
  await eventual.spread(keyed, group, demand);
}

function keysOf({ replica }: Eventual, keyspace: string): number {
  const { values, counters, sets } = KINDS;
  const map = replica.collections.get(values + keyspace)?.map;
  const groups = [counters, sets].map((kind) => [
    ...(replica.collections.get(kind + keyspace)?.groups() ?? []),
  ]);
  return (map === undefined ? 0 : map.size - map.tombstones) + groups.flat().length;
}

function checkRoom({ eventual, capacity }: EventualSource, id: string, key: string, value: string): void {
  const { replica } = eventual;
  const added = recordBytes(key, value);
  if (replica.bytes + added <= EVENTUAL_BYTES_MAX && capacity.hasMemoryFor(added)) return;
  const before = replica.get(id, key);
  const growth = before === undefined ? added : added - recordBytes(key, before.value ?? "");
  if (growth <= 0) return;
  if (replica.bytes + growth <= EVENTUAL_BYTES_MAX && capacity.hasMemoryFor(growth)) return;
  throw new CremaError(
    "CREMA_CAPACITY",
    `eventual keyspaces on this node are full: they hold ${replica.bytes} bytes; the ` +
      `limit is ${EVENTUAL_BYTES_MAX}, or less if the process is short of memory`,
  );
}
