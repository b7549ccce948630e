import { isGuardValue, TAG_MARK_MS, TAG_MARK_PREFIX } from "../../foundation/base/computed-keys.ts";
import { databaseOf, nameIn } from "../../foundation/base/databases.ts";
import { SCRIPTS_KEPT_MAX, VALUE_BYTES_MAX } from "../../foundation/base/limits.ts";
import { FORMER_KEYS_MAX, STORED_SINCE } from "../../foundation/base/stored-versions.ts";
import { versionFloor } from "../../foundation/base/version-floor.ts";
import { layoutVersionOf } from "../../foundation/sharding/layout-version.ts";
import { type ClockMarks, NO_MOMENT } from "../store/clock-marks.ts";
import { Hash } from "../store/collections/hash.ts";
import { DeterministicRandom } from "../store/deterministic-random.ts";
import { SegmentKeyspace } from "../store/engine/segment-keyspace.ts";
import type { HeatMeter } from "../store/heat.ts";
import { type Entry, type Keyspace, NEVER_MS } from "../store/keyspace.ts";
import { HEAP_COSTS, type MemoryCosts } from "../store/memory-cost.ts";
import { isString, type StoredValue, type StringValue } from "../store/value-table.ts";
import { NOBODY_WAITS, type WaitLine } from "./blocking/wait-line.ts";
import { blankChange, type Change, FIELDS_EXPIRED, type KeyNote, UNTOLD } from "./change.ts";
import { ChangeHistory } from "./change-history.ts";
import { CurrentEntry, type EntryRules } from "./current-entry.ts";
import { KeyUsage } from "./eviction/key-usage.ts";
import { NO_COMMANDS, type ShardCommands } from "./execution/command-table.ts";
import { NOTHING_PRECOMPUTED, type PrecomputedResults } from "./execution/precomputed-results.ts";
import { settleFields } from "./field-expiry.ts";
import { LastChanges } from "./last-changes.ts";
import { type LockDeps, LockTable } from "./locks/lock-table.ts";
import { PinnedStrings } from "./long-strings/pinned-strings.ts";
import { type CopyProgress, type MergeState, NO_MERGES } from "./merge/merge-state.ts";
import { EntryMeter } from "./metering/entry-meter.ts";
import { ObserverList } from "./observers/observer-list.ts";
import type { CacheOptions } from "./options.ts";
import { KeyFence } from "./placement/key-fence.ts";
import type { ShardPlacement } from "./placement/shard-placement.ts";
import { LibraryStore } from "./scripts/library-store.ts";
import { NO_RUNNER, type ScriptRunner } from "./scripts/script-runner.ts";
import { ScriptStore } from "./scripts/script-store.ts";
import { WINDOW_SCALE } from "./sessions/session.ts";
import { SessionTable } from "./sessions/session-table.ts";
import { NO_SPLITS, type SplitState } from "./split/split-state.ts";
import { AbsenceMarks } from "./transactions/absence-marks.ts";
import { NO_OWN_PARTS, type OwnParts } from "./transactions/own-parts.ts";

/** Keys that undecided transactions claim, or that somebody waits for behind them. What leaders remove by themselves leaves those alone. */
interface LockedKeys {
  /** How many claims there are. Nearly always none: ask this first. */
  readonly count: number;
  /** A prepared transaction holds every key of the shard, as one with a script does. */
  readonly holdsAll: boolean;
  /** A script is running that has not locked the whole shard. */
  readonly isGuarding: boolean;
  has(key: string): boolean;
  /** @see KeyLocks.reliesOn */
  reliesOn: LockDeps["claimed"]["reliesOn"];
  /** Returns the keys that some claim names. */
  keys(): Iterable<string>;
  /** Whether that script may use `keys` now; null: all of the shard. If not, it must be rolled back, and runs again later. */
  admits(keys: readonly string[] | null): boolean;
}

const NOTHING_LOCKED: LockedKeys = Object.freeze({
  count: 0,
  holdsAll: false,
  isGuarding: false,
  has: () => false,
  reliesOn: () => false,
  keys: () => [],
  admits: () => true,
});

/** How much of an expensive run is remembered after each further one. */
const SCRIPT_COST_DECAY = 0.99;

/** The steps that scripts have taken lately on this replica. A leader batches scripts by them; they are no replicated state. */
class ScriptCosts {
  readonly #steps = new Map<string, { steps: number }>();

  /** `name`: of the script or function. undefined: it has not run here. */
  stepsOf(name: string): number | undefined {
    return this.#steps.get(name)?.steps;
  }

  note(name: string, steps: number): void {
    const known = this.#steps.get(name);
    if (known !== undefined) {
      known.steps = Math.max(steps, known.steps * SCRIPT_COST_DECAY);
      return;
    }
    if (this.#steps.size >= SCRIPTS_KEPT_MAX) this.#steps.clear();
    this.#steps.set(name, { steps });
  }
}

/** A node that holds the shard is at its memory limit, or the key was not used for long. */
export type EvictionReason = "memory" | "idle";

/** The parts of a shard that run commands on its state, and therefore cannot be imported here. */
export interface ShardComponents {
  readonly claimed: LockedKeys;
  readonly waits: WaitLine;
  readonly precomputed: PrecomputedResults;
}

/** For a state on which commands are only tried. */
export const NO_COMPONENTS: ShardComponents = Object.freeze({
  claimed: NOTHING_LOCKED,
  waits: NOBODY_WAITS,
  precomputed: NOTHING_PRECOMPUTED,
});

/** The copy of a child that its parent builds before they merge. No request sees it. @see merge/child-copy.ts */
export interface ChildCopy {
  readonly state: ShardState;
  progress: CopyProgress;
}

export class ShardState<Components extends ShardComponents = ShardComponents> {
  readonly options: CacheOptions;
  /** Notes how much keys are used; null if nobody needs it. */
  readonly meter: HeatMeter | null;
  readonly usage = new KeyUsage();
  keyspace: Keyspace;
  /** The cluster version and the limits of the entry that is being applied. */
  readonly entry = new CurrentEntry();
  /** Limits the work and growth of the entry that is being applied. */
  readonly entryMeter: EntryMeter = new EntryMeter(this, this.entry);
  readonly pinned: PinnedStrings = new PinnedStrings(this);
  readonly scriptCosts = new ScriptCosts();
  sessions: SessionTable;
  locks: LockTable = new LockTable(this);
  absences = new AbsenceMarks();
  scripts = new ScriptStore();
  libraries = new LibraryStore();
  /** Runs them. */
  readonly runner: ScriptRunner<ShardState>;
  /** The Redis commands that the operation and the query `call` can name. */
  readonly commands: ShardCommands;
  history: ChangeHistory;
  /** Never goes back: the highest stamp of any applied entry. */
  machineTimeMs = 0;
  /** null until an entry of cluster version 3 has carried some. */
  clockMarks: ClockMarks | null = null;
  appliedIndex = 0;
  readonly lastChanges = new LastChanges();
  /** No tag mark that was set after this machine time has been evicted. Each replica has its own value. */
  marksCompleteSinceMs = Number.NEGATIVE_INFINITY;
  /** Keys removed because their time was over, on this replica since it started. */
  expirations = 0;
  /** Keys removed because memory was short, and because nobody used them, likewise. */
  evictions = 0;
  idleExpirations = 0;
  /** Reads that found their key, and reads that did not, on this replica. */
  hits = 0;
  misses = 0;
  /** The hits and misses of reads in batches that only this replica has run. */
  readonly ownReads = { hits: 0, misses: 0 };
  ownParts: OwnParts = NO_OWN_PARTS;
  readonly observers = new ObserverList();
  /** Machine time until which all replicas record the change stream; 0: they do not. */
  recordsUntilMs = 0;
  /** null unless the cluster has had a placement rule, a split or a merge. */
  fence: KeyFence | null = null;
  /** The number of shards that this one is one of, or was until it retired; 0 while it is as it was founded. */
  splitCount = 0;
  /** By which senders must route; 0 while the shard is as it was founded. @see sharding/layout-version.ts */
  layoutVersion = 0;
  split: SplitState = NO_SPLITS;
  /** Call {@link place} after changing its `halvings` or `isRetired`. */
  merge: MergeState = NO_MERGES;
  childCopy: ChildCopy | null = null;
  /** Lifts the limit on keys while a transaction is applied whose client already has its replies. */
  mayOverfill = false;
  /** The key locks of cross-shard transactions. */
  readonly claimed: Components["claimed"];
  /** The blocked clients. */
  readonly waits: Components["waits"];
  /** Results of long commands, computed before their entry is applied. */
  readonly precomputed: Components["precomputed"];
  readonly #chance = new DeterministicRandom();
  #fixedChance: { readonly seed: number; readonly chance: DeterministicRandom } | null = null;
  readonly #droppedGuards: string[] = [];

  constructor(
    options: CacheOptions,
    createComponents: (shard: ShardState) => Components,
    meter: HeatMeter | null = null,
    runner: ScriptRunner<ShardState> = NO_RUNNER,
    commands: ShardCommands = NO_COMMANDS,
  ) {
    this.runner = runner;
    this.commands = commands;
    this.options = options;
    this.keyspace = new SegmentKeyspace(options.hashSeed);
    this.meter = meter;
    this.sessions = new SessionTable(options.sessionsMax);
    this.history = new ChangeHistory(options.changeHistoryMax, options.changeHistoryBytesMax, 0);
    const components = createComponents(this);
    this.claimed = components.claimed;
    this.waits = components.waits;
    this.precomputed = components.precomputed;
  }

  /** Begins a log entry, or a trial on copies, and its first command. */
  beginEntry(rules: EntryRules): void {
    this.entry.begin(rules);
    this.entryMeter.reset();
    this.entryMeter.beginCommand();
  }

  place(placement: ShardPlacement | null): void {
    const { halvings, isRetired } = this.merge;
    this.fence = placement && new KeyFence(placement, this.runner.hashModulo, isRetired);
    const hasChanged = placement?.foundingShards !== undefined || halvings > 0;
    this.splitCount = hasChanged ? (placement?.shardCount ?? 0) : 0;
    this.layoutVersion = layoutVersionOf(halvings, isRetired ? this.splitCount / 2 : this.splitCount);
  }

  /** Whether a split or a merge waits for prepared transactions to end. */
  get isResharding(): boolean {
    return this.split.pending !== null || this.merge.pending !== null;
  }

  /** The factor for the limits of this shard, in the entry that is being applied. @see limit-scale.ts */
  get limitScale(): number {
    return this.entry.rules.limitScale;
  }

  /** Sequences of one session from its low water to its highest, in the entry that is being applied. */
  get sessionWindow(): number {
    return this.options.sessionWindowMax * (this.entry.allows(STORED_SINCE.scaledLimits) ? WINDOW_SCALE : 1);
  }

  /** Whether an undecided transaction concerns `key`: then a leader must not remove it by itself. */
  isClaimed(key: string): boolean {
    const { claimed } = this;
    if (claimed.count === 0) return false;
    return claimed.has(key) || (this.entry.allows(STORED_SINCE.exactKeyLocks) && claimed.holdsAll);
  }

  get revision(): number {
    return this.history.lastRevision;
  }

  /** The costs of the entry that is being applied, which are equal on all replicas. Between entries, those by which the node keeps its limits. */
  get costs(): MemoryCosts {
    return this.entry.costs;
  }

  /** The size of the shard by {@link ShardState.costs}. */
  get accountedBytes(): number {
    return this.keyspace.accountedBytes(this.entry.costs);
  }

  /** The size of a copy of the shard on the heap, which scales the memory that a command may use. Independent of the cluster version. */
  get copiedBytes(): number {
    return this.keyspace.accountedBytes(HEAP_COSTS);
  }

  /** No key can be added. */
  get full(): boolean {
    return !this.hasRoomFor(1);
  }

  /** Whether so many keys can be added. Only entries of earlier cluster versions limit their number. */
  hasRoomFor(keys: number): boolean {
    return (
      this.entry.allows(STORED_SINCE.unlimitedKeys) ||
      this.keyspace.size + keys <= FORMER_KEYS_MAX ||
      this.mayOverfill
    );
  }

  /**
   * The entry of a key that exists at machine time, and counts as used now. An expired key is removed and
   * absent.
   */
  live(key: string): Entry | undefined {
    const entry = this.liveUntouched(key);
    if (entry !== undefined) this.touch(entry);
    return entry;
  }

  /** As {@link ShardState.live}, but the key does not count as used. */
  liveUntouched(key: string): Entry | undefined {
    const entry = this.keyspace.get(key);
    if (entry === undefined) return undefined;
    const expiresAtMs = this.keyspace.expiryOf(entry);
    if (expiresAtMs !== NEVER_MS && expiresAtMs <= this.machineTimeMs) {
      this.expire(key, entry);
      return undefined;
    }
    if (this.keyspace.fieldExpiries.nextMs <= this.machineTimeMs && !settleFields(this, key, entry))
      return undefined;
    return entry;
  }

  /** Runs `read`, which must change nothing, as if machine time had reached `timeMs`. */
  readAt<Result>(timeMs: number, read: () => Result): Result {
    const committedMs = this.machineTimeMs;
    if (timeMs > committedMs) this.machineTimeMs = timeMs;
    try {
      return read();
    } finally {
      this.machineTimeMs = committedMs;
    }
  }

  /** Notes that the key was read or written. Only this replica knows. */
  touch(entry: Pick<Entry, "heat">): void {
    if (this.meter?.isNeeded === true)
      entry.heat = this.usage.touched(this.meter, entry.heat, this.keyspace.size);
  }

  /** Notes that `key` is being created, and returns its heat. */
  heatOfNewKey(key: string): number {
    return this.meter?.isNeeded === true ? this.usage.created(this.meter, key, this.keyspace.size) : 0;
  }

  /**
   * Adds an absent key, without expiry. Here and below `event` is that of the change. `isLocal`: the value comes from a key of this shard, so its
   * fields keep their deadlines; otherwise they expire at their times since 1970.
   */
  insert(key: string, value: StoredValue, event?: string, isLocal = false): Entry {
    if (!isLocal) this.rebase(value);
    this.observers.beforeInsert(key);
    this.absences.end(key);
    if (event !== UNTOLD) this.note(key, "new");
    const revision = this.#recordValue(key, value, event);
    return this.keyspace.insert(key, value, revision, revision, this.heatOfNewKey(key));
  }

  /** Overwrites a present key; its expiry and its lease stay. */
  replace(key: string, entry: Entry, value: StoredValue, event?: string, isLocal = false): void {
    if (!isLocal) this.rebase(value);
    this.observers.beforeChange(this.keyspace, key, entry);
    // Watchers of strings must learn that this one is gone.
    if (!isString(value) && entry.isString) this.#record("delete", key, null, UNTOLD);
    const lease = this.locks.leases.beforeChange(key, entry);
    const revision = this.#recordValue(key, value, event);
    this.keyspace.replace(key, entry, value, revision);
    if (lease !== undefined) this.locks.leases.keep(lease, key, revision);
  }

  /** Milliseconds since 1970 at machine time 0. A copy of a shard has no clock marks, and counts machine time since 1970. */
  get epochMs(): number {
    return Math.floor(this.clockMarks?.epochMs ?? 0);
  }

  /** Converts the field expiries of a value that comes from elsewhere to the machine time of this shard. */
  rebase(value: StoredValue): void {
    if (typeof value !== "string" && value instanceof Hash) value.rebase(this.epochMs);
  }

  /** A number that looks random, 31 bits. In an entry that is being applied it is equal on all replicas. */
  nextSeed(): number {
    if (this.#fixedChance !== null) return this.#fixedChance.chance.next(0, this.#fixedChance.seed);
    return this.#chance.next(this.appliedIndex, this.machineTimeMs);
  }

  /** Makes these numbers follow from `seed` alone, so that a command has the same result wherever it runs; null ends that. */
  fixSeed(seed: number | null): void {
    this.#fixedChance = seed === null ? null : { seed, chance: new DeterministicRandom() };
  }

  /** How many of these the entry that is being applied has drawn; -1 while the seed is fixed. */
  get seedsDrawn(): number {
    return this.#fixedChance === null ? this.#chance.drawnFor(this.appliedIndex) : -1;
  }

  /** Passes over `count` of them, which were drawn in advance. */
  skipSeeds(count: number): void {
    this.#chance.skip(this.appliedIndex, count);
  }

  /** To be called before the value of a present key is changed in place. */
  willChange(key: string, entry: Entry): void {
    this.keyspace.willChange(key, entry);
    this.observers.beforeChange(this.keyspace, key, entry);
  }

  /** The value of a present key was changed in place. It took `bytesBefore`. */
  changed(key: string, entry: Entry, bytesBefore: number, event: string): void {
    const lease = this.locks.leases.beforeChange(key, entry);
    const revision = entry.isString
      ? this.#recordValue(key, entry.value, event)
      : this.#record("update", key, null, event);
    this.keyspace.changed(key, entry, bytesBefore, revision);
    if (lease !== undefined) this.locks.leases.keep(lease, key, revision);
  }

  /** Reports a keyspace event that has no revision. */
  note(key: string, note: KeyNote): void {
    this.observers.noted(key, note);
  }

  /** Machine time `machineMs` in milliseconds since 1970; {@link NO_MOMENT} without clock marks. */
  momentAt(machineMs: number): number {
    const momentMs = this.clockMarks === null ? NO_MOMENT : machineMs + this.clockMarks.epochMs;
    return Number.isSafeInteger(momentMs) && momentMs > 0 ? momentMs : NO_MOMENT;
  }

  /**
   * Changes when a present key expires; `NEVER_MS` for never. Not a change that watchers see. `momentMs`: the same time since 1970, as
   * it is reported and compared.
   */
  setExpiry(key: string, entry: Entry, expiresAtMs: number, momentMs = this.momentAt(expiresAtMs)): void {
    this.observers.beforeChange(this.keyspace, key, entry);
    this.locks.leases.beforeExpiry(key, entry);
    const { keyspace } = this;
    if (keyspace.expiryOf(entry) !== expiresAtMs || keyspace.momentOf(entry) !== momentMs)
      this.observers.expiryChanged(key);
    keyspace.setExpiry(key, entry, expiresAtMs, momentMs);
  }

  remove(key: string, entry: Entry, event?: string): void {
    this.#remove(key, entry, "delete", event);
  }

  /** Removes an expired key. */
  expire(key: string, entry: Entry): void {
    this.expirations++;
    this.#remove(key, entry, "expire");
  }

  /** Removes expired fields of a hash that has others; null: all its fields have expired, and the key is removed. */
  expireFields(key: string, entry: Entry, fields: readonly string[] | null): void {
    if (fields === null) {
      this.#remove(key, entry, "expire", FIELDS_EXPIRED);
      return;
    }
    this.willChange(key, entry);
    const { value, valueBytes } = entry;
    for (const field of fields) (value as Hash).delete(field);
    this.changed(key, entry, valueBytes, FIELDS_EXPIRED);
    this.observers.fieldsExpired(key, fields);
  }

  /** Removes a key that a leader chose, because memory is short or nobody uses it. */
  evict(key: string, entry: Entry, reason: EvictionReason): void {
    if (reason === "memory") this.evictions++;
    else this.idleExpirations++;
    if (key.startsWith(TAG_MARK_PREFIX)) {
      const setAtMs = Math.min(this.machineTimeMs, this.keyspace.expiryOf(entry) - TAG_MARK_MS);
      this.marksCompleteSinceMs = Math.max(this.marksCompleteSinceMs, setAtMs);
    }
    this.#remove(key, entry, "evict");
  }

  /** Treats every tag without a mark as invalidated now, if `key` is a tag mark that is being deleted. This takes no memory. */
  forgetMark(key: string): void {
    if (key.startsWith(TAG_MARK_PREFIX))
      this.marksCompleteSinceMs = Math.max(this.marksCompleteSinceMs, this.machineTimeMs);
  }

  /**
   * Ends the load guard of `key`, which cancels a load in flight or forgets a remembered miss. Every write does this by itself; a command calls
   * it when it deletes an absent key.
   */
  dropGuard(key: string): void {
    const { computed } = this.keyspace;
    const guard =
      computed.guardCount === 0 || !this.entry.allows(STORED_SINCE.loadGuards)
        ? undefined
        : computed.guardOf(key);
    if (guard !== undefined) this.#droppedGuards.push(guard);
  }

  /** Removes the guards that a command has dropped. Called after the command, which may itself have been working on them. Returns whether there were any. */
  removeDroppedGuards(): boolean {
    if (this.#droppedGuards.length === 0) return false;
    for (const guard of this.#droppedGuards.splice(0)) {
      const entry = this.keyspace.get(guard);
      if (entry === undefined) continue;
      if (this.entry.allows(STORED_SINCE.foreignKeysKept) && !(entry.isString && isGuardValue(entry.value)))
        continue;
      // As an expiry, so that replicas of Redis are told although the command does not name the guard.
      this.#remove(guard, entry, "expire", UNTOLD);
    }
    return true;
  }

  /** Removes every key of every database, in O(1): running snapshots keep the old keyspace. */
  clear(): void {
    this.observers.beforeClear(null);
    this.locks.leases.beforeClear();
    this.lastChanges.replacedAll(this.#record("clear", "", null));
    this.keyspace = this.keyspace.createEmpty();
  }

  /** Removes every key of one database. It takes as long as there are some, unless the shard has no others. */
  clearDatabase(database: number): void {
    const { keyspace } = this;
    this.observers.beforeClear(database);
    this.locks.leases.beforeClear();
    this.lastChanges.replacedAll(this.#record("clear", nameIn(database, ""), null));
    if (keyspace.sizeOf(database) === keyspace.size) {
      this.keyspace = keyspace.createEmpty();
      return;
    }
    for (const cursor = keyspace.cursor(0, database); cursor.next();) {
      const { key, entry } = cursor;
      if (databaseOf(key) !== database) continue;
      this.observers.beforeChange(this.keyspace, key, entry);
      if (!this.observers.detach(keyspace, key, entry)) keyspace.remove(key, entry);
    }
  }

  /**
   * After a forced recovery, lost log entries may have handed out revisions and session ids that this state does not know. Continues both
   * above `floor`, and discards the history, so that every watcher learns that it has missed changes.
   */
  skipLostHistory(floor: number): void {
    const { changeHistoryMax, changeHistoryBytesMax } = this.options;
    this.sessions.raiseLastId(floor);
    this.history = new ChangeHistory(
      changeHistoryMax,
      changeHistoryBytesMax,
      Math.max(floor, versionFloor(this.revision)),
    );
    this.absences = new AbsenceMarks();
    this.lastChanges.replacedAll(this.revision);
    this.observers.historyLost();
  }

  /** Makes later revisions higher than `revision`. Connected watchers continue. Earlier changes can be replayed only with `keepsHistory`. */
  raiseRevision(revision: number, keepsHistory = false): void {
    if (revision <= this.revision) return;
    const { changeHistoryMax, changeHistoryBytesMax } = this.options;
    const earlier = keepsHistory ? this.history : null;
    this.history = new ChangeHistory(changeHistoryMax, changeHistoryBytesMax, revision, earlier);
    const change = blankChange(revision + 1);
    this.history.record(change.type, change.key, change.value, change.event);
    this.observers.revisionSkipped(change);
  }

  #remove(key: string, entry: Entry, type: "delete" | "expire" | "evict", event?: string): void {
    this.observers.beforeChange(this.keyspace, key, entry);
    this.locks.leases.beforeChange(key, entry);
    this.lastChanges.removed(key, this.#record(type, key, null, event));
    if (!this.observers.detach(this.keyspace, key, entry)) this.keyspace.remove(key, entry);
  }

  /** Removes a key whose collection became empty. The collection took `bytesBefore`. */
  emptied(key: string, entry: Entry, bytesBefore: number, event: string): void {
    this.keyspace.changed(key, entry, bytesBefore, entry.version);
    this.#remove(key, entry, "delete", event);
  }

  #recordValue(key: string, value: StoredValue, event?: string): number {
    if (typeof value === "string") return this.#record("put", key, value, event);
    return isString(value) && value.length <= VALUE_BYTES_MAX
      ? this.#record("put", key, value.copy(), event)
      : this.#record("update", key, null, event);
  }

  #record(type: Change["type"], key: string, value: StringValue | null, event?: string): number {
    if (type === "put" || type === "update" || type === "delete") this.dropGuard(key);
    const revision = this.history.record(type, key, value, event);
    this.observers.changed({ revision, type, key, value, event });
    return revision;
  }
}
