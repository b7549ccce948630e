/**
 * One replica of one group as its node sees it: the pure core, the state machine, and those who wait for either.
 *
 * A command enters by `submit`, shares one entry with all others of its turn, and leaves through its sink when that very
 * entry (same index AND same term) is applied. A waiter is never answered by another leader's entry.
 */

import {
  type GroupId,
  type LogIndex,
  logIndex,
  type NodeId,
  SYSTEM_GROUP,
} from "../../foundation/base/ids.ts";
import type { LateResult } from "../../foundation/base/late-result.ts";
import { ByteSlab } from "../../foundation/encoding/byte-slab.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import type { KeptCheckpoint } from "../log-store/log-store.ts";
import type { Entry } from "../raft/entry.ts";
import type { SnapshotMetadata } from "../raft/messages.ts";
import type { Raft } from "../raft/raft.ts";
import type { Leadership, Ready } from "../raft/ready.ts";
import type { CreditSource } from "./catch-up/credit-source.ts";
import { LaggingMembers } from "./catch-up/lagging-members.ts";
import { EntryBatches } from "./entry-batches.ts";
import { EntryWaiters } from "./entry-waiters.ts";
import type { GroupCheckpoints } from "./group-checkpoints.ts";
import { GroupReads } from "./group-reads.ts";
import { cutOfCrowdedLog, cutOfLog } from "./log-tail.ts";
import { MachineClock } from "./machine-clock.ts";
import type { GroupObserver as Observer } from "./observers.ts";
import type { HostOptions } from "./options.ts";
import { EntryGuard, type Halt } from "./quarantine/entry-guard.ts";
import { isSkipRecord, NO_COMMANDS } from "./quarantine/skip-record.ts";
import { RepeatedAcks } from "./repeated-acks.ts";
import { isShortOfSpace, type Standing } from "./standing.ts";
import type { OutcomeSink, ProposalFailure, ReadSink, SnapshotSink, StateMachine } from "./state-machine.ts";
import { Succession } from "./succession.ts";

/** A restarted replica declines a leadership transfer while it has more committed entries than this left to replay. */
const UNREPLAYED_ENTRIES_MAX = 16;

/** A replayed log is queued whole, and its applied entries must not stay in memory until the last one is applied. */
const DROPPED_MAX = 64;

/** Committed entries of one replica that wait to be applied, oldest first. */
class ApplyQueue {
  /** The oldest entry, if there is one. */
  first: Entry | undefined;
  #entries: Entry[] = [];
  #head = 0;

  /** A copy takes just the room it needs; an array that grows takes that for seventeen at once, in each turn of each group. */
  add(entries: readonly Entry[]): void {
    if (this.#entries.length === 0) this.#entries = [...entries];
    else for (const entry of entries) this.#entries.push(entry);
    this.first ??= entries[0];
  }

  /** The entry at `index`, if it is queued. */
  at(index: number): Entry | undefined {
    const { first } = this;
    return first === undefined || index < first.index
      ? undefined
      : this.#entries[this.#head + index - first.index];
  }

  /** Removes the first `count` entries. */
  drop(count: number): void {
    this.#head += count;
    if (this.#head >= this.#entries.length) {
      this.clear();
      return;
    }
    this.first = this.#entries[this.#head];
    if (this.#head >= DROPPED_MAX && 8 * this.#head >= this.#entries.length) {
      this.#entries = this.#entries.slice(this.#head);
      this.#head = 0;
    }
  }

  clear(): void {
    this.first = undefined;
    this.#entries.length = 0;
    this.#head = 0;
  }
}

export type GroupObserver = Observer<RaftGroup<unknown>>;

export class RaftGroup<Result> {
  readonly id: GroupId;
  readonly raft: Raft;
  readonly machine: StateMachine<Result>;
  readonly machineClock: MachineClock;
  readonly #clock: Clock;
  readonly #options: HostOptions;
  readonly #observer: GroupObserver;
  /** null in memory mode, where the machine itself is the checkpoint. */
  readonly #checkpoints: GroupCheckpoints | null;
  /** The newest entry that a disk held when this process began. */
  readonly heldAtStart: LogIndex;

  /** The memory for this log's entries. The log holds one reference to the data of each, until it is cut. */
  readonly entryBytes = new ByteSlab();
  readonly #batches = new EntryBatches(this.entryBytes);
  #batchSinks: OutcomeSink<Result>[] = [];
  readonly #waiters = new EntryWaiters<Result>();
  readonly #reads = new GroupReads();
  readonly #applyQueue = new ApplyQueue();
  /** Applies the entries, and halts at one that fails. */
  readonly guard: EntryGuard<Result>;
  /** The state of another replica, which replaces a halted machine once its index is committed here. */
  #copy: { readonly sink: SnapshotSink; readonly at: SnapshotMetadata } | null = null;
  /** Until then the present turn may apply entries. */
  #deadlineMs = 0;
  readonly #isTimeUp = (): boolean => this.#clock.nowMs() > this.#deadlineMs;
  #appliedTerm = 0;
  #ledTerm = 0;
  #pendingRestore: ArrivedSnapshot | null = null;
  #succession = new Succession();
  /** The commands that are held are for somebody else, who is about to lead: this node has no space for them. */
  #awaitsSuccessor = false;
  /** Waits to be served by its host; the host's own mark. */
  isDirty = false;
  readonly acks = new RepeatedAcks();
  /** Messages that other replicas have sent to this one. */
  messagesStepped = 0;
  /** The copies and consumers that writes to this group must not outrun. */
  readonly creditSources = new Set<CreditSource>();
  readonly lagging: LaggingMembers;
  /** Whether {@link close} was called. Only this class sets it. */
  closed = false;

  constructor(
    id: GroupId,
    raft: Raft,
    machine: StateMachine<Result>,
    clock: Clock,
    options: HostOptions,
    observer: GroupObserver,
    checkpoints: GroupCheckpoints | null = null,
  ) {
    this.id = id;
    this.raft = raft;
    this.heldAtStart = raft.lastIndex;
    this.machine = machine;
    this.machineClock = new MachineClock(clock);
    this.#clock = clock;
    this.#options = options;
    this.#observer = observer;
    this.#checkpoints = checkpoints;
    const onHalt = (halt: Halt, error: unknown): void => this.#halted(halt, error);
    const journal = observer.journal ?? null;
    this.guard = new EntryGuard({
      group: id,
      raft,
      machine,
      journal,
      isDurable: checkpoints !== null,
      onHalt,
    });
    this.lagging = new LaggingMembers({
      raft,
      machine,
      options,
      memory: observer.memory,
      creditSources: this.creditSources,
      onEvent: (node, event) => observer.onCatchUp(id, node, event),
    });
    // A machine that comes out of a checkpoint goes on from its newest stamp, until a leader steps the clock.
    if (machine.timeMs > 0) this.machineClock.applied(machine.timeMs);
  }

  get isLeader(): boolean {
    return this.raft.role === "leader" && !this.closed;
  }

  /**
   * Leads and has applied an entry of its own term: everything committed before is in the machine, so commands may be
   * stamped and expiry judged. @see machine-clock.ts
   */
  get isReadyLeader(): boolean {
    return (
      this.isLeader && this.#appliedTerm === this.raft.term && !this.isHalted && !this.machineClock.isHeld
    );
  }

  /** Leads, but is still applying the log that it found on disk. With gigabytes of log that takes longer than requests wait. */
  get isReplayingLeader(): boolean {
    return this.isLeader && !this.isReadyLeader && !this.isHalted && this.raft.applied < this.heldAtStart;
  }

  /** Whether this replica could serve soon after an election. Its log is complete long before a restarted machine has applied that log. */
  get canTakeOver(): boolean {
    const { applied, commit } = this.raft;
    return !this.isHalted && Math.min(this.heldAtStart, commit) - applied <= UNREPLAYED_ENTRIES_MAX;
  }

  /** The machine cannot pass an entry. It serves nothing, although the replica may lead. */
  get isHalted(): boolean {
    return this.guard.halt !== null;
  }

  /** A snapshot was accepted and is about to be installed: until then the machine is behind what the core calls applied. */
  get isRestoring(): boolean {
    return this.#pendingRestore !== null;
  }

  /** Commands wait for this leader to be ready, or for a transfer of its leadership to end. */
  get holdsCommands(): boolean {
    return this.#batchSinks.length > 0;
  }

  /** The bytes of the commands that were submitted and are not in the log yet. */
  get heldBytes(): number {
    return this.#batches.heldBytes;
  }

  /** Commands and reads that wait here for an outcome. */
  get waiting(): number {
    return this.#batchSinks.length + this.#waiters.size + this.#reads.waiting;
  }

  /**
   * Proposes one encoded command, copied or retained before anybody else is told anything. Batched with everything else of this turn, except
   * that one entry holds little of what writes large values anew (`rewrittenBytes`): an entry is applied in one go.
   */
  submit(command: Uint8Array, sink: OutcomeSink<Result>, rewrittenBytes = 0): void {
    if (!this.isLeader || this.isHalted) {
      sink.dropped("not-leader");
      return;
    }
    const standing = this.#observer.standing();
    if (isShortOfSpace(standing) && !this.#takesAll(standing)) {
      if (!this.#succession.isVain) this.#awaitsSuccessor = true;
      else if (standing === "read-only") {
        // Nothing is begun that would have to wait for space.
        sink.dropped("disk-full");
        return;
      }
    }
    let taken = command;
    const heldBytes = this.#batches.heldBytes;
    if (heldBytes > 0 && heldBytes + command.length > this.#options.heldBytesMax) {
      // Whoever is refused by this may ask again at once, and write where `command` lies.
      taken = new Uint8Array(command);
      if (this.#mayPropose) this.#proposeBatch();
      const stillHeld = this.#batches.heldBytes;
      if (
        stillHeld > 0 &&
        stillHeld + command.length > this.#options.heldBytesMax * (this.machine.limitScale ?? 1)
      ) {
        sink.dropped("busy");
        return;
      }
    }
    this.#batches.append(taken, rewrittenBytes);
    this.#batchSinks.push(sink);
    this.#observer.onDirty();
  }

  /** Whether {@link submit} would refuse none of some commands of `bytes` in all. */
  takesMany(bytes: number): boolean {
    if (!this.isLeader || this.isHalted || isShortOfSpace(this.#observer.standing())) return false;
    return this.#batches.heldBytes + bytes <= this.#options.heldBytesMax;
  }

  /**
   * As {@link submit} for short commands whose outcomes go to `sink` in order. {@link takesMany} must hold for them. The sink needs
   * `split`, because otherwise a command whose result comes later would get the result of the next one.
   */
  submitMany(
    commands: Uint8Array,
    ends: readonly number[],
    rewrittenBytes: readonly number[],
    sink: Required<OutcomeSink<Result>>,
  ): void {
    this.#batches.appendMany(commands, ends, rewrittenBytes);
    for (let left = ends.length; left > 0; left--) this.#batchSinks.push(sink);
    this.#observer.onDirty();
  }

  /** Asks for a linearizable read. Shares one quorum round with everything else of this turn. */
  read(sink: ReadSink): void {
    if (!this.isLeader || this.isHalted) {
      sink.dropped("not-leader");
      return;
    }
    this.#reads.add(sink);
    this.#observer.onDirty();
  }

  /** Grants `sink` as soon as the entry at `index` is applied here, whoever leads. It is lost when the leadership changes before. */
  readAfter(index: LogIndex, sink: ReadSink): void {
    this.#reads.addAfter(index, sink);
    this.#observer.onDirty();
  }

  /** Returns whether a lease covers the reads that have arrived by now, and requests or renews it if that is due. */
  useLease(): boolean {
    if (this.closed || this.isHalted) return false;
    const isCovered = this.raft.useLease();
    if (!this.isDirty && this.raft.hasReady()) this.#observer.onDirty();
    return isCovered;
  }

  /** Ends the hold on the machine clock: the commands and reads that waited go on. */
  releaseClock(): void {
    this.machineClock.isHeld = false;
    this.#observer.onDirty();
  }

  /** Hands this turn's commands and reads to the core. */
  beginTurn(): void {
    if (this.#batchSinks.length > 0) this.#proposeOrHold();
    // A read sees what was asked before it: while commands are held, those that came after them are held, too.
    if (this.#reads.areNew && this.#batchSinks.length === 0) this.#askReads();
  }

  /**
   * Takes in what the core answered, except what the host does for it (persist, send, snapshots). Answers what the store
   * keeps of the snapshot that has replaced the machine, if one has: it becomes the group's together with its base.
   */
  takeReady(ready: Ready): KeptCheckpoint | null {
    if (ready.leadership !== null) this.#leadershipChanged(ready.leadership);
    const checkpoint = ready.persist?.snapshot ? this.#installSnapshot(ready.persist.snapshot.index) : null;
    for (const entry of ready.committed) this.guard.notice(entry);
    if (ready.committed.length > 0) this.#applyQueue.add(ready.committed);
    if (ready.reads.length > 0 || ready.readsLost.length > 0) this.#reads.takeAnswers(ready);
    if (ready.configuration !== null) this.#observer.onConfiguration(this.id);
    return checkpoint;
  }

  /** Whether a turn would find anything to do for this replica. */
  get needsTurn(): boolean {
    if (this.closed) return false;
    return this.raft.hasReady() || this.holdsCommands || this.#reads.areNew || this.hasWorkToApply;
  }

  /** False once the replica is closed. */
  get hasWorkToApply(): boolean {
    return this.#applyQueue.first !== undefined || (this.#reads.areGranted && !this.machineClock.isHeld);
  }

  /**
   * Applies entries in order, and answers reads, until done or `deadlineMs` passed; one of each is always done. True when nothing is
   * left that could be done now.
   */
  applyUntil(deadlineMs: number): boolean {
    let last: LogIndex | null = null;
    this.#deadlineMs = deadlineMs;
    if (this.#copy !== null) this.#installCopy(this.#copy.sink, this.#copy.at);
    let entry = this.#applyQueue.first;
    while (entry !== undefined) {
      if (this.guard.halt?.kind === "differs") break;
      const results = entry.kind === "data" ? this.guard.apply(entry, this.#isTimeUp) : null;
      if (entry.kind === "data" && results === null) break;
      this.#applyQueue.drop(1);
      last = entry.index;
      this.#applied(entry, results);
      entry = this.#applyQueue.first;
      if (entry !== undefined && this.#isTimeUp()) break;
    }
    this.guard.pause();
    if (this.closed) return true;
    if (last !== null) this.#advanceTo(last);
    const finished = entry === undefined || this.guard.isBlocked;
    const servesReads = this.#reads.areGranted && !this.machineClock.isHeld;
    return (!servesReads || this.#reads.serve(this.raft.applied, this.#isTimeUp)) && finished;
  }

  /** Halts a replica whose state differs from that of the majority, and ends the copies that it sends. @see Halt.distrusted */
  haltAsDiffering(distrusted: readonly NodeId[]): void {
    for (const node of this.lagging.catchUps.keys()) this.snapshotFinished(node, false);
    this.guard.haltAsDiffering(distrusted);
  }

  /** Gives the halted machine the state of `rebuilt`. The halted entry is tried again in the next turn. */
  adopt(rebuilt: StateMachine<Result>): void {
    this.machine.recovery?.adopt(rebuilt);
    this.#observer.probe?.rebuilt?.(this);
    this.#observer.onDirty();
  }

  /** The state of another replica at `at` has arrived. It is used if it takes a halted machine past its entry. */
  offerCopy(sink: SnapshotSink, at: SnapshotMetadata): void {
    this.#copy = { sink, at };
    this.#observer.onDirty();
  }

  /** A copy has arrived, and waits until the log here has reached it. */
  get hasCopy(): boolean {
    return this.#copy !== null;
  }

  /** A whole snapshot has arrived: the core decides whether it is news. `kept`: its bytes, in durable mode. */
  restoreFrom(sink: SnapshotSink, kept: KeptCheckpoint | null, step: () => void): void {
    const { applied } = this.raft;
    step();
    // One that came too late must not take the place of one that was accepted in the same turn.
    if (this.raft.applied !== applied) {
      this.#pendingRestore?.kept?.discard();
      this.#pendingRestore = { sink, kept };
    } else {
      kept?.discard();
    }
    this.#observer.onDirty();
  }

  /** Ends the transfer to `node`. Raft continues after what was delivered, or asks for another snapshot. */
  snapshotFinished(node: NodeId, isDelivered: boolean): void {
    const catchUp = this.lagging.catchUps.get(node);
    if (isDelivered && catchUp !== undefined) catchUp.phase = "log";
    else this.lagging.end(node);
    this.raft.snapshotFinished(node, isDelivered, catchUp?.position ?? this.raft.applied);
    this.#observer.onDirty();
  }

  /** Asks some voter to lead, unless one is being asked. Tried again with every call. @see Succession */
  handOver(): void {
    if (!this.isLeader || this.raft.transferring) return;
    const { progress } = this.raft.status();
    const able = [...progress].filter(([, { recentActive, learner }]) => recentActive && !learner);
    able.sort(([, one], [, other]) => other.match - one.match);
    const urgent = !isShortOfSpace(this.#observer.standing());
    const to = this.#succession.next(
      able.map(([node]) => node),
      this.#clock.nowMs(),
      urgent,
    );
    if (to !== null) this.raft.transferLeader(to);
    if (to !== null || this.#awaitsSuccessor) this.#observer.onDirty();
  }

  /** This node may lead again. */
  keepLeadership(): void {
    this.#succession = new Succession();
    this.#awaitsSuccessor = false;
    if (this.holdsCommands) this.#observer.onDirty();
  }

  /** This node has little space left, and nobody else leads in its place: only what frees some is taken. */
  get mayNotGrow(): boolean {
    return this.#succession.isVain && this.isLeader && isShortOfSpace(this.#observer.standing());
  }

  /** Time has passed: a checkpoint may be due. */
  lookAtCheckpoint(): void {
    this.#checkpoints?.look(this.raft.applied);
  }

  /** Has the machine written to the disk, so that the log behind it is no longer needed. Only where there is one. Returns a check for its completion. */
  takeCheckpoint(): () => boolean {
    const { applied } = this.raft;
    this.#checkpoints?.takeSoon(applied);
    return () => (this.#checkpoints?.index ?? applied) >= applied;
  }

  /** The store needs a checkpoint to free space. One that is under way will do. */
  requestCheckpoint(): void {
    this.#checkpoints?.request(this.raft.applied);
  }

  /** Entries of so many bytes were given to the store. */
  appended(bytes: number): void {
    this.#checkpoints?.appended(bytes);
  }

  /** Ends this replica: everybody who waits learns that the outcome is unknown here. */
  close(): void {
    if (this.closed) return;
    this.closed = true;
    this.lagging.clear();
    this.#checkpoints?.close();
    this.#pendingRestore?.kept?.discard();
    this.#pendingRestore = null;
    this.#failWaiters(null);
    this.#applyQueue.clear();
    this.#copy = null;
  }

  /** While leadership is handed over commands are held: the new leader gets them, or this one when it stays. */
  get #mayPropose(): boolean {
    return this.isReadyLeader && !this.raft.transferring;
  }

  #proposeOrHold(): void {
    if (!this.#awaitsSuccessor || !this.isLeader) {
      if (this.#mayPropose || !this.isLeader) this.#proposeBatch();
      return;
    }
    if (!this.#succession.isVain) return;
    this.#awaitsSuccessor = false;
    const sinks = this.#batchSinks;
    this.#batchSinks = [];
    this.#batches.clear();
    // Whoever is told that this is no leader asks once more, and then it is known what takes space and what frees some.
    this.#refuse(sinks, this.#observer.standing() === "read-only" ? "disk-full" : "not-leader");
  }

  /** Also refuses the reads that have waited behind these commands, because they would overtake their retries. */
  #refuse(sinks: readonly OutcomeSink<Result>[], why: ProposalFailure): void {
    const reads = this.#reads.takeNew();
    for (const sink of sinks) sink.dropped(why);
    for (const sink of reads) sink.dropped("not-leader");
  }

  /** The map of the cluster is small, and without it no node is let in. */
  #takesAll(standing: Standing): boolean {
    return this.id === SYSTEM_GROUP && standing !== "read-only";
  }

  #proposeBatch(): void {
    // The machine may submit a command here, so sinks and commands are taken together afterwards.
    const trailer = this.machine.trailer?.(this.raft.unappliedBytes + this.#batches.heldBytes) ?? null;
    const sinks = this.#batchSinks;
    this.#batchSinks = [];
    const { counts, data } = this.#batches.take(this.machineClock.nowMs(), trailer, sinks.length);
    const result = this.raft.propose(data, this.machine.limitScale);
    if (result.type !== "proposed") {
      this.#refuse(sinks, result.type === "not-leader" ? "not-leader" : "busy");
      return;
    }
    const { firstIndex, term } = result;
    let first = 0;
    for (let at = 0; at < counts.length; at++) {
      const count = counts[at] as number;
      const own = counts.length === 1 ? sinks : sinks.slice(first, first + count);
      this.#waiters.add(logIndex(firstIndex + at), term, own);
      first += count;
    }
  }

  #askReads(): void {
    const context = this.#reads.ask(this.raft);
    if (context !== null) this.#observer.probe?.readAsked(this, context);
  }

  #leadershipChanged(leadership: Leadership): void {
    if (leadership.role !== "leader" || leadership.term !== this.#ledTerm) {
      this.lagging.clear();
      this.machineClock.stopLeading();
      this.#failWaiters(leadership.role === "leader" ? leadership.term : null);
    }
    if (leadership.role !== "leader") {
      this.#succession = new Succession();
      this.#awaitsSuccessor = false;
    } else {
      this.#ledTerm = leadership.term;
    }
    this.#observer.onLeadership(this.id, leadership);
  }

  /** Fails all who wait, except those whose entry was proposed in `keptTerm`. */
  #failWaiters(keptTerm: number | null): void {
    const proposed = this.#waiters.takeAll(keptTerm);
    const batchSinks = this.#batchSinks;
    const reads = this.#reads.takeAll();
    this.#batchSinks = [];
    this.#batches.clear();
    for (const sink of proposed) sink.dropped("unknown");
    for (const sink of batchSinks) sink.dropped("not-leader");
    for (const sink of reads) sink.dropped("not-leader");
  }

  #installSnapshot(index: LogIndex): KeptCheckpoint | null {
    const arrived = this.#pendingRestore;
    this.#pendingRestore = null;
    if (arrived === null) throw new Error(`group ${this.id}: a snapshot was accepted that never arrived`);
    this.#applyQueue.clear();
    this.guard.replaced(index);
    this.#checkpoints?.replaced(index);
    arrived.sink.install();
    this.machineClock.applied(this.machine.timeMs);
    this.#observer.probe?.installed(this);
    return arrived.kept;
  }

  #installCopy(sink: SnapshotSink, { index, term }: SnapshotMetadata): void {
    const isUseful = this.guard.halt !== null && index >= this.guard.halt.entry.index;
    const entry = this.#applyQueue.at(index);
    if (isUseful && entry === undefined) return;
    this.#copy = null;
    if (!isUseful || entry?.term !== term) return;
    // Such a copy has applied an entry that is being skipped.
    if (this.guard.recordsAhead(index).some((record) => record.index <= index)) return;
    this.#applyQueue.drop(index - this.raft.applied);
    this.#appliedTerm = term;
    this.guard.replaced(index);
    this.guard.rebuildFloor = index;
    this.raft.appliedTo(index);
    sink.install();
    this.machineClock.applied(this.machine.timeMs);
    this.#observer.probe?.installed(this);
    this.takeCheckpoint();
    this.#advanceTo(index);
  }

  #halted(halt: Halt, error: unknown): void {
    this.#checkpoints?.interrupt();
    this.machineClock.stopLeading();
    this.#observer.probe?.halted?.(this, halt, error);
    this.#failWaiters(null);
    this.#observer.onHalt?.(this.id, error);
  }

  #applied(entry: Entry, results: readonly (Result | LateResult<Result>)[] | null): void {
    this.#appliedTerm = entry.term;
    const isSkip = results?.length === 0 && entry.kind === "data" && isSkipRecord(entry.data);
    const seen = isSkip ? { ...entry, data: NO_COMMANDS } : entry;
    // A new leader's empty entry has no stamp: the time since the last one must not be forgotten.
    if (seen.kind === "data" && seen.data.length > 0) this.machineClock.applied(this.machine.timeMs);
    this.#observer.probe?.applied(this, seen);
    this.#waiters.applied(entry, results);
    if (results !== null) this.machine.onApplied?.(entry.term);
  }

  /** @see cutOfCrowdedLog */
  cutCrowdedLog(): void {
    const to = this.isHalted ? null : cutOfCrowdedLog(this.raft, this.lagging, this.#options);
    if (to !== null) this.#observer.onCut(this.raft.compact(logIndex(to)));
  }

  #advanceTo(index: LogIndex): void {
    this.raft.appliedTo(index);
    if (this.isHalted) return;
    if (this.#ledTerm === this.#appliedTerm && this.isReadyLeader) {
      if (this.machineClock.startLeading()) this.machine.onLeading?.();
      if (this.#batchSinks.length > 0 || this.#reads.areNew) this.#observer.onDirty();
    }
    const to = cutOfLog(this.raft, this.machine, this.lagging, this.#options);
    if (to !== null) this.#observer.onCut(this.raft.compact(logIndex(to)));
    this.#checkpoints?.look(index);
  }
}

interface ArrivedSnapshot {
  readonly sink: SnapshotSink;
  readonly kept: KeptCheckpoint | null;
}
