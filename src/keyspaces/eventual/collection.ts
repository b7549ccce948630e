/**
 * What one machine holds of one kind of data in one keyspace: the records, their digests, and which parts of them it has whole. Beside what this machine
 * should hold there may be records that were written here and are on their way to those who should.
 */
import type { NodeId } from "../../foundation/base/ids.ts";
import { groupOfKey } from "../crdt/group-key.ts";
import { type HybridTime, laterTime, TIME_ZERO } from "../crdt/hybrid-clock.ts";
import { type LwwListener, LwwMap, type LwwRecord } from "../crdt/lww-map.ts";
import { branchOf, RangeDigests } from "../crdt/range-digests.ts";
import { BRANCHES, type Owners } from "./owners.ts";
import { DEFAULT_SETTINGS, type KeyspaceRecord, type KeyspaceSettings } from "./settings.ts";

/** The first letter of a collection's id, in front of the name of its keyspace. */
export const KINDS = Object.freeze({ values: "v", counters: "n", sets: "s", settings: "k" });
/** The settings of all keyspaces, by their names. */
export const SETTINGS_ID: string = KINDS.settings;

export class Collection {
  readonly id: string;
  /** The name of the keyspace, which is the id without its kind. */
  readonly name: string;
  readonly map: LwwMap;
  readonly digests: RangeDigests;
  /** By the name of the group, the keys of its records; null: each record is a group of its own. */
  readonly #groups: Map<string, Set<string>> | null;
  settings: KeyspaceSettings = DEFAULT_SETTINGS;
  /** What was written before was dropped with its keyspace. */
  erasedMs = 0;
  /** @see KeyspaceRecord.expiredMs */
  #expiredMs = 0;
  /** The owners that {@link Collection.own} saw last. */
  #owners: Owners | null = null;
  /** Per branch, how often this replica told another one that it holds the branch's records. */
  readonly #pledges = new Uint32Array(BRANCHES);
  /** True while listeners hear of a record that moved to its owners, as opposed to one that was deleted. */
  isReleasing = false;
  /** Parts that this machine should hold, and has not yet compared with all others since. */
  readonly #young = new Uint8Array(BRANCHES).fill(1);
  readonly #isOwn = new Uint8Array(BRANCHES);
  readonly #compared = new Set<NodeId>();
  /** Counts how often parts were added. */
  generation = 0;
  /** The accounted bytes of the records. The replica keeps them up to date. */
  bytes = 0;
  #latest = TIME_ZERO;

  constructor(id: string, floorMs: number, listener: LwwListener) {
    this.id = id;
    this.name = id.slice(1);
    const isGrouped = id.startsWith(KINDS.counters) || id.startsWith(KINDS.sets);
    this.#groups = isGrouped ? new Map() : null;
    this.digests = new RangeDigests(isGrouped ? groupOfKey : null);
    this.map = new LwwMap({
      floorMs,
      isYoung: (key) => this.#young[branchOf(this.groupOf(key))] === 1,
      listener: (key, before, now) => {
        this.digests.changed(key, before, now);
        if (now !== undefined) this.noteStamp(now.stamp);
        if (this.#groups !== null) this.#index(key, before, now);
        listener(key, before, now);
      },
    });
  }

  /** Whether this collection holds counters or sets, which consist of several records each. */
  get isGrouped(): boolean {
    return this.#groups !== null;
  }

  /** The latest stamp that this replica has held, or that another one has reported. */
  get latest(): HybridTime {
    return this.#latest;
  }

  /** Records that some replica holds a record with the stamp `time`. */
  noteStamp(time: HybridTime): void {
    this.#latest = laterTime(this.#latest, time);
  }

  groupOf(key: string): string {
    return this.#groups === null ? key : groupOfKey(key);
  }

  /** The keys of all records of `group`, deleted ones too. */
  keysOfGroup(group: string): Iterable<string> {
    return this.#groups === null ? [group] : (this.#groups.get(group) ?? []);
  }

  groups(): Iterable<string> {
    return this.#groups?.keys() ?? [];
  }

  /** Whether `record` still counts at `nowMs` of the hybrid clock. */
  isLiving(record: LwwRecord, nowMs: number): boolean {
    const { value, expiresMs, stamp } = record;
    return value !== null && (expiresMs === 0 || expiresMs > nowMs) && stamp.ms >= this.horizonMs(nowMs);
  }

  /** What was written before does not count any more. */
  horizonMs(nowMs: number): number {
    // The parts of a counter end together or not at all.
    if (this.id.startsWith(KINDS.counters)) return this.erasedMs;
    const { ttlMs } = this.settings;
    return Math.max(this.erasedMs, this.#expiredMs, ttlMs === 0 ? 0 : nowMs - ttlMs);
  }

  /** Applies the settings of the keyspace. */
  configure({ settings, erasedMs, expiredMs = 0 }: KeyspaceRecord): void {
    this.settings = settings ?? DEFAULT_SETTINGS;
    this.erasedMs = Math.max(this.erasedMs, erasedMs);
    this.#expiredMs = Math.max(this.#expiredMs, expiredMs);
    this.map.setHorizon(this.horizonMs(0));
  }

  /** Records that a peer may drop its copy of `branch` because of this one. null: of every branch. */
  pledge(branch: number | null): void {
    for (let each = branch ?? 0; each < (branch ?? BRANCHES - 1) + 1; each++)
      this.#pledges[each] = this.pledges(each) + 1;
  }

  pledges(branch: number): number {
    return this.#pledges[branch] ?? 0;
  }

  /** Removes a record that its owners have confirmed. */
  release(key: string): void {
    this.isReleasing = true;
    try {
      this.map.forget(key);
    } finally {
      this.isReleasing = false;
    }
  }

  /** Who holds what has changed, perhaps. */
  own(owners: Owners): void {
    if (owners === this.#owners) return;
    this.#owners = owners;
    for (let branch = 0; branch < BRANCHES; branch++) {
      const isOwn = owners.at(branch).isOwn ? 1 : 0;
      if (isOwn === this.#isOwn[branch]) continue;
      this.#isOwn[branch] = isOwn;
      this.#young[branch] = 1;
      this.generation++;
      this.#compared.clear();
    }
  }

  isOwn(branch: number): boolean {
    return this.#isOwn[branch] === 1;
  }

  /** This machine has all of it that others had some time ago: what it does not know, and is old, was deleted. */
  isWhole(branch: number): boolean {
    return this.#isOwn[branch] === 1 && this.#young[branch] === 0;
  }

  /** Everything was taken from `peer` since `generation`; `living` are all others that count. */
  compared(peer: NodeId, generation: number, living: readonly NodeId[]): void {
    if (generation === this.generation) this.#compared.add(peer);
    this.ripen(living);
  }

  /** With whom nobody is there to compare, what is here is all there is. */
  ripen(living: readonly NodeId[]): void {
    if (!living.every((each) => this.#compared.has(each))) return;
    for (let branch = 0; branch < BRANCHES; branch++) if (this.isOwn(branch)) this.#young[branch] = 0;
  }

  /** Every branch that this replica owns is whole. */
  get isRipe(): boolean {
    return this.#isOwn.every((isOwn, branch) => isOwn === 0 || this.#young[branch] === 0);
  }

  #index(key: string, before: LwwRecord | undefined, now: LwwRecord | undefined): void {
    const group = groupOfKey(key);
    const keys = this.#groups?.get(group);
    if (now === undefined) {
      keys?.delete(key);
      if (keys?.size === 0) this.#groups?.delete(group);
    } else if (before === undefined) {
      if (keys === undefined) this.#groups?.set(group, new Set([key]));
      else keys.add(key);
    }
  }
}

/** Whether the collection belongs on disk, where there is one. */
export function isStored({ id, settings }: Collection): boolean {
  return id === SETTINGS_ID || settings.storage === "disk";
}
