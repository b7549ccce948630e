/**
 * What a shard's replica on this node does for requests, wherever they came from: proposes commands, answers reads,
 * and sees to it that an expired key is gone by a committed entry before anybody is told that it is absent.
 */

import type { DelayCause } from "../../consensus/host/catch-up/credit-source.ts";
import type { MultiRaft } from "../../consensus/host/multi-raft.ts";
import type { RaftGroup } from "../../consensus/host/raft-group.ts";
import type { OutcomeSink, ProposalFailure, ReadSink } from "../../consensus/host/state-machine.ts";
import { eraOf, wasForced } from "../../consensus/raft/forced.ts";
import type { ShardId } from "../../foundation/base/ids.ts";
import { groupOfShard, logIndex } from "../../foundation/base/ids.ts";
import { STALE_MS_MAX } from "../../foundation/base/staleness.ts";
import { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import { ByteWriter } from "../../foundation/encoding/byte-writer.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import { NO_TURN_NOTES, type TurnNotes } from "../../foundation/scheduler/turn-watch.ts";
import { halvingsIn } from "../../foundation/sharding/layout-version.ts";
import type { AttemptSink, BatchSink, EncodedCommands } from "../../requests/contracts/attempt.ts";
import { type CacheMachine, ExpiredFirst } from "../../storage/shard/cache-machine.ts";
import type { KeyCopy } from "../../storage/shard/cross-shard/key-copy.ts";
import type { SweepLeasesOp } from "../../storage/shard/locks/lease-ops.ts";
import type { SweepLocksOp } from "../../storage/shard/locks/lock-ops.ts";
import type { LogOp, SessionOp } from "../../storage/shard/log-op.ts";
import type { DiscardCopyOp, MergeOp } from "../../storage/shard/merge/merge-ops.ts";
import type { EvictOp } from "../../storage/shard/ops/evict.ts";
import { isLongPoll, type LongPoll } from "../../storage/shard/queries/long-polls.ts";
import type { Query } from "../../storage/shard/query.ts";
import type { Reply } from "../../storage/shard/reply.ts";
import { markedShortOfMemory } from "../../storage/shard/scripts/short-of-memory.ts";
import { type Confirmation, isLocal, type StringsRead } from "../../storage/shard/shard-api.ts";
import type { SplitOp } from "../../storage/shard/split/split-ops.ts";
import { isRefusedWhenRetired } from "../../storage/shard/split/split-routing.ts";
import { decodeSessionOp, encodeSessionOp, mayTakeLong } from "../../storage/shard-codec/log-op-codec.ts";
import type { ExpiryItem } from "../../storage/store/keyspace.ts";
import { Admission } from "./admission.ts";
import { BatchRead, entrySharesOf, isKeyRead, proposeSingly } from "./batched-requests.ts";
import { COUNTED_BYTES_MIN, type GrowthGate } from "./capacity/growth-gate.ts";
import { stringsQuery } from "./confirmed-reads.ts";
import { IncrementalQueries } from "./incremental-queries.ts";
import { LeasedReplica } from "./leases/leased-replica.ts";
import type { MissedOwner } from "./long-polls.ts";
import { isMisplacedQuery, refusedAsMisplaced } from "./misplaced-query.ts";
import { awaitsRepair, isClosed, refusesCommand, refusesQuery } from "./repair-gate.ts";
import { DECODED_BYTES_PER_MS, ShardMachine } from "./shard-machine.ts";
import { Write } from "./write.ts";
import { needsBackup, type WriteHold } from "./write-hold.ts";

/** What requests need of the replicas on their way. A client has none. */
export type Replicas = Pick<
  ShardService,
  | "answers"
  | "appliedIndex"
  | "canReadLocally"
  | "group"
  | "isCurrent"
  | "localReadIndex"
  | "leased"
  | "onLocalRead"
  | "machine"
  | "markOverdue"
  | "newestLayout"
  | "propose"
  | "proposeBatch"
  | "read"
  | "readBatch"
  | "readNow"
  | "reportsLocalReads"
  | "sample"
  | "usesLeases"
>;

export interface RequestListener {
  /** Of one log entry. */
  noteCommands(commands: readonly SessionOp[]): void;
  noteQuery(query: Query): void;
}

export class ShardService {
  readonly #groups: MultiRaft;
  readonly #clock: Clock;
  readonly #turns: TurnNotes;
  readonly #writer = new ByteWriter(4_096);
  readonly longReads: IncrementalQueries;
  readonly #leased = new WeakMap<RaftGroup<Reply>, LeasedReplica>();
  readonly #admissions = new WeakMap<RaftGroup<Reply>, Admission>();
  /** Who says whether a shard may grow. */
  gate: GrowthGate | null = null;
  /** Why the shards that are led here take no writes, or null if they do. */
  writeHold: WriteHold | null = null;
  /** The highest layout version that a replica here has, or is about to; after a merge also that of the cluster map. 0 before any change. */
  newestLayout = 0;
  /** Hears of the requests that the replicas here serve, while their distribution is being measured. */
  sample: RequestListener | null = null;
  /** Whether expired keys are removed before somebody asks for them. */
  expiresByItself = true;
  /** The machine time by this node's wall clock, for a replica whose own clock has missed a restart; otherwise null. */
  suspectedMs: (cache: CacheMachine) => number | null = () => null;
  /** Hears of every query that a replica here answered by itself. */
  onLocalRead: ((shard: ShardId, query: Query) => void) | null = null;
  /** Whether {@link onLocalRead} has a use for them now. */
  reportsLocalReads: () => boolean = () => true;
  /** When a local read last depended on the age of a replica, on the monotonic clock. */
  localReadAtMs = Number.NEGATIVE_INFINITY;
  /** Is called when a replica is too old for a local read. */
  onUnconfirmed: () => void = () => {};

  constructor(groups: MultiRaft, clock: Clock, turns: TurnNotes = NO_TURN_NOTES) {
    this.#clock = clock;
    this.#groups = groups;
    this.#turns = turns;
    this.longReads = new IncrementalQueries(clock, turns);
  }

  /** Gives up what it still works on. */
  close(): void {
    this.longReads.close();
  }

  group(shard: ShardId): RaftGroup<Reply> | undefined {
    return this.#groups.get(groupOfShard(shard)) as RaftGroup<Reply> | undefined;
  }

  machine(shard: ShardId): ShardMachine | undefined {
    const group = this.group(shard);
    return group?.machine instanceof ShardMachine && !group.isHalted ? group.machine : undefined;
  }

  get usesLeases(): boolean {
    return this.#groups.leases.isEnabled;
  }

  /** The replica of `shard` for leased reads; undefined if there is none, or leases are off. */
  leased(shard: ShardId): LeasedReplica | undefined {
    const group = this.usesLeases ? this.group(shard) : undefined;
    if (group === undefined) return undefined;
    let replica = this.#leased.get(group);
    if (replica === undefined) {
      replica = new LeasedReplica(group);
      this.#leased.set(group, replica);
    }
    return replica;
  }

  /** Proposes an encoded session command; the sink learns the outcome of this attempt only. */
  propose(shard: ShardId, command: Uint8Array, sink: AttemptSink): void {
    const group = this.group(shard);
    if (group === undefined || group.isHalted || refusesCommand(group.machine, command)) {
      sink.dropped(refusalBy(group));
      return;
    }
    if (command.length > DECODED_BYTES_PER_MS) this.#turns.progress(command.length / DECODED_BYTES_PER_MS);
    const { machine } = group;
    if (!group.isLeader || !(machine instanceof ShardMachine)) {
      group.submit(command, sink);
      return;
    }
    const write = new Write(shard, machine.cache, command, group.heldBytes);
    if (this.writeHold !== null && needsBackup(write.op)) {
      sink.dropped(this.writeHold === "unknown" ? "not-leader" : "unprotected");
      return;
    }
    const admitted = this.#admissionOf(group).admit(write, this.gate, sink);
    if (admitted === "capacity") this.#proposeWithoutRoom(shard, command, sink);
    else if (typeof admitted === "string") sink.dropped(admitted);
    else {
      const op = mayTakeLong(command) ? write.op : null;
      if (op?.type === "acquire-lock" || this.#awaitsEra(group)) this.#beginTokenEra(group);
      group.submit(command, admitted, op === null ? 0 : machine.cache.entryShareOf(op));
    }
  }

  #admissionOf(group: RaftGroup<Reply>): Admission {
    let admission = this.#admissions.get(group);
    if (admission === undefined) {
      admission = new Admission(this.#clock, group, (cause) => {
        if (cause === "copy" || cause === "merge") this.#groups.counters.writesPaced++;
        else if (cause !== "consumer" && this.gate !== null) this.gate.counters.delays++;
      });
      this.#admissions.set(group, admission);
    }
    return admission;
  }

  /** @see Admission.cause */
  delayCause(shard: ShardId): DelayCause | null {
    const group = this.group(shard);
    return (group && this.#admissions.get(group)?.cause) ?? null;
  }

  /** @see Admission.markOverdue */
  markOverdue(shard: ShardId, session: number, sequence: number): void {
    const group = this.group(shard);
    if (group !== undefined) this.#admissions.get(group)?.markOverdue(session, sequence);
  }

  /** Refuses a command that does not fit, unless it has scripts, which may turn out to remove data. */
  #proposeWithoutRoom(shard: ShardId, command: Uint8Array, sink: AttemptSink): void {
    const sent = decodeSessionOp(new ByteReader(command));
    const marked = markedShortOfMemory(sent.command);
    if (marked === null) {
      sink.dropped("capacity");
      return;
    }
    const writer = new ByteWriter(command.length);
    encodeSessionOp(writer, { ...sent, command: marked });
    this.propose(shard, writer.view(), sink);
  }

  /** As {@link propose} for each of `commands`. */
  proposeBatch(shard: ShardId, commands: EncodedCommands, sink: BatchSink): void {
    const group = this.group(shard);
    const { bytes, ends } = commands;
    const machine = group?.machine;
    // A large command ends its batch, and the gate counts it by itself.
    const lastBytes = bytes.length - (ends.length > 1 ? (ends[ends.length - 2] as number) : 0);
    if (
      group?.takesMany(bytes.length) === true &&
      lastBytes < COUNTED_BYTES_MIN &&
      this.writeHold === null &&
      machine instanceof ShardMachine &&
      !this.#awaitsEra(group) &&
      !isClosed(machine)
    ) {
      const shares = entrySharesOf(machine.cache, bytes, ends, hasTokenEra(group));
      const batch = new Write(shard, machine.cache, bytes, group.heldBytes + bytes.length);
      const admitted = shares && this.#admissionOf(group).admitBatch(batch, ends.length, this.gate, sink);
      if (shares !== null && admitted !== null) {
        group.submitMany(bytes, ends, shares, admitted);
        return;
      }
    }
    proposeSingly(this, shard, commands, sink);
  }

  /**
   * Answers `query` from a state that `by` confirms. A linearizable read needs the leader, whose leadership a quorum or a lease confirms
   * first. A local read needs the entry at `floor`, and waits for it if this replica has it in its log.
   */
  read(shard: ShardId, query: Query, sink: AttemptSink, by: Confirmation = "linearizable", floor = 0): void {
    const group = this.group(shard);
    if (group === undefined || group.isHalted || (!isLocal(by) && refusesQuery(group.machine, query)))
      sink.dropped(refusalBy(group));
    else if (isLocal(by)) {
      const granted = (): void => this.#answerLocally(shard, query, sink, by, floor);
      if (group.raft.lastIndex < floor) sink.dropped("not-leader");
      else if (this.appliedIndex(shard) < floor)
        group.readAfter(logIndex(floor), { granted, dropped: (why) => sink.dropped(why) });
      else this.#afterCommitted(group, granted);
    } else if (isLongPoll(query)) hold(group, query, sink);
    else {
      const reply = by === "lease" ? this.readNow(shard, query, by) : undefined;
      if (reply === undefined) group.read(new LeaderRead(this, shard, query, sink));
      else sink.answered(reply, this.appliedIndex(shard));
    }
  }

  /** As {@link read} for each of `queries`. */
  readBatch(
    shard: ShardId,
    queries: readonly Query[],
    sink: BatchSink,
    by: Confirmation = "linearizable",
  ): void {
    const group = this.group(shard);
    if (group !== undefined && isLocal(by))
      this.#afterCommitted(group, () => {
        for (const query of queries) {
          const reply = this.readNow(shard, query, by);
          if (reply === undefined) this.#answerLocally(shard, query, sink.split(), by, 0);
          else sink.answered(reply, this.appliedIndex(shard));
        }
      });
    else if (
      group === undefined ||
      group.isHalted ||
      awaitsRepair(group.machine) ||
      !queries.every(isKeyRead)
    )
      for (const query of queries) this.read(shard, query, sink.split(), by);
    else
      new BatchRead(this, shard, queries, sink, (query, own) =>
        new LeaderRead(this, shard, query, own).granted(),
      ).start(group);
  }

  /**
   * The synchronous form of {@link read}. It returns undefined, with no effect, if the read has to wait or takes long, and null if it has
   * copied the values of a {@link StringsRead}. Only a lease can confirm a linearizable read at once.
   */
  readNow(shard: ShardId, read: Query | StringsRead, by: Confirmation, floor = 0): Reply | undefined {
    const reply = isLocal(by) ? this.#localReply(shard, read, by, floor) : this.leased(shard)?.read(read);
    if (reply === undefined) return undefined;
    const sample = isLocal(by) ? null : this.sample;
    if (read.type === "strings" && sample === null && !this.reportsLocalReads()) return reply;
    const query = read.type === "strings" ? stringsQuery(read.args) : read;
    sample?.noteQuery(query);
    this.onLocalRead?.(shard, query);
    return reply;
  }

  /** The answer to `query` is looked up now. */
  answers(query: Query): void {
    this.#turns.begins("query", query.type);
    this.sample?.noteQuery(query);
  }

  /** Whether this node's replica has ever been filled: before that its state says nothing. */
  canReadLocally(shard: ShardId): boolean {
    const group = this.group(shard);
    return group !== undefined && wasFilled(group);
  }

  /** Whether this node's replica of `shard` is known to have every write that is older than {@link STALE_MS_MAX}. */
  isCurrent(shard: ShardId): boolean {
    const group = this.group(shard);
    return group?.machine instanceof ShardMachine && this.#isCurrent(group, group.machine);
  }

  #isCurrent(group: RaftGroup<Reply>, machine: ShardMachine): boolean {
    return leadsAlone(group) || this.#isConfirmed(machine, this.#clock.nowMs());
  }

  /** `nowMs` must be read for each request, because a process that was paused or blocked serves requests before any of its timers has run. */
  #isConfirmed(machine: ShardMachine, nowMs: number): boolean {
    this.localReadAtMs = nowMs;
    if (nowMs - machine.confirmedAtMs < STALE_MS_MAX) return true;
    this.onUnconfirmed();
    return false;
  }

  /** The newest entry that this replica has applied; 0 without one. */
  appliedIndex(shard: ShardId): number {
    return this.machine(shard)?.cache.appliedIndex ?? 0;
  }

  /**
   * Returns the entry that a local read needs for a caller who was told of `floor`, or null unless this replica holds it and is current enough.
   * Word that the entry is committed then follows at once, as long as there is a leader.
   */
  localReadIndex(shard: ShardId, by: Confirmation, floor: number): number | null {
    const group = this.group(shard);
    if (group === undefined || !wasFilled(group) || group.raft.lastIndex < floor) return null;
    return by === "stale" || this.isCurrent(shard) ? neededBy(group, floor) : null;
  }

  /** Returns the state of a key for a trial of cross-shard execution. It may have any age, because nobody is shown it before it has been checked. */
  copyHere(shard: ShardId, key: string, floor: number): KeyCopy | undefined {
    const group = this.group(shard);
    const cache = group && this.#machineAt(group, floor)?.cache;
    if (group === undefined || cache?.fence?.admits(key) === false) return undefined;
    return cache?.copyOfKey(key, group.machineClock.nowMs());
  }

  /**
   * Runs a local read after this turn's Raft work if the leader has just learned of a commit. A follower may already have acknowledged
   * that write, and its client can get a read to the leader before the turn has ended.
   */
  #afterCommitted({ isDirty, isLeader, raft }: RaftGroup<Reply>, read: () => void): void {
    if (isDirty && isLeader && raft.applied < raft.commit) this.#clock.defer(read);
    else read();
  }

  /** Answers a local read, over several turns if that takes long. A leader that is not known to be current asks its quorum first. */
  #answerLocally(shard: ShardId, query: Query, sink: AttemptSink, by: Confirmation, floor: number): void {
    const group = this.group(shard);
    const machine = group && this.#machineAt(group, floor);
    if (group === undefined || machine === undefined) sink.dropped(refusalBy(group));
    else if (by !== "stale" && !this.#isCurrent(group, machine)) this.read(shard, query, sink);
    else if (!refusedAsMisplaced(machine.cache, query, sink)) {
      const { cache } = machine;
      this.#turns.begins("query", query.type);
      const long = cache.longAnswerAt(query, group.machineClock.nowMs(), this.#doubtedUntilMs(group, cache));
      const reply = long === null ? this.#queryAt(group, cache, query) : null;
      if (reply !== undefined) this.onLocalRead?.(shard, query);
      if (long !== null) this.longReads.add(long, sink);
      else if (reply === undefined) sink.dropped("not-leader");
      else sink.answered(reply, cache.appliedIndex);
    }
  }

  #localReply(shard: ShardId, read: Query | StringsRead, by: Confirmation, floor: number): Reply | undefined {
    const group = this.group(shard);
    const machine = group && this.#machineAt(group, floor);
    if (group === undefined || machine === undefined) return undefined;
    // One reading of the clock serves both the bound and the expiry.
    const nowMs = by === "stale" || leadsAlone(group) ? undefined : this.#clock.nowMs();
    if (nowMs !== undefined && !this.#isConfirmed(machine, nowMs)) return undefined;
    const { cache } = machine;
    if (read.type !== "strings")
      return cache.takesLong(read) || isMisplacedQuery(cache, read)
        ? undefined
        : this.#queryAt(group, cache, read, nowMs);
    if (cache.fence !== null && isMisplacedQuery(cache, stringsQuery(read.args))) return undefined;
    const machineMs =
      cache.nextExpiryMs() === null
        ? 0
        : Math.max(group.machineClock.nowMs(nowMs), this.#doubtedUntilMs(group, cache) ?? 0);
    return cache.readStrings(read.args, machineMs, read.to) ? null : undefined;
  }

  /** As {@link machineAt}. A replica that has not reached the last merge lacks the keys of its child, and may not know that. */
  #machineAt(group: RaftGroup<Reply>, floor: number): ShardMachine | undefined {
    const machine = machineAt(group, floor);
    const halvings = halvingsIn(this.newestLayout);
    return machine === undefined || (halvings > 0 && machine.cache.merger.state.halvings < halvings)
      ? undefined
      : machine;
  }

  /** Keys that have expired by this replica's clock are absent, committed or not. undefined: only the leader can tell. */
  #queryAt(group: RaftGroup<Reply>, cache: CacheMachine, query: Query, nowMs?: number): Reply | undefined {
    const reply =
      cache.nextExpiryMs() === null
        ? cache.query(query, null)
        : cache.queryAt(query, group.machineClock.nowMs(nowMs), this.#doubtedUntilMs(group, cache));
    return reply instanceof ExpiredFirst ? undefined : reply;
  }

  /** After a restart, keys that expire before this machine time may be gone already. null: the replica's clock is not in doubt. */
  #doubtedUntilMs(group: RaftGroup<Reply>, cache: CacheMachine): number | null {
    const suspectedMs = this.suspectedMs(cache);
    return suspectedMs === null || group.isReadyLeader ? null : suspectedMs;
  }

  removeExpired(group: RaftGroup<Reply>, items: readonly ExpiryItem[], sink: OutcomeSink<Reply>): void {
    this.#submit(group, { type: "remove-expired", items }, sink);
  }

  /** Has `query` answered in its turn, behind the transactions that claim its keys. The read is lost if the leadership is. */
  ask(group: RaftGroup<Reply>, query: Query, sink: AttemptSink): void {
    this.#submit(
      group,
      { type: "ask", query },
      {
        answered: (reply, index) => sink.answered(reply, index),
        dropped: (why) => sink.dropped(why === "unknown" ? "not-leader" : why),
      },
    );
  }

  /** Ends the calls that wait on a shard led here for a node that is missed. If that is lost, the leader will miss it again. */
  dropWaits(shard: ShardId, missed: MissedOwner): void {
    const group = this.group(shard);
    if (group !== undefined)
      this.#submit(group, { type: "drop-waits", ...missed }, { answered: () => {}, dropped: () => {} });
  }

  sweepLocks(group: RaftGroup<Reply>, command: SweepLocksOp | SweepLeasesOp, sink: OutcomeSink<Reply>): void {
    this.#beginTokenEra(group);
    this.#submit(group, command, sink);
  }

  /** This node has begun to lead `shard`. After a forced recovery, watchers should not have to wait for a write to learn of it. */
  beganLeading(shard: ShardId): void {
    const group = this.group(shard);
    if (group !== undefined && this.#awaitsEra(group)) this.#beginTokenEra(group);
  }

  /** Whether `group` was recovered by force, and its state does not say so yet. */
  #awaitsEra({ raft, machine }: RaftGroup<Reply>): boolean {
    if (!wasForced(raft.term)) return false;
    return machine instanceof ShardMachine && machine.cache.locks.tokens.era < eraOf(raft.term);
  }

  /**
   * Before the first token of a shard, and the first after a forced recovery, proposes a new era ahead of the command that may draw it.
   * If the proposal is refused or lost, so is the command behind it.
   */
  #beginTokenEra(group: RaftGroup<Reply>): void {
    if (hasTokenEra(group)) return;
    const era = eraOf(group.raft.term);
    const wallMs = Math.max(0, Math.floor(this.#clock.wallMs()));
    this.#submit(group, { type: "begin-token-era", era, wallMs }, { answered: () => {}, dropped: () => {} });
  }

  /** Proposes the removal of keys that were chosen, on a shard led here. */
  evict(shard: ShardId, command: EvictOp, sink: OutcomeSink<Reply>): void {
    const group = this.group(shard);
    if (group === undefined) sink.dropped("not-leader");
    else this.#submit(group, command, sink);
  }

  /** Proposes a step of a split or a merge, on a shard led here. */
  reshard(
    group: RaftGroup<Reply>,
    command: SplitOp | MergeOp | DiscardCopyOp,
    sink: OutcomeSink<Reply>,
  ): void {
    this.#submit(group, command, sink);
  }

  /** Proposes that all replicas record the change stream for `forMs`. Resolves when that is applied, or lost. */
  recordChanges(group: RaftGroup<Reply>, forMs: number): Promise<unknown> {
    return new Promise((resolve) =>
      this.#submit(group, { type: "record-changes", forMs }, { answered: resolve, dropped: resolve }),
    );
  }

  /** Proposes the entry at which all replicas compute their digests. */
  takeDigest(group: RaftGroup<Reply>, sink: OutcomeSink<Reply>): void {
    this.#submit(group, { type: "take-digest" }, sink);
  }

  /** Proposes what needs no session. */
  #submit(group: RaftGroup<Reply>, command: LogOp, sink: OutcomeSink<Reply>): void {
    const isRetired = group.machine instanceof ShardMachine && group.machine.cache.merger.state.isRetired;
    if (isRetired && isRefusedWhenRetired(command)) {
      sink.dropped("not-leader");
      return;
    }
    this.#writer.reset();
    encodeSessionOp(this.#writer, { session: 0, sequence: 0, lowWater: 0, command });
    group.submit(this.#writer.view(), sink);
  }
}

/** Whether this replica leads `group` as its only voter, so that nothing is committed without it. */
export function leadsAlone({ raft }: RaftGroup<unknown>): boolean {
  const { voters, votersOutgoing } = raft.configuration;
  return (
    voters.length === 1 && votersOutgoing.length === 0 && raft.role === "leader" && voters[0] === raft.self
  );
}

/** Whether `group` has begun the era of fencing tokens that belongs to its current term. */
function hasTokenEra({ raft, machine }: RaftGroup<Reply>): boolean {
  return !(machine instanceof ShardMachine) || machine.cache.locks.tokens.era >= eraOf(raft.term);
}

/** Has the leader answer when there is news. It needs no majority: news is a hint, and what follows from it goes through the log. */
function hold(group: RaftGroup<Reply>, query: LongPoll, sink: AttemptSink): void {
  const { machine } = group;
  if (group.isReadyLeader && machine instanceof ShardMachine) {
    const questions = query.type === "wait-news" ? machine.questions : machine.lockQuestions;
    questions.ask(machine.cache, query, group.machineClock.nowMs(), sink);
  } else sink.dropped("not-leader");
}

/** Why a replica that cannot serve refuses. Only a leader knows that no other replica can. */
export function refusalBy(group: RaftGroup<Reply> | undefined): "quarantined" | "busy" | "not-leader" {
  if (group?.isLeader === true && !group.isHalted && awaitsRepair(group.machine)) return "busy";
  return group?.isLeader === true && group.guard.isStuck ? "quarantined" : "not-leader";
}

/** The machine of `group`, if it was filled, and has applied the entry at `floor` and what its disk held. */
function machineAt(group: RaftGroup<Reply>, floor: number): ShardMachine | undefined {
  const { machine } = group;
  if (!wasFilled(group) || !(machine instanceof ShardMachine) || machine.repair === "closed")
    return undefined;
  const { appliedIndex } = machine.cache;
  // Nearly always everything is applied that the disk held: the second question costs nothing then.
  const isBehind =
    appliedIndex < floor || (appliedIndex < group.heldAtStart && appliedIndex < neededBy(group, floor));
  return isBehind ? undefined : machine;
}

/** Whether the machine holds what a leader, or the founding of the group, has said that this replica holds. */
function wasFilled({ raft, isRestoring, isHalted }: RaftGroup<Reply>): boolean {
  return raft.applied > 0 && raft.configuration.voters.length > 0 && !isRestoring && !isHalted;
}

/**
 * What has to be applied for a read by somebody who was told of `floor`. What the disk held when this process began may have been acknowledged
 * through the one before, unless a leader has replaced it since.
 */
function neededBy({ heldAtStart, raft }: RaftGroup<Reply>, floor: number): number {
  return Math.max(floor, Math.min(heldAtStart, raft.lastIndex));
}

/** One read at the leader, from permission to answer. */
class LeaderRead implements ReadSink, OutcomeSink<Reply> {
  readonly #service: ShardService;
  readonly #shard: ShardId;
  readonly #query: Query;
  readonly #sink: AttemptSink;

  constructor(service: ShardService, shard: ShardId, query: Query, sink: AttemptSink) {
    this.#service = service;
    this.#shard = shard;
    this.#query = query;
    this.#sink = sink;
  }

  granted(): void {
    this.#service.answers(this.#query);
    const group = this.#service.group(this.#shard);
    const machine = this.#service.machine(this.#shard);
    if (group === undefined || machine === undefined || !group.isReadyLeader) {
      this.#sink.dropped("not-leader");
      return;
    }
    if (machine.cache.hasToWait(this.#query)) {
      this.#service.ask(group, this.#query, this.#sink);
      return;
    }
    const nowMs = group.machineClock.nowMs();
    if (this.#answersSpecially(machine, nowMs)) return;
    const reply = machine.cache.query(this.#query, nowMs);
    if (reply instanceof ExpiredFirst) this.#service.removeExpired(group, reply.items, this);
    else this.#sink.answered(reply, machine.cache.appliedIndex);
  }

  /**
   * An entry is committed that was stamped after the read was asked. So machine time has passed all that had expired by then, and what
   * this replica holds now is newer than the question. Only committed entries count: a key that a clock hides could return under the next leader.
   */
  answered(): void {
    const machine = this.#service.machine(this.#shard);
    if (machine !== undefined && this.#answersSpecially(machine, null)) return;
    const reply = machine?.cache.query(this.#query, null);
    if (reply === undefined || reply instanceof ExpiredFirst)
      this.#sink.dropped(refusalBy(this.#service.group(this.#shard)));
    else this.#sink.answered(reply, this.#service.appliedIndex(this.#shard));
  }

  /** Whatever became of the removal, the read changed nothing: it can be asked again. */
  dropped(why: ProposalFailure): void {
    this.#sink.dropped(why === "unknown" ? "not-leader" : why);
  }

  /** Refuses a misplaced query, or begins to answer one that takes long; else returns false, and the sink hears nothing. */
  #answersSpecially({ cache }: ShardMachine, nowMs: number | null): boolean {
    if (refusedAsMisplaced(cache, this.#query, this.#sink)) return true;
    const answer = cache.longAnswer(this.#query, nowMs);
    if (answer !== null) this.#service.longReads.add(answer, this.#sink);
    return answer !== null;
  }
}
