/**
 * Proves how current the replicas of this node are, so that local reads have a bound. A round asks the fewest peers that make a majority
 * of each shard for their terms, and the leaders for their heads. A replica that reaches the head has every write that was acknowledged
 * before the round began. Idle groups stay quiescent, and a node without local reads sends nothing.
 *
 * Invariant: `ShardMachine.confirmedAtMs` is the time at which a question left, never that of a response, which may have been delayed.
 * @see docs/decisions/0082-staleness-bound.md
 */
import type { MultiRaft } from "../../consensus/host/multi-raft.ts";
import type { RaftGroup } from "../../consensus/host/raft-group.ts";
import { hasQuorum } from "../../fleet/cluster/quorum.ts";
import { type NodeId, type ShardId, shardOfGroup } from "../../foundation/base/ids.ts";
import { STALE_MS_MAX } from "../../foundation/base/staleness.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import { IDLE, SOON, type Tasks } from "../../foundation/scheduler/tasks.ts";
import { ShardMachine } from "../replica/shard-machine.ts";
import { leadsAlone, type ShardService } from "../replica/shard-service.ts";
import type { HeadRounds } from "./head-rounds.ts";

/** The interval of rounds during local reads. The rest of the bound outlasts an election. */
const READING_ROUND_MS = 1_000;
/** The interval of rounds once no local read has come for {@link STALE_MS_MAX}. */
const RESTING_ROUND_MS = 4_000;
/** Rounds end this long after the last local read. */
const RESTING_MS_MAX = 60_000;

export interface ReplicaConfirmationsDeps {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly tasks: Pick<Tasks, "add" | "wake">;
  readonly groups: Pick<MultiRaft, "groups">;
  readonly shards: ShardService;
  readonly heads: Pick<HeadRounds, "reportOf">;
}

/** What one round has learnt about one replica. */
interface Evidence {
  readonly group: RaftGroup<unknown>;
  readonly machine: ShardMachine;
  readonly askedAtMs: number;
  readonly term: number;
  /** The nodes that were still in {@link term} after the round began. */
  readonly witnesses: NodeId[];
  /** The sequence of the leader's last entry, or null until the leader has responded. */
  head: number | null;
}

export class ReplicaConfirmations {
  readonly #deps: ReplicaConfirmationsDeps;
  /** The evidence for replicas that have yet to apply the head. */
  readonly #behind = new Set<Evidence>();
  #roundAtMs = Number.NEGATIVE_INFINITY;
  #openCalls = 0;
  /** The nodes that have responded since the last round began. */
  readonly #responsive = new Set<NodeId>();
  /** The number of consecutive rounds that have left a replica unconfirmed. */
  #misses = 0;
  #runsWithoutReads = false;
  #isRunDeferred = false;

  constructor(deps: ReplicaConfirmationsDeps) {
    this.#deps = deps;
    deps.tasks.add(() => this.#run());
    deps.shards.onUnconfirmed = () => this.#runSoon();
  }

  /** Keeps the replicas confirmed even while nobody reads. A program in this process needs that, because its `peek` cannot wait. */
  runWithoutReads(): void {
    this.#runsWithoutReads = true;
    this.#deps.tasks.wake();
  }

  #runSoon(): void {
    const { clock, tasks } = this.#deps;
    if (this.#isRunDeferred || clock.nowMs() - this.#roundAtMs < READING_ROUND_MS) return;
    this.#isRunDeferred = true;
    tasks.wake();
    clock.defer(() => {
      this.#isRunDeferred = false;
      this.#run();
    });
  }

  /** Begins a round if one is due, and returns the delay until the next run. */
  #run(): number {
    const { clock, shards } = this.#deps;
    const nowMs = clock.nowMs();
    for (const evidence of this.#behind)
      if (nowMs - evidence.askedAtMs >= STALE_MS_MAX || this.#weigh(evidence)) this.#behind.delete(evidence);
    const restedMs = nowMs - shards.localReadAtMs;
    if (restedMs >= RESTING_MS_MAX && !this.#runsWithoutReads) return IDLE;
    const hasMissed = this.#hasMissed(nowMs);
    const regularMs = restedMs < STALE_MS_MAX ? READING_ROUND_MS : RESTING_ROUND_MS;
    const retryMs = Math.min(READING_ROUND_MS, SOON * 2 ** this.#misses);
    const dueInMs = this.#roundAtMs + (hasMissed ? retryMs : regularMs) - nowMs;
    if (dueInMs > 0) return this.#behind.size > 0 ? SOON : dueInMs;
    this.#misses = hasMissed ? this.#misses + 1 : 0;
    this.#beginRound(nowMs);
    return this.#behind.size > 0 ? SOON : regularMs;
  }

  /** Whether the last round is over, and has left out a replica that another round could confirm. */
  #hasMissed(nowMs: number): boolean {
    if (this.#openCalls > 0 && nowMs - this.#roundAtMs < READING_ROUND_MS / 2) return false;
    for (const { machine, raft } of this.#deps.groups.groups())
      if (machine instanceof ShardMachine && machine.confirmedAtMs < this.#roundAtMs && raft.leader !== null)
        return true;
    return false;
  }

  #beginRound(askedAtMs: number): void {
    const { self, groups } = this.#deps;
    const round = new Map<ShardId, Evidence>();
    const asked = new Set<NodeId>();
    this.#roundAtMs = askedAtMs;
    for (const group of groups.groups()) {
      const { machine, raft } = group;
      if (!(machine instanceof ShardMachine) || raft.leader === null) continue;
      if (leadsAlone(group)) {
        // The replica stays current while it gains further voters.
        machine.confirmedAtMs = askedAtMs;
        continue;
      }
      const evidence = { group, machine, askedAtMs, term: raft.term, witnesses: [self], head: null };
      round.set(shardOfGroup(group.id), evidence);
      asked.add(raft.leader);
    }
    const isAsked = (node: NodeId): boolean => node === self || asked.has(node);
    for (const { group } of round.values()) {
      const { configuration } = group.raft;
      const isEnough = (): boolean => this.#misses === 0 && hasQuorum(configuration, isAsked);
      if (isEnough()) continue;
      // Every voter is asked after a miss, and those that have responded are preferred afterwards.
      const voters = [...configuration.voters, ...configuration.votersOutgoing];
      for (const voter of [...voters.filter((each) => this.#responsive.has(each)), ...voters])
        if (voter !== self && !isEnough()) asked.add(voter);
    }
    this.#responsive.clear();
    for (const node of asked) void this.#ask(node, round);
  }

  async #ask(node: NodeId, round: Map<ShardId, Evidence>): Promise<void> {
    const { heads, tasks } = this.#deps;
    this.#openCalls++;
    const reports = await heads.reportOf(node);
    this.#openCalls--;
    if (reports.length > 0) this.#responsive.add(node);
    for (const [shard, term, head] of reports) {
      const evidence = round.get(shard);
      if (evidence?.term !== term) continue;
      evidence.witnesses.push(node);
      evidence.head ??= head?.sequence ?? null;
      if (!this.#weigh(evidence)) this.#behind.add(evidence);
      if (evidence.machine.confirmedAtMs >= evidence.askedAtMs) round.delete(shard);
    }
    if (round.size > 0 && (this.#openCalls === 0 || this.#behind.size > 0)) tasks.wake();
  }

  /**
   * Confirms the replica if `evidence` suffices. Returns false if the replica must apply more entries first. Only then does it have the
   * leader's configuration, in which the witnesses must be a majority.
   */
  #weigh({ group: { raft }, machine, askedAtMs, term, witnesses, head }: Evidence): boolean {
    if (head === null || raft.term !== term) return true;
    if (machine.cache.sequence < head) return false;
    if (
      raft.configuration.voters.length > 0 &&
      hasQuorum(raft.configuration, (node) => witnesses.includes(node))
    )
      machine.confirmedAtMs = Math.max(machine.confirmedAtMs, askedAtMs);
    return true;
  }
}
