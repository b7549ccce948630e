/**
 * The state machine of one shard: log entries in, replies out. Given the same entries in the same order, every replica
 * reaches the same state. Time comes from the entries, and nothing here is random.
 *
 * This is the public interface of the module. It knows nothing of Raft, sockets or clients.
 */

import type { ArgumentBytes } from "../../foundation/base/argument-bytes.ts";
import { brokenInvariant } from "../../foundation/base/assert.ts";
import { CLUSTER_VERSION_MAX } from "../../foundation/base/cluster-version.ts";
import type { LogIndex } from "../../foundation/base/ids.ts";
import { listFor } from "../../foundation/base/short-list.ts";
import { STORED_SINCE } from "../../foundation/base/stored-versions.ts";
import type { ClockMarks } from "../store/clock-marks.ts";
import type { ComputedKeys } from "../store/computed-index.ts";
import { DividedKeyspace } from "../store/engine/divided-keyspace.ts";
import type { HeatMeter } from "../store/heat.ts";
import type { ExpiryItem, Keyspace } from "../store/keyspace.ts";
import { costsAt, ENGINE_COSTS, entryBytes, type MemoryCosts } from "../store/memory-cost.ts";
import { BlockedClients } from "./blocking/blocked-clients.ts";
import type { Change } from "./change.ts";
import { applyRecord } from "./changes/apply-record.ts";
import type { ChangeRecord } from "./changes/change-record.ts";
import { copyOfKey, type KeyCopy } from "./cross-shard/key-copy.ts";
import { type EntryRules, UNVERSIONED_RULES, unlimitedRules } from "./current-entry.ts";
import { EntrySteps } from "./entry-steps.ts";
import { Victims } from "./eviction/victims.ts";
import { NO_COMMANDS, type ShardCommands } from "./execution/command-table.ts";
import { callsIn } from "./execution/commands-in.ts";
import { effortOf, isLong } from "./execution/effort.ts";
import { IncrementalQuery } from "./execution/incremental-query.ts";
import { Precomputations } from "./execution/precomputations.ts";
import { ReadView } from "./execution/read-view.ts";
import type { ExpiredFirst } from "./expired-first.ts";
import { dueRemovals, nextRemovalMs } from "./field-expiry.ts";
import { type Growth, neverGrows } from "./growth.ts";
import { readStrings } from "./key-lookup.ts";
import { PREFETCHED_MAX, prefetchKeys } from "./key-prefetch.ts";
import type { LockTable } from "./locks/lock-table.ts";
import type { LogOp, SessionOp } from "./log-op.ts";
import { logOpSpec } from "./log-op-table.ts";
import { ShardMerger } from "./merge/shard-merger.ts";
import { amplifiedBytesOf, entryShareOf, entryShareOfScript } from "./metering/entry-share.ts";
import type { ObserverList } from "./observers/observer-list.ts";
import type { ShardObserver } from "./observers/shard-observer.ts";
import { EncodedWrite } from "./ops/encoded-write.ts";
import { type CacheOptions, resolveCacheOptions } from "./options.ts";
import { ScanCursors } from "./queries/scan-cursors.ts";
import { getQuery } from "./queries/strings.ts";
import type { Query } from "./query.ts";
import type { Asked } from "./query-spec.ts";
import { querySpec } from "./query-table.ts";
import type { LateReply, Reply } from "./reply.ts";
import { NO_RUNNER, type ScriptRunner } from "./scripts/script-runner.ts";
import type { Session } from "./sessions/session.ts";
import { SessionCommands } from "./sessions/session-commands.ts";
import type { LocalStringSink } from "./shard-api.ts";
import { ShardState } from "./shard-state.ts";
import { ShardSnapshotSink } from "./snapshot/snapshot-sink.ts";
import { ShardSnapshotSource, type SnapshotForm } from "./snapshot/snapshot-source.ts";
import { stateDigest } from "./snapshot/state-digest.ts";
import { ShardSplitter } from "./split/shard-splitter.ts";
import type { CacheStatistics } from "./statistics.ts";
import { KeyLocks } from "./transactions/key-locks.ts";
import type { OwnParts } from "./transactions/own-parts.ts";
import { runStep, type Step } from "./transactions/step.ts";
import { type PendingTransactions, TwoPhaseParticipant } from "./transactions/two-phase-participant.ts";

export { ExpiredFirst } from "./expired-first.ts";
export type { CacheStatistics } from "./statistics.ts";

/** The longest machine time between two sweeps, while entries are applied. */
const SWEEP_MS = 100;

export class CacheMachine {
  readonly #shard: ShardState;
  readonly #cursors = new ScanCursors();
  readonly #asked: Asked;
  /** Chooses keys to evict. They stay until a committed `evict` removes them. */
  readonly victims: Victims;
  readonly #transactions: TwoPhaseParticipant;
  readonly #precomputations: Precomputations;
  /** Calls that wait until somebody writes. */
  readonly waits: BlockedClients;
  readonly splitter: ShardSplitter;
  readonly merger: ShardMerger;
  /** Which command of an entry is running, and which are skipped. */
  readonly steps = new EntrySteps();
  /** Whether reads in log entries (transactions, scripts) count as hits and misses here. All replicas run them, and only one should count. */
  countsLoggedReads: () => boolean = () => true;
  /** Whether the last entry has changed the state of a split or a merge, or the layout. */
  hasResharded = false;
  /** Whether the last entry had only SETs, increments and expiries. Its time and its growth are then in proportion to its bytes. */
  wasPlain = false;
  readonly #sessionCommands: SessionCommands;
  #commandsChanging = 0;
  /** The keyspace and the machine time of the last sweep, and the number of keys after the last entry. */
  #swept: { readonly keyspace: Keyspace; size: number; readonly atMs: number };
  /** Whether {@link prepare} has found the next entry to be plain, or has worked ahead for it. */
  #next: "unknown" | "plain" | "prepared" = "unknown";
  #recorder: ShardObserver | null = null;

  /**
   * `meter` notes the use of keys, for a replica that may have to choose what to evict. It affects nothing
   * that replicas share. `runner` runs scripts, and `commands` defines the Redis commands that execute in the shard.
   */
  constructor(
    options: Partial<CacheOptions> = {},
    meter: HeatMeter | null = null,
    runner: ScriptRunner<ShardState> = NO_RUNNER,
    commands: ShardCommands = NO_COMMANDS,
  ) {
    const createComponents = (state: ShardState) => ({
      claimed: new KeyLocks(),
      waits: new BlockedClients(state),
      precomputed: new Precomputations(state),
    });
    const shard = new ShardState(resolveCacheOptions(options), createComponents, meter, runner, commands);
    this.#shard = shard;
    this.#swept = { keyspace: shard.keyspace, size: 0, atMs: 0 };
    this.#asked = { shard: this.#shard, cursors: this.#cursors, isAlone: true };
    this.victims = new Victims(this.#shard);
    this.#transactions = new TwoPhaseParticipant(shard, shard.claimed, this.steps);
    this.#sessionCommands = new SessionCommands(this.#shard, this.#transactions, this.victims);
    this.waits = shard.waits;
    this.#precomputations = shard.precomputed;
    const isPreparing = (): boolean => this.#precomputations.isBusy;
    this.merger = new ShardMerger(shard, this.waits, isPreparing);
    this.splitter = new ShardSplitter(shard, this.waits, isPreparing, this.merger);
  }

  set ownParts(find: OwnParts) {
    this.#shard.ownParts = find;
  }

  get commands(): ShardCommands {
    return this.#shard.commands;
  }

  /**
   * Works ahead for the next entry until `isTimeUp` says so, if any of its commands takes long. Returns whether it can be applied now in little
   * time. Changes nothing, and need not be called: what {@link CacheMachine.apply} does is the same. To be called again with the same
   * commands until then.
   */
  prepare(
    index: LogIndex,
    stampMs: number,
    commands: readonly SessionOp[],
    isTimeUp: () => boolean,
  ): boolean {
    const isPlain =
      this.#next !== "prepared" && this.#shard.split.pending === null && hasOnlyEncodedWrites(commands);
    this.#next = isPlain ? "plain" : "prepared";
    if (isPlain) return true;
    if (!this.splitter.prepare(commands, isTimeUp)) return false;
    return this.#precomputations.prepare(index, stampMs, commands, this.#transactions, isTimeUp);
  }

  /**
   * Applies one committed entry. `stampMs` is the leader's time when it proposed it; machine time rises to it and never
   * goes back. Answers one reply per command, in order; one that waits behind a transaction has its reply later. An entry without commands moves the applied index.
   * Invariant: indices ascend.
   */
  apply(
    index: LogIndex,
    stampMs: number,
    commands: readonly SessionOp[],
    rules: EntryRules = UNVERSIONED_RULES,
  ): (Reply | LateReply)[] {
    const shard = this.#shard;
    if (index <= shard.appliedIndex)
      throw brokenInvariant("entries are applied in order", {
        index,
        applied: shard.appliedIndex,
      });
    shard.appliedIndex = index;
    const { hits, misses, split, merge, layoutVersion } = shard;
    if (stampMs > shard.machineTimeMs) shard.machineTimeMs = stampMs;
    const replies = listFor<Reply | LateReply>(commands.length);
    shard.beginEntry(rules);
    if (rules.version >= STORED_SINCE.scaledLimits && rules.limitScale !== shard.history.scale)
      shard.history.scaleTo(rules.limitScale);
    const sessionCommands = this.#sessionCommands;
    const hadWaits = this.waits.count !== 0;
    let revision = shard.history.lastRevision;
    for (let at = 0; at < commands.length; at++) {
      if (at > 0) shard.entryMeter.beginCommand();
      const sent = commands[at] as SessionOp;
      if (at % PREFETCHED_MAX === 0) prefetchKeys(commands, at, shard.keyspace.byBytes);
      replies[at] = this.steps.command(at, revision)
        ? sessionCommands.apply(index, sent)
        : sessionCommands.skip(index, sent);
      const revisionBefore = revision;
      revision = shard.history.lastRevision;
      if (revision !== revisionBefore) this.#commandsChanging++;
      shard.observers.commandEnded();
      const servesWaits = this.waits.count !== 0;
      if (servesWaits) this.waits.serve();
      if (shard.removeDroppedGuards() || servesWaits) revision = shard.revision;
    }
    shard.history.endEntry();
    shard.locks.leases.endEntry();
    const isReplaced = shard.keyspace !== this.#swept.keyspace;
    if (isReplaced || shard.isResharding || shard.keyspace instanceof DividedKeyspace) {
      this.merger.endEntry();
      this.splitter.endEntry();
      revision = shard.revision;
    }
    this.hasResharded =
      shard.split !== split || shard.merge !== merge || shard.layoutVersion !== layoutVersion;
    if ((shard.hits !== hits || shard.misses !== misses) && !this.countsLoggedReads()) {
      shard.hits = hits;
      shard.misses = misses;
    }
    if (shard.recordsUntilMs !== 0 && shard.recordsUntilMs < shard.machineTimeMs) shard.recordsUntilMs = 0;
    this.steps.end(revision);
    shard.entry.end();
    if (this.#next === "prepared") this.#precomputations.forget();
    this.wasPlain = this.#next === "plain" && !this.hasResharded && !hadWaits;
    this.#next = "unknown";
    shard.keyspace.maintain();
    const { keyspace, size, atMs } = this.#swept;
    const isSweepDue =
      shard.keyspace !== keyspace || keyspace.size < size || shard.machineTimeMs - atMs >= SWEEP_MS;
    if (isSweepDue || this.hasResharded) this.#sweep();
    else this.#swept.size = keyspace.size;
    return replies;
  }

  /** Frees what scans and eviction hold of a keyspace that has been replaced or has shrunk, and what they have not used for long. */
  #sweep(): void {
    const shard = this.#shard;
    this.#swept = { keyspace: shard.keyspace, size: shard.keyspace.size, atMs: shard.machineTimeMs };
    this.#cursors.sweep(shard);
    this.victims.sweep();
  }

  /**
   * Answers a query. `nowMs` is the asking leader's estimate of machine time. A key that has expired by then
   * must first be removed by a committed entry, and the answer says so. With null the answer
   * follows the committed entries, and keys that have expired by machine time count as absent.
   */
  query(query: Query, nowMs: number | null): Reply | ExpiredFirst {
    // Skipping the look-up saves a fifth of the commonest query, which programs compare with a `Map`.
    if (query.type === "get") return getQuery.answer(this.#asked, query, nowMs);
    return querySpec(query).answer(this.#asked, query, nowMs);
  }

  /** {@link CacheMachine.query} for a local read: keys that have expired by `clockMs` are absent although no entry says so yet. */
  queryAt(query: Query, clockMs: number, nowMs: number | null): Reply | ExpiredFirst {
    return this.#shard.readAt(clockMs, () => this.query(query, nowMs));
  }

  /** @see readStrings */
  readStrings(args: ArgumentBytes, nowMs: number, to: LocalStringSink): boolean {
    return readStrings(this.#shard, args, nowMs, to);
  }

  /** {@link CacheMachine.longAnswer} for a local read. @see queryAt */
  longAnswerAt(query: Query, clockMs: number, nowMs: number | null): IncrementalQuery | null {
    return this.#shard.readAt(clockMs, () => this.longAnswer(query, nowMs));
  }

  /** The newest marks in the log. To be set before the entry that carries them is applied. */
  get clockMarks(): ClockMarks | null {
    return this.#shard.clockMarks;
  }

  set clockMarks(marks: ClockMarks | null) {
    this.#shard.clockMarks = marks;
  }

  /** Whether `query` goes through so many members that others should have their turn meanwhile. */
  takesLong(query: Query): boolean {
    return query.type === "call" && isLong(this.#shard, query);
  }

  /** Returns the effort of the calls in `command` together. @see ShardCommand.effort */
  effortOf(command: LogOp): number {
    return callsIn(command).reduce((sum, call) => sum + effortOf(this.#shard, call), 0);
  }

  /** The answer to a query that takes long, to be worked out a piece at a time; null: ask {@link CacheMachine.query}. */
  longAnswer(query: Query, nowMs: number | null): IncrementalQuery | null {
    return query.type === "call" ? IncrementalQuery.begin(this.#shard, query, nowMs) : null;
  }

  /** @see TwoPhaseParticipant.blocksQuery */
  hasToWait(query: Query): boolean {
    return this.#transactions.blocksQuery(query);
  }

  /** Whether a write of `key` would have to wait. */
  isLocked(key: string): boolean {
    return this.#transactions.claims.blocks([key]);
  }

  /** @see copyOfKey */
  copyOfKey(key: string, clockMs: number): KeyCopy {
    return copyOfKey(this.#shard, key, clockMs);
  }

  /** @see ShardState.fence */
  get fence(): ShardState["fence"] {
    return this.#shard.fence;
  }

  /** @see ShardState.layoutVersion */
  get layoutVersion(): number {
    return this.#shard.layoutVersion;
  }

  /** The last applied entry, as the change stream numbers it. */
  get sequence(): number {
    return this.#shard.appliedIndex + this.#shard.merge.sequenceOffset;
  }

  /** Whether transactions over several shards are under way here. Nearly never. */
  get hasTransactions(): boolean {
    return this.#transactions.isBusy;
  }

  get transactions(): PendingTransactions {
    return this.#transactions;
  }

  /** Up to `max` keys to be removed, or to lose fields, by `nowMs`. They stay until a committed `remove-expired` takes them. */
  dueExpiries(nowMs: number, max: number): ExpiryItem[] {
    return dueRemovals(this.#shard.keyspace, nowMs, max);
  }

  /** The earliest expiry of a key or a field, or null. */
  nextExpiryMs(): number | null {
    return nextRemovalMs(this.#shard.keyspace);
  }

  /** The number of keys with an expiry. */
  get expiring(): number {
    return this.#shard.keyspace.expiring;
  }

  /** `key` was used at another replica. */
  noteUse(key: string): void {
    const entry = this.#shard.keyspace.get(key);
    if (entry !== undefined) this.#shard.touch(entry);
  }

  /** By how much `command` would make this shard grow if it were applied now. */
  growthOf(command: LogOp): Growth {
    return logOpSpec(command).growth(this.#shard, this.#transactions.withValues(command));
  }

  /** The share of a log entry that `command` is expected to take. @see entryShareOf */
  entryShareOf(command: LogOp): number {
    return entryShareOf(this.#shard, this.#transactions.appliedBy(command));
  }

  /** @see entryShareOfScript */
  entryShareOfScript(name: string): number {
    return entryShareOfScript(this.#shard, name);
  }

  /** Returns the steps that the script `name` has lately taken on this replica, if it has run. */
  stepsOfScript(name: string): number | undefined {
    return this.#shard.scriptCosts.stepsOf(name);
  }

  /** @see amplifiedBytesOf */
  amplifiedBytesOf(command: LogOp): number {
    return amplifiedBytesOf(this.#shard, this.#transactions.withValues(command));
  }

  /** Weighted steps that the last entry was charged. */
  get lastEntrySteps(): number {
    return this.#shard.entryMeter.steps;
  }

  /** Whether `command` may add something. One that cannot is as short in the log as the keys that it names. */
  mayGrow(command: LogOp): boolean {
    const spec = logOpSpec(command);
    return spec.mayGrow?.(command, this.commands) ?? spec.growth !== neverGrows;
  }

  /** Visits keys in an order that is independent of their names and sizes, with their accounted bytes, until `visit` returns false. */
  sampleKeys(visit: (key: string, bytes: number) => boolean): void {
    const { keyspace, costs } = this.#shard;
    let position = 0;
    do {
      position = keyspace.sample(position, (key, { valueBytes, hasExpiry }) =>
        visit(key, entryBytes(costs, key, valueBytes, hasExpiry)),
      );
    } while (position > 0);
  }

  /** Every change after `revision`, or "compacted" if some of them are no longer kept. */
  changesSince(revision: number, isLast?: (change: Change) => boolean): readonly Change[] | "compacted" {
    return this.#shard.history.since(revision, isLast);
  }

  get observers(): Pick<ObserverList, "add" | "remove"> {
    return this.#shard.observers;
  }

  /** Reports all changes to the recorder that `create` returns, from the next entry on; null: to none. */
  recordChanges(create: ((shard: ShardState) => ShardObserver) | null): void {
    const recorder = create?.(this.#shard) ?? null;
    if (this.#recorder !== null) this.observers.remove(this.#recorder);
    if (recorder !== null) this.observers.add(recorder);
    this.#recorder = recorder;
  }

  /** @see ShardState.recordsUntilMs */
  get recordsUntilMs(): number {
    return this.#shard.recordsUntilMs;
  }

  /** For a machine that is a copy of a shard, and applies no entries. @see applyRecord */
  applyRecord(record: ChangeRecord): void {
    const shard = this.#shard;
    applyRecord(shard, record);
    this.merger.unite();
    shard.keyspace.maintain();
    this.#sweep();
  }

  /** For such a copy: runs a query, or a script that cannot write, at `clockMs` and within the limits of a log entry. */
  runOnCopy(step: Step, clockMs: number): Reply {
    const shard = this.#shard;
    shard.beginEntry(unlimitedRules(CLUSTER_VERSION_MAX));
    try {
      return shard.pinned.resolve(shard.readAt(clockMs, () => runStep(this.#asked, step, 0)));
    } finally {
      shard.entry.end();
    }
  }

  /** For such a copy. @see ShardState.raiseRevision */
  raiseRevision(revision: number): void {
    this.#shard.raiseRevision(revision);
  }

  /** Revision of the last change; 0 before the first. */
  get revision(): number {
    return this.#shard.revision;
  }

  /** @see LastChanges.of */
  lastChangeOf(keys: readonly string[]): number {
    return this.#shard.lastChanges.of(this.#shard, keys);
  }

  get pinned(): ShardState["pinned"] {
    return this.#shard.pinned;
  }

  get locks(): LockTable {
    return this.#shard.locks;
  }

  get entryCount(): number {
    return this.#shard.keyspace.size;
  }

  get computed(): ComputedKeys {
    return this.#shard.keyspace.computed;
  }

  get keyBytes(): number {
    return this.#shard.keyspace.keyBytes;
  }

  get valueBytes(): number {
    return this.#shard.keyspace.valueBytes;
  }

  /** Bytes as limits count them: keys, values and overhead. @see memory-cost.ts */
  get accountedBytes(): number {
    return this.#shard.keyspace.accountedBytes(ENGINE_COSTS) + this.#shard.locks.leases.bytes;
  }

  /** The part of the shard that eviction spares. */
  get unevictable(): Growth {
    const [tags, leases] = [this.computed.pinned(ENGINE_COSTS), this.locks.leases.pinned()];
    return { bytes: tags.bytes + leases.bytes, entries: tags.entries + leases.entries };
  }

  /** Bytes as a log entry of `clusterVersion` counts them. */
  accountedBytesAt(clusterVersion: number): number {
    return this.#shard.keyspace.accountedBytes(costsAt(clusterVersion));
  }

  /** The costs by which the node keeps its limits. */
  get costs(): MemoryCosts {
    return ENGINE_COSTS;
  }

  /** The ordered index. Its memory differs between replicas, so it is not part of {@link CacheMachine.accountedBytes}. */
  get order(): Pick<Keyspace["order"], "bytes" | "drop"> {
    return this.#shard.keyspace.order;
  }

  /** @see Keyspace.isFull */
  get isFull(): boolean {
    return this.#shard.keyspace.isFull;
  }

  get heapBytes(): number {
    return this.#shard.keyspace.heapBytes;
  }

  get offHeapBytes(): number {
    return this.#shard.keyspace.offHeapBytes;
  }

  get machineTimeMs(): number {
    return this.#shard.machineTimeMs;
  }

  /** Index of the last entry applied, by itself or within a snapshot. */
  get appliedIndex(): number {
    return this.#shard.appliedIndex;
  }

  /** The process that opened session `id`; undefined if the session is unknown. */
  sessionOwner(id: number): Readonly<Pick<Session, "boot" | "node" | "layoutVersion">> | undefined {
    return this.#shard.sessions.find(id);
  }

  get sessionCount(): number {
    return this.#shard.sessions.size;
  }

  /** Snapshots that are being read. While there are any, changes keep what they replace. */
  get snapshotsOpen(): number {
    return this.#shard.observers.all.filter(
      (observer) => observer instanceof ReadView || observer instanceof ShardSnapshotSource,
    ).length;
  }

  get statistics(): CacheStatistics {
    return {
      hits: this.#shard.hits + this.#shard.ownReads.hits,
      misses: this.#shard.misses + this.#shard.ownReads.misses,
      expirations: this.#shard.expirations,
      evictions: this.#shard.evictions,
      idleExpirations: this.#shard.idleExpirations,
      commandsApplied: this.#sessionCommands.commandsApplied,
      commandsChanging: this.#commandsChanging + this.waits.served,
      commandsReplayed: this.#sessionCommands.commandsReplayed,
      commandsRefused: this.#sessionCommands.commandsRefused,
      sessionsOpened: this.#sessionCommands.sessionsOpened,
    };
  }

  /**
   * Starts a snapshot of this moment, which is read in slices while more entries are applied. Several may run
   * at once.
   */
  beginSnapshot(form: SnapshotForm = "entries"): ShardSnapshotSource {
    return new ShardSnapshotSource(this.#shard, this.#transactions.records(), form);
  }

  /** Likewise, but a collection of any size is one record: for a reader in this process. */
  beginWholeSnapshot(): ShardSnapshotSource {
    return new ShardSnapshotSource(this.#shard, [], "plain", Number.POSITIVE_INFINITY);
  }

  /** Starts the snapshot that a `SnapshotDigest` reads: the whole state, with each collection as one record. */
  beginDigestSnapshot(): ShardSnapshotSource {
    return new ShardSnapshotSource(
      this.#shard,
      this.#transactions.records(),
      "blocks",
      Number.POSITIVE_INFINITY,
    );
  }

  /**
   * Starts to receive a snapshot. Its `finish` replaces everything that this machine holds, including its
   * change history.
   */
  beginRestore(): ShardSnapshotSink {
    return new ShardSnapshotSink(this.#shard, this.#transactions);
  }

  /** Equal on all replicas that applied the same entries. Costs O(keys). */
  digest(): string {
    return stateDigest(this.#shard, this.#transactions.records());
  }

  /**
   * For a copy of a machine that failed within the entry at `index`: removes `keys`, which may be half changed, and lets that entry be applied
   * again. Its finished commands are then answered from their sessions.
   */
  discardFailed(index: LogIndex, keys: Iterable<string>): void {
    const shard = this.#shard;
    for (const key of keys) {
      const entry = shard.keyspace.get(key);
      if (entry !== undefined) shard.remove(key, entry);
    }
    shard.appliedIndex = Math.min(shard.appliedIndex, index - 1);
  }
}

/** Whether all `commands` are plain SETs, increments or expiries, which never need work ahead. */
function hasOnlyEncodedWrites(commands: readonly SessionOp[]): boolean {
  for (const { command } of commands) if (!(command instanceof EncodedWrite)) return false;
  return true;
}
