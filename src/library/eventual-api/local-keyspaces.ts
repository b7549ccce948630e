/** The eventual keyspaces as a member has them: answers everything with its own replica and those of the others. */

import type { AbortSignalLike } from "../../foundation/base/abort-signal.ts";
import { CremaError, notReady } from "../../foundation/base/errors.ts";
import { EVENTUAL_BYTES_MAX, KEY_BYTES_MAX } from "../../foundation/base/limits.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import type { Backlogs } from "../../foundation/scheduler/backlogs.ts";
import type { Stamp } from "../../keyspaces/crdt/stamp.ts";
import { KINDS, SETTINGS_ID } from "../../keyspaces/eventual/collection.ts";
import {
  type Consistency,
  checkConsistency,
  type Demand,
  TooFewAnswersError,
} from "../../keyspaces/eventual/consistency.ts";
import type { Eventual } from "../../keyspaces/eventual/eventual.ts";
import { type KeyedRecord, recordBytes } from "../../keyspaces/eventual/replica.ts";
import { type KeyspaceSettings, resolveSettings } from "../../keyspaces/eventual/settings.ts";
import type { Findings } from "../../keyspaces/eventual/stamp-inquiries.ts";
import { unprotectedError, type WriteHold } from "../../requests/replica/write-hold.ts";
import { changeCounter, countOf } from "./counters.ts";
import type { EntriesPage, KeyspaceApi, KeyspaceStatus, Wait } from "./keyspace-api.ts";
import { KeyspaceWatch } from "./keyspace-watch.ts";
import { isStamp, type Plan, type PreparedWrite, type Reservation, recordsOf } from "./prepared-write.ts";
import { ANY_GROUP, expiryOf, reserve, retraction, settingsChange } from "./preparing.ts";
import { inclusion, memberOf, membersOf } from "./sets.ts";
import { allWrites } from "./write-outcome.ts";

/** A drop waits this long for all members, and succeeds without them. */
const DROP_DEMAND: Demand = Object.freeze({ consistency: "all", timeoutMs: 500 });

/** What it needs of the node. */
export interface EventualSource {
  readonly eventual: Eventual;
  readonly control: { readonly map: object | null };
  readonly clock: Clock;
  readonly transit: { readonly unread: Backlogs };
  readonly router?: { readonly refusal: string | null };
  readonly shards?: { readonly writeHold: WriteHold | null };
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
      return stamping(source, id, [key], wait, (demand, findings) => {
        checkRoom(source, id, key, value);
        const expiresMs = ttlMs === 0 ? 0 : expiryOf(ttlMs, source.clock.wallMs());
        return source.eventual.write(id, key, value, expiresMs, key, demand, findings);
      });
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
    return await stamping(source, id, [key], wait, async (demand, findings) => {
      const existed = exists(source, id, key, demand);
      await source.eventual.write(id, key, null, 0, key, demand, findings);
      return await existed;
    });
  }

  async get(keyspace: string, key: string, wait: Wait): Promise<string | null> {
    const source = this.#open();
    const id = this.#valuesOf(keyspace);
    return (await read(source, id, key, wait)).get(key)?.value ?? null;
  }

  async entries(keyspace: string, from: number): Promise<EntriesPage> {
    const { eventual, clock } = this.#open();
    const id = this.#valuesOf(keyspace);
    const { records, next } = await eventual.inOrder(id, null, () => eventual.page(id, from));
    const nowMs = eventual.replica.clock.read(clock.wallMs());
    const collection = eventual.replica.collection(id);
    const entries = records.flatMap(({ key, record }) =>
      record.value !== null && collection.isLiving(record, nowMs) ? [[key, record.value] as const] : [],
    );
    return { entries, next };
  }

  watch(keyspace: string, prefix: string, signal: AbortSignalLike | null): KeyspaceWatch {
    const { eventual, transit } = this.#open();
    return new KeyspaceWatch(eventual.replica, this.#valuesOf(keyspace), prefix, signal, transit.unread);
  }

  async add(keyspace: string, counter: string, by: number, wait: Wait): Promise<number> {
    const source = this.#openForWrite();
    const id = KINDS.counters + keyspace;
    return await stamping(source, id, [counter], wait, (demand, findings) => {
      checkRoom(source, id, counter, "");
      return changeCounter(source.eventual, id, counter, by, demand, findings);
    });
  }

  async count(keyspace: string, counter: string, wait: Wait): Promise<number> {
    const source = this.#open();
    const id = KINDS.counters + keyspace;
    return countOf(await read(source, id, counter, wait));
  }

  async forgetCounter(keyspace: string, counter: string, wait: Wait): Promise<void> {
    await this.commit((await this.planForgetCounter(keyspace, counter, wait)).write, wait);
  }

  async include(keyspace: string, set: string, members: readonly string[], wait: Wait): Promise<void> {
    const source = this.#openForWrite();
    const id = KINDS.sets + keyspace;
    await stamping(source, id, [set], wait, (demand, findings) => {
      const above = () => findings.above(set);
      const reserved = reserve(source.eventual.replica, id, [], 0, source.clock.wallMs(), { above });
      return commit(source, inclusion(id, set, members, reserved), demand);
    });
  }

  async exclude(keyspace: string, set: string, members: readonly string[], wait: Wait): Promise<number> {
    const { write, result } = await this.planExclude(keyspace, set, members, wait);
    await this.commit(write, wait);
    return result;
  }

  async members(keyspace: string, set: string, wait: Wait): Promise<readonly string[]> {
    const source = this.#open();
    const id = KINDS.sets + keyspace;
    return membersOf(await read(source, id, set, wait));
  }

  async create(keyspace: string, given: Partial<KeyspaceSettings>): Promise<void> {
    await this.#changeSettings(keyspace, given);
  }

  async drop(keyspace: string): Promise<boolean> {
    return await this.#changeSettings(keyspace, null);
  }

  /** Reserves stamps for a write of `keys` in the collection `id`. `isKnown`: the first key has a value here. */
  async reserve(
    seen: Stamp | null,
    id: string,
    keys: readonly string[],
    ttlMs: number,
    wait: Wait = {},
  ): Promise<Reservation & { readonly isKnown: boolean }> {
    const source = this.#openAfter(seen);
    const { replica } = source.eventual;
    // Other members would close their links on a question that they cannot decode.
    if (![id.slice(1), ...keys].every((name) => typeof name === "string" && name.length <= KEY_BYTES_MAX))
      throw new TypeError("malformed keyspace or key");
    return await stamping(source, id, keys.length === 0 ? [ANY_GROUP] : keys, wait, async (_, findings) => {
      const reserved = reserve(replica, id, keys, ttlMs, source.clock.wallMs(), findings);
      const known = replica.get(id, keys[0] ?? "");
      const isKnown = known !== undefined && replica.collection(id).isLiving(known, reserved.stamp.ms);
      return { ...reserved, isKnown, ...(findings.isComplete ? {} : { needsRecheck: true }) };
    });
  }

  /** Prepares the removal of a counter's parts as they are known: a process that counts at the same time brings its part back. */
  async planForgetCounter(keyspace: string, counter: string, wait: Wait): Promise<Plan<null>> {
    const source = this.#openForWrite();
    const id = KINDS.counters + keyspace;
    const parts = await read(source, id, counter, wait);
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
    const records = await read(source, id, set, wait);
    const found = [...records].filter(([key]) => unwanted.has(memberOf(key)));
    return {
      write: retraction(source.eventual.replica, id, found, source.clock.wallMs()),
      result: membersOf(found).length,
    };
  }

  /** Prepares new settings; null prepares a drop. The result is whether the keyspace had settings or data. */
  async planSettings(
    seen: Stamp | null,
    keyspace: string,
    given: Partial<KeyspaceSettings> | null,
  ): Promise<Plan<boolean>> {
    return await planningSettings(this.#openAfter(seen), keyspace, given, async (plan) => plan);
  }

  /** Applies a prepared write; repeating it changes nothing more. Resolves to whether it deleted a value that was there. */
  async commit(write: PreparedWrite, wait: Wait): Promise<boolean> {
    const source = this.#openForWrite();
    return await commit(source, write, wait);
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

  #changeSettings(keyspace: string, given: Partial<KeyspaceSettings> | null): Promise<boolean> {
    const source = this.#openForWrite();
    return planningSettings(source, keyspace, given, async ({ write, result }) => {
      await commit(source, write, {});
      return result;
    });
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
    if (source.shards?.writeHold === "unprotected") throw unprotectedError();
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
    checkOpen(source);
    const refusal = source.router?.refusal ?? null;
    if (refusal !== null) throw new CremaError("CREMA_NOT_READY", refusal, { retryable: true });
    if (source.holdsKeyspaces?.() === false)
      throw new CremaError("CREMA_NOT_READY", "this node has weight 0, and needs a member that holds data", {
        retryable: true,
      });
    // A node that has to join its cluster anew takes writes meanwhile.
    if (source.control.map === null && replica.isUnused) throw notReady();
    return source;
  }
}

function checkOpen({ eventual }: EventualSource): void {
  if (eventual.replica.isClosed) throw new CremaError("CREMA_CLOSED", "this node is closed");
}

/** Runs `write` once the stamps that it must exceed are known, and after the earlier calls on `groups`. */
function stamping<Result>(
  source: EventualSource,
  id: string,
  groups: readonly string[],
  wait: Wait,
  write: (demand: Demand, findings: Findings) => Promise<Result>,
): Promise<Result> {
  const demand = demandOf(source, id, wait);
  return source.eventual.afterInquiry(id, groups, demand, (findings) => {
    checkOpen(source);
    return write(demand, findings);
  });
}

/** Like {@link stamping}, for new settings. `given` null plans a drop. */
function planningSettings<Result>(
  source: EventualSource,
  keyspace: string,
  given: Partial<KeyspaceSettings> | null,
  use: (plan: Plan<boolean>) => Promise<Result>,
): Promise<Result> {
  const { eventual, clock } = source;
  const settings = given === null ? null : resolveSettings(given);
  const demand = demandOf(source, SETTINGS_ID, {});
  return eventual.afterSettingsInquiry(keyspace, settings === null, demand, (above, latestMs) => {
    checkOpen(source);
    const result = eventual.replica.keyspace(keyspace).settings !== null || keysOf(eventual, keyspace) > 0;
    return use({
      write: settingsChange(eventual.replica, keyspace, settings, clock.wallMs(), above, latestMs),
      result,
    });
  });
}

/** Reads `group` after the earlier calls on it. */
function read(source: EventualSource, id: string, group: string, wait: Wait): ReturnType<Eventual["read"]> {
  const { eventual } = source;
  const demand = demandOf(source, id, wait);
  return eventual.inOrder(id, [group], () => eventual.read(id, group, demand));
}

/** @see LocalKeyspaces.commit */
async function commit(source: EventualSource, write: PreparedWrite, wait: Wait): Promise<boolean> {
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
  if (write.needsRecheck === true)
    await allWrites(records.map((keyed) => source.eventual.recheck(keyed, demand)));
  return await existed;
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
  if (id !== SETTINGS_ID || eventual.replica.keyspace(key).settings !== null) {
    await eventual.spread(keyed, group, demand);
    return;
  }
  // A drop may be dated ahead of other clocks, and would then remove what their members write until they hear of it.
  const heard = eventual.spread(keyed, group, DROP_DEMAND).catch((error: unknown) => {
    // The drop stays in force and reaches the remaining members by repair. The caller has asked for no confirmation of theirs.
    if (!(error instanceof TooFewAnswersError)) throw error;
  });
  await (demand.consistency === "none" ? heard : Promise.all([heard, eventual.spread(keyed, group, demand)]));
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
