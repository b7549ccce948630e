/**
 * Many groups on one node, driven by events. A proposal, a message or a confirmation marks its group dirty; at the end
 * of the turn every dirty group is asked once what it needs, and then
 *   - all appends of all groups are ONE write to the log store,
 *   - all messages to one peer are ONE frame,
 *   - committed entries are applied in slices, so that a burst cannot starve elections or gossip.
 * A broken invariant stops the group that met it, loudly, and no other.
 */

import { generationOf, termInGeneration } from "../../foundation/base/generations.ts";
import { type GroupId, logIndex, type NodeId, SYSTEM_GROUP, term } from "../../foundation/base/ids.ts";
import type { Random } from "../../foundation/base/random.ts";
import { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import { ByteSlab } from "../../foundation/encoding/byte-slab.ts";
import { readGroupId } from "../../foundation/encoding/id-codec.ts";
import type { Clock, Timer } from "../../foundation/ports/clock.ts";
import type { Background } from "../../foundation/scheduler/background.ts";
import { NO_TURN_NOTES, type TurnNotes } from "../../foundation/scheduler/turn-watch.ts";
import type {
  CheckpointWriter,
  DamagedGroup,
  KeptCheckpoint,
  LogStore,
  StoredGroup,
  StoredTombstone,
} from "../log-store/log-store.ts";
import type { Entry } from "../raft/entry.ts";
import { wasForced } from "../raft/forced.ts";
import { entryBytes } from "../raft/log.ts";
import type { RaftMessage, SnapshotMetadata } from "../raft/messages.ts";
import type { RaftOptions } from "../raft/options.ts";
import { OverruledError } from "../raft/overruled.ts";
import { Raft } from "../raft/raft.ts";
import type { Tombstone } from "../raft/tombstone.ts";
import { readRaftMessage } from "../raft-codec/raft-codec.ts";
import { CatchUpMemory } from "./catch-up/catch-up-memory.ts";
import { CheckpointQueue } from "./checkpoint-queue.ts";
import {
  type Beginning,
  beginningOf,
  checkpointNow,
  type GroupStart,
  restoreCheckpoint,
  tombstoneOf,
} from "./group-beginning.ts";
import { GroupCheckpoints, type TakenCheckpoint } from "./group-checkpoints.ts";
import { GroupSplits } from "./group-splits.ts";
import { type FrameFlush, GroupTurns } from "./group-turns.ts";
import { KeepAlive } from "./keep-alive.ts";
import { LeasePolicy } from "./lease-policy.ts";
import type { HostProbe, MultiRaftEvents } from "./multi-raft-events.ts";
import type { HostOptions } from "./options.ts";
import { countedOn, type PeerEar, PeerWatch } from "./peer-watch.ts";
import type { ApplyJournal } from "./quarantine/apply-journal.ts";
import { type GroupObserver, RaftGroup } from "./raft-group.ts";
import type { Standing } from "./standing.ts";
import type { SnapshotSink, StateMachine } from "./state-machine.ts";
import { WriteWatch } from "./write-watch.ts";

/** How Raft frames leave this node, and when its peers were last heard. */
export interface RaftTransport extends FrameFlush, PeerEar {}

export interface MultiRaftParts {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly turns?: TurnNotes | undefined;
  readonly background: Background;
  readonly random: Random;
  readonly store: LogStore;
  readonly transport: RaftTransport;
  readonly raftOptions: RaftOptions;
  readonly options: HostOptions;
  readonly events: MultiRaftEvents;
  /** Default: this node neither requests nor grants read leases. */
  readonly leases?: LeasePolicy;
  readonly probe?: HostProbe | undefined;
  readonly journal?: ApplyJournal | null;
}

/** Election timeouts without a late write before a store that stalled is believed again. */
const CALM_ELECTION_TIMEOUTS = 5;

export class MultiRaft {
  readonly #self: NodeId;
  readonly #clock: Clock;
  readonly #background: Background;
  readonly #random: Random;
  readonly #store: LogStore;
  readonly #raftOptions: RaftOptions;
  readonly #options: HostOptions;
  readonly #events: MultiRaftEvents;
  readonly #probe: HostProbe | null;
  readonly #journal: ApplyJournal | null;
  readonly #groups = new Map<GroupId, RaftGroup<unknown>>();
  readonly #tombstones = new Map<GroupId, Tombstone>();
  /** Groups whose invariant broke here. They stay silent: an emptied replica must not vote. */
  readonly #failed = new Set<GroupId>();
  readonly #turns: GroupTurns;
  readonly keepAlive: KeepAlive;
  #tickTimer: Timer | null = null;
  #closed = false;
  #standing: Standing = "leads";
  readonly #checkpointLine = new CheckpointQueue();
  readonly #writeWatch: WriteWatch;
  readonly #peerWatch: PeerWatch;
  readonly splits: GroupSplits;
  readonly leases: LeasePolicy;
  readonly memory: CatchUpMemory;
  #tickedAtMs = 0;
  readonly counters = {
    turns: 0,
    writes: 0,
    checkpoints: 0,
    checkpointsFailed: 0,
    checkpointBytes: 0,
    entriesAppended: 0,
    messagesSent: 0,
    messagesDropped: 0,
    messagesReceived: 0,
    catchUpsAbandoned: 0,
    writesPaced: 0,
  };

  constructor(parts: MultiRaftParts) {
    this.#self = parts.self;
    this.#clock = parts.clock;
    this.#background = parts.background;
    this.#random = parts.random;
    this.#store = parts.store;
    this.#raftOptions = parts.raftOptions;
    this.#options = parts.options;
    this.memory = new CatchUpMemory(parts.options);
    this.#events = parts.events;
    this.#probe = parts.probe ?? null;
    this.#journal = parts.journal ?? null;
    this.leases = parts.leases ?? new LeasePolicy(parts.clock);
    // A leader that confirms nothing for as long as followers wait for one that says nothing is no better.
    const { electionTimeoutTicks } = parts.raftOptions;
    this.#writeWatch = new WriteWatch(
      electionTimeoutTicks,
      electionTimeoutTicks * CALM_ELECTION_TIMEOUTS,
      (stalled) => parts.events.onStoreStalled(stalled),
    );
    this.#turns = new GroupTurns({
      clock: parts.clock,
      turns: parts.turns ?? NO_TURN_NOTES,
      store: parts.store,
      transport: parts.transport,
      options: parts.options,
      probe: this.#probe,
      writes: this.#writeWatch,
      counters: this.counters,
      onSnapshotWanted: (group, node) => parts.events.onSnapshotWanted(group, node),
      onWriteTimed: (tookMs) => parts.events.onWriteTimed?.(tookMs),
      fail: (group, error) => this.#fail(group, error),
    });
    this.keepAlive = new KeepAlive(parts.clock, this.#options.tickMs, electionTimeoutTicks);
    this.#peerWatch = new PeerWatch(electionTimeoutTicks, parts.transport, (node) => this.#peerSilent(node));
    this.splits = new GroupSplits(this, parts.clock, (group, machine, beginning, checkpoint) => {
      if (this.durable) this.#turns.began({ group, checkpoint, entries: [], ...beginning });
      this.#begin(group, machine, beginning, []);
    });
  }

  /** Unless it `leads`, this node hands over what it leads, again and again, and declines what is handed to it. */
  setStanding(standing: Standing): void {
    this.#standing = standing;
    this.#updateLeases();
    for (const group of this.#groups.values())
      if (standing === "leads") group.keepLeadership();
      else group.handOver();
  }

  /** Begins to tick. */
  start(): void {
    if (this.#tickTimer !== null || this.#closed) return;
    this.#store.limitSizeTo?.({
      checkpointLogBytes: this.#options.checkpointLogBytes,
      dataBytes: (id) => {
        const group = this.#groups.get(id);
        return group?.guard.canSnapshot === true ? group.machine.sizeBytes : null;
      },
      requestCheckpoint: (id) => this.#groups.get(id)?.requestCheckpoint(),
    });
    const tick = (): void => {
      this.#tickTimer = this.#clock.setTimer(this.#options.tickMs, tick);
      this.#tick();
    };
    this.#tickTimer = this.#clock.setTimer(this.#options.tickMs, tick);
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#tickTimer?.cancel();
    for (const group of this.#groups.values()) group.close();
    this.#groups.clear();
    this.#turns.close();
    this.#journal?.close();
  }

  get options(): HostOptions {
    return this.#options;
  }

  /** What is written here outlives the process. */
  get durable(): boolean {
    return this.#store.durable;
  }

  get(group: GroupId): RaftGroup<unknown> | undefined {
    return this.#groups.get(group);
  }

  groups(): IterableIterator<RaftGroup<unknown>> {
    return this.#groups.values();
  }

  /** The other nodes that have a replica of one of this node's groups, of one that is awake, or of one of its shards. */
  coReplicas(of: "all" | "awake" | "shards" = "all"): readonly NodeId[] {
    const nodes = new Set<NodeId>();
    const add = (node: NodeId): void => void nodes.add(node);
    for (const { id, raft } of this.#groups.values()) {
      if ((of === "awake" && raft.quiesced) || (of === "shards" && id === SYSTEM_GROUP)) continue;
      const { voters, votersOutgoing, learners } = raft.configuration;
      voters.forEach(add);
      votersOutgoing.forEach(add);
      learners.forEach(add);
    }
    nodes.delete(this.#self);
    return [...nodes];
  }

  /** Groups that stopped on this node because an invariant broke. */
  get failedGroups(): ReadonlySet<GroupId> {
    return this.#failed;
  }

  /** Whether this node once held a replica of `group` and destroyed it: it must never found the group again. */
  hasTombstone(group: GroupId): boolean {
    return this.#tombstones.has(group);
  }

  tombstone(group: GroupId): Tombstone | undefined {
    return this.#tombstones.get(group);
  }

  /** What a former life of this node destroyed. Before any group is opened. */
  recall(tombstones: readonly StoredTombstone[]): void {
    for (const { group, tombstone } of tombstones) this.#tombstones.set(group, tombstone);
  }

  /**
   * The store lost what it held of a group, not what the replica had promised: as if it had been destroyed. A leader will
   * fill it again; until then it votes by its tombstone. Before any group is opened.
   */
  bury({ group, tombstone }: DamagedGroup): void {
    this.#tombstones.set(group, tombstone);
    this.#store.remove(group, tombstone);
    this.#probe?.buried(group, tombstone);
  }

  /** Where the snapshot of `group` that arrives is kept; null in memory mode. */
  keepSnapshot(group: GroupId): CheckpointWriter | null {
    return this.#store.durable ? this.#store.beginCheckpoint(group) : null;
  }

  open<Result>(id: GroupId, machine: StateMachine<Result>, start: GroupStart): RaftGroup<Result> {
    const beginning = beginningOf(start, this.#tombstones.has(id) && start.again !== true);
    if (this.#store.durable) {
      const checkpoint =
        beginning.base.index === 0 ? null : (machine.foundingCheckpoint ?? checkpointNow(machine));
      this.#turns.began({ group: id, checkpoint, entries: [], ...beginning });
    }
    return this.#begin(id, machine, beginning, []);
  }

  /**
   * Opens a replica where a former life of this node left it: the machine at its checkpoint, the log behind it. What
   * was known to be committed is applied again, in order, in the turns that follow.
   */
  reopen<Result>(stored: StoredGroup, machine: StateMachine<Result>): RaftGroup<Result> | null {
    try {
      restoreCheckpoint(machine, stored.checkpoint);
      const { group, base, hardState, entries } = stored;
      // What was committed may be gone where others lost their power: a leader tells anew how far it is.
      const mayBeGone = this.#store.syncsLate === true && group !== SYSTEM_GROUP;
      const known = Math.max(mayBeGone ? base.index : hardState.commit, this.splits.committedIn(group));
      const commit = logIndex(known);
      return this.#begin(group, machine, { base, hardState: { ...hardState, commit } }, entries);
    } catch (error) {
      this.#failed.add(stored.group);
      this.#events.onGroupFailed(stored.group, error);
      return null;
    }
  }

  #begin<Result>(
    id: GroupId,
    machine: StateMachine<Result>,
    { base, hardState }: Beginning,
    entries: readonly Entry[],
  ): RaftGroup<Result> {
    const raft = new Raft({
      self: this.#self,
      options: this.#raftOptions,
      random: this.#random.fork(),
      base,
      hardState,
      entries,
      tombstone: this.#tombstones.get(id) ?? null,
      offersCommits: () => machine.allowsFollowerCommit === true,
      leaseHost: {
        clock: this.leases.clock,
        isEnabled: () => this.leases.isEnabled && machine.allowsLeases === true,
        machineMs: (): number | null => (group.isReadyLeader ? group.machineClock.nowMs() : null),
        onClockFault: (fault) => this.leases.onClockFault(fault),
      },
    });
    const logBytes = entries.reduce((sum, entry) => sum + entryBytes(entry), 0);
    const observer: GroupObserver = {
      onDirty: () => this.#turns.mark(group as RaftGroup<unknown>),
      onCut: (entries) => this.#turns.releaseAfterTurn(entries),
      onLeadership: (changed, leadership) => {
        this.#peerWatch.countOn(changed, countedOn(raft, this.#self));
        this.#events.onLeadership(changed, leadership);
      },
      onConfiguration: (changed) => {
        this.#peerWatch.countOn(changed, countedOn(raft, this.#self));
        this.#events.onConfiguration(changed, raft.configuration);
      },
      onHalt: (halted, error) => this.#events.onHalt?.(halted, error),
      onCatchUp: (lagging, node, event) => {
        if (event === "abandoned") this.counters.catchUpsAbandoned++;
        this.#events.onCatchUp(lagging, node, event);
      },
      memory: this.memory,
      journal: this.#journal,
      standing: () => this.#standing,
      probe: this.#probe,
    };
    const checkpoints = this.#store.durable
      ? new GroupCheckpoints({
          group: id,
          store: this.#store,
          clock: this.#clock,
          background: this.#background,
          line: this.#checkpointLine,
          options: this.#options,
          index: base.index,
          logBytes,
          now: () => ({ machine, base: raft.snapshotMetadata(raft.applied) }),
          isAllowed: (): boolean => group.guard.canSnapshot && !this.splits.keepsLog(id),
          onTaken: (taken) => this.#checkpointTaken(taken),
          onFailed: (error) => this.#checkpointFailed(id, error),
        })
      : null;
    const group = new RaftGroup<Result>(id, raft, machine, this.#clock, this.#options, observer, checkpoints);
    this.#groups.set(id, group as RaftGroup<unknown>);
    this.#probe?.opened(group as RaftGroup<unknown>);
    this.markDirty(id);
    return group;
  }

  /**
   * Makes this node's replica the only voter of its group, on an operator's word. One that is not here, or was never filled, begins
   * anew with `machine`. False when it leads, or stopped on a broken invariant. @see raft/forced.ts
   */
  force(id: GroupId, machine: () => StateMachine<unknown>, stepsMin = 1, first?: Uint8Array): boolean {
    if (this.#failed.has(id)) return false;
    const held = this.#groups.get(id);
    if (held?.isLeader === true) return false;
    const isFilled = held !== undefined && held.raft.configuration.voters.length > 0;
    if (held !== undefined && !isFilled) this.#drop(held);
    const group = isFilled ? held : this.open(id, machine(), { voters: [this.#self], again: true });
    this.#probe?.forced(group);
    this.#guarded(group, () => void group.raft.forceAlone(stepsMin, first));
    this.markDirty(id);
    return this.#groups.has(id);
  }

  /** Destroys this node's replica for good, keeping what a voter must remember. @see Tombstone */
  remove(id: GroupId): void {
    const group = this.#groups.get(id);
    if (group === undefined) return;
    const tombstone = tombstoneOf(group.raft.status(), this.#tombstones.get(id));
    this.#tombstones.set(id, tombstone);
    this.#drop(group);
    this.#store.remove(id, tombstone);
    this.#probe?.removed(group, tombstone);
  }

  /** Destroys a replica that its leader will fill again. Its successor votes by the tombstone, and cannot lead before it is filled. */
  discardState(id: GroupId, reason: string): void {
    this.remove(id);
    this.#events.onDiscarded(id, reason);
  }

  /** The newest generation of `id` that this node has met. @see base/generations.ts */
  generationOf(id: GroupId): number {
    return generationOf(this.#groups.get(id)?.raft.term ?? this.#tombstones.get(id)?.term ?? 0);
  }

  /**
   * The group `id` has reached `generation`. Destroys the replica of an earlier one and forgets what that had promised, so that none of
   * its messages counts any more. Returns false if a later generation is known here.
   */
  enterGeneration(id: GroupId, generation: number): boolean {
    const known = this.generationOf(id);
    if (generation <= known) return generation === known;
    const group = this.#groups.get(id);
    const first = termInGeneration(generation, 0);
    const tombstone = { term: first, vote: null, lastIndex: logIndex(0), lastTerm: term(0) };
    if (group !== undefined) this.#drop(group);
    this.#failed.delete(id);
    this.#tombstones.set(id, tombstone);
    this.splits.forget(id);
    this.#store.remove(id, tombstone);
    this.#probe?.outdated(id, group, tombstone);
    if (group !== undefined) this.#events.onOutdated(id);
    return true;
  }

  /** @see GroupTurns.before */
  beforeTurn(work: () => void): void {
    this.#turns.before(work);
  }

  /** @see GroupTurns.graceMs */
  graceMs(nowMs: number): number {
    return this.#turns.graceMs(nowMs);
  }

  markDirty(id: GroupId): void {
    const group = this.#groups.get(id);
    if (group !== undefined) this.#turns.mark(group);
  }

  /** One raft frame from a peer: any number of messages of any groups. Throws `WireError` on damage. */
  receiveFrame(from: NodeId, body: Uint8Array): void {
    const reader = new ByteReader(body);
    while (reader.offset < body.length) {
      const id = readGroupId(reader);
      const keeper = this.#groups.get(id)?.entryBytes ?? new ByteSlab();
      const message = readRaftMessage(reader, from, this.#self, keeper);
      this.counters.messagesReceived++;
      this.#step(id, from, message);
    }
  }

  /** Steps one encoded message for `replica`, and keeps no view of `bytes`. Throws `WireError` on damage. */
  receiveMessage(replica: RaftGroup<unknown>, from: NodeId, bytes: Uint8Array): void {
    this.#step(
      replica.id,
      from,
      readRaftMessage(new ByteReader(bytes), from, this.#self, replica.entryBytes),
    );
  }

  /** Steps a message that did not come in a frame. */
  #step(id: GroupId, from: NodeId, message: RaftMessage): void {
    let group = this.#groups.get(id);
    if (group?.raft.term !== message.term) {
      if (!this.enterGeneration(id, generationOf(message.term))) return;
      group = this.#groups.get(id);
    }
    if (group === undefined) {
      if (this.#failed.has(id)) return;
      if (!this.#events.onUnknownGroup(id, from, message)) return;
      group = this.#groups.get(id);
      if (group === undefined) return;
    }
    group.messagesStepped++;
    if (message.type === "timeout-now" && (this.#standing !== "leads" || !group.canTakeOver)) return;
    try {
      group.raft.step(message);
    } catch (error) {
      this.#fail(group, error);
    }
    // An acknowledgement of what is committed already leaves nothing to do.
    if (!group.isDirty && group.needsTurn) this.#turns.mark(group);
  }

  /**
   * A snapshot has arrived whole from `from`; `kept` are its bytes, where they must outlive the process. Answers whether `replica`
   * is still the one here: `restore` belongs to its machine, and to no other that may have come in its place meanwhile.
   */
  installSnapshot(
    replica: RaftGroup<unknown>,
    from: NodeId,
    leaderTerm: number,
    snapshot: SnapshotMetadata,
    restore: SnapshotSink,
    kept: KeptCheckpoint | null,
  ): boolean {
    const isSame =
      this.#groups.get(replica.id) === replica && generationOf(leaderTerm) === this.generationOf(replica.id);
    if (!isSame || this.splits.keepsLog(replica.id)) {
      kept?.discard();
      return false;
    }
    replica.messagesStepped++;
    this.#guarded(replica, () =>
      replica.restoreFrom(restore, kept, () =>
        replica.raft.step({
          type: "install-snapshot",
          from,
          to: this.#self,
          term: term(leaderTerm),
          snapshot,
        }),
      ),
    );
    this.markDirty(replica.id);
    return true;
  }

  /**
   * Handles a suspicion or death that gossip reports, unless this node still hears `node` itself. A member that returns from a
   * partition accuses healthy ones, and followers that all believed it would elect a new leader.
   */
  peerAccused(node: NodeId): void {
    if (!this.#peerWatch.isResponsive(node)) this.peerSuspected(node);
  }

  /** The link to `node` broke or gossip suspects it: wake every group that counts on it. */
  peerSuspected(node: NodeId): void {
    for (const group of this.#groups.values()) {
      const { raft } = group;
      if (raft.role === "leader") raft.reportUnreachable(node);
      else if (raft.leader === node) raft.forgetLeader();
      else continue;
      raft.wake();
      this.markDirty(group.id);
    }
  }

  /**
   * Nothing came from `node` for longer than an election timeout. Its followers forget it; who leads with its help counts it
   * out unless it answers at once. A group that was awake all the while knows by its own count.
   */
  #peerSilent(node: NodeId): void {
    for (const group of this.#groups.values()) {
      const { raft } = group;
      if (raft.role === "leader") raft.reportSilent(node);
      else if (raft.leader === node) raft.forgetLeader();
      else continue;
      this.markDirty(group.id);
    }
    this.#events.onSilent(node);
  }

  #tick(): void {
    this.#events.onTick?.(this.#options.tickMs);
    this.#writeWatch.tick();
    this.#updateLeases();
    this.splits.tick();
    const busyPeers = this.keepAlive.tick();
    const nowMs = this.#clock.nowMs();
    const elapsedMs = Math.max(this.#options.tickMs, nowMs - this.#tickedAtMs);
    this.#tickedAtMs = nowMs;
    let logBytes = 0;
    for (const group of this.#groups.values()) {
      logBytes += group.raft.logBytes;
      if (this.#store.durable) group.lookAtCheckpoint();
      if (this.#standing !== "leads") group.handOver();
      group.acks.tick();
      group.lagging.tick(elapsedMs);
      for (const source of group.creditSources)
        source.tick?.(elapsedMs, group.raft.bytesThrough(group.raft.lastIndex));
      if (group.raft.quiesced) continue;
      for (const peer of busyPeers) group.raft.reportBusy(peer);
      this.#guarded(group, () => group.raft.tick());
      if (group.raft.hasReady() || group.holdsCommands) this.markDirty(group.id);
    }
    if (logBytes > this.#options.crowdedLogBytes)
      for (const group of this.#groups.values()) group.cutCrowdedLog();
    this.#peerWatch.tick(busyPeers);
  }

  #updateLeases(): void {
    const wasEnabled = this.leases.isEnabled;
    this.leases.update(this.#standing === "leads");
    if (!wasEnabled || this.leases.isEnabled) return;
    for (const { id, raft } of this.#groups.values()) {
      raft.reviewLease();
      // A sleeping leader would leave the mark in its log, for which its successor would wait.
      if (raft.role === "leader" && raft.configuration.leases === true) raft.wake();
      this.markDirty(id);
    }
  }

  #checkpointTaken(taken: TakenCheckpoint): void {
    this.counters.checkpoints++;
    this.counters.checkpointBytes += taken.bytes;
    this.#events.onCheckpoint(taken);
  }

  #checkpointFailed(id: GroupId, error: Error): void {
    this.counters.checkpointsFailed++;
    this.#events.onCheckpointFailed(id, error);
  }

  #guarded(group: RaftGroup<unknown>, action: () => void): void {
    try {
      action();
    } catch (error) {
      this.#fail(group, error);
    }
  }

  #fail(group: RaftGroup<unknown>, error: unknown): void {
    const mayLoseCommits = this.#store.syncsLate === true || wasForced(group.raft.term);
    if (error instanceof OverruledError && mayLoseCommits) {
      // Its leader fills it again, like any replica that was destroyed.
      this.remove(group.id);
      this.#events.onOverruled(group.id, error);
      return;
    }
    this.#failed.add(group.id);
    try {
      this.#drop(group);
    } finally {
      // Dropping calls the waiters. If one of them throws, the cause must still be reported.
      this.#probe?.failed(group, error);
      this.#events.onGroupFailed(group.id, error);
    }
  }

  #drop(group: RaftGroup<unknown>): void {
    this.#groups.delete(group.id);
    this.#turns.forget(group.id);
    this.#peerWatch.forget(group.id);
    group.close();
  }
}
