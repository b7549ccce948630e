/**
 * Supervises one replica from its halt until it applies entries again. It rebuilds the state for a second attempt, hands leadership to a
 * healthy replica, and replaces the state by a copy from a replica that has passed the entry. If there is none, requests fail at once.
 *
 * A replica that differs from the majority cannot trust its checkpoint either. If its group can spare it, it is destroyed, so that no
 * restart brings it back, and the leader fills it at a pace that keeps memory bounded.
 */

import type { Halt } from "../../../consensus/host/quarantine/entry-guard.ts";
import { rebuild, sourceOf } from "../../../consensus/host/quarantine/rebuild.ts";
import type { RaftGroup } from "../../../consensus/host/raft-group.ts";
import type { LogStore } from "../../../consensus/log-store/log-store.ts";
import type { Member } from "../../../fleet/member/member.ts";
import { type NodeId, type ShardId, shardOfGroup } from "../../../foundation/base/ids.ts";
import type { Background } from "../../../foundation/scheduler/background.ts";
import { membersOf, type ReplicaHealth } from "./replica-health.ts";
import { salvage } from "./salvage.ts";

const RECONCILE_EVERY_MS = 100;
/** The interval between two surveys of the other replicas, once the shard is stuck. */
const STUCK_SURVEY_MS = 1_000;
/** Requests fail after this wait for replicas that have not reached the entry. */
const LAGGING_WAIT_MS = 2_000;
/** A checkpoint file may be replaced while it is read, so a rebuild is tried again. */
const REBUILDS_MAX = 3;
const COPY_AGAIN_MS = 2_000;
/** A differing replica that its group cannot spare within this time keeps its log, and asks for a copy. */
const SPARE_WAIT_MS = 3_000;

type Peers = readonly (readonly [NodeId, ReplicaHealth])[];

export interface HaltedReplicaDeps {
  readonly node: Member;
  readonly store: LogStore;
  readonly background: Background;
  /** Returns the reports of those of `nodes` that answer and hold the shard. */
  readonly survey: (shard: ShardId, nodes: readonly NodeId[]) => Promise<ReadonlyMap<NodeId, ReplicaHealth>>;
  readonly askForCopy: (shard: ShardId, from: NodeId) => void;
  /** Asks `leader` to append an entry without effect. That wakes an idle group, and gives a copy a newer index than any checkpoint. */
  readonly askForEntry: (shard: ShardId, leader: NodeId) => void;
  /** Called when the replica applies entries again, or is gone. */
  readonly onOver: (replica: HaltedReplica) => void;
}

export class HaltedReplica {
  readonly group: RaftGroup<unknown>;
  readonly #deps: HaltedReplicaDeps;
  readonly #shard: ShardId;
  readonly #sinceMs: number;
  /** The halt that {@link #rebuilds} counts for. */
  #halt: Halt | null = null;
  #rebuilds = 0;
  #isRepairing = false;
  #isSurveying = false;
  #surveyAtMs = 0;
  #copyAtMs = 0;
  /** The index that the last `shard-quarantined` event named, or 0 if there was no event. */
  #reported = 0;
  /** The end of this replica's log at the previous survey. */
  #surveyedIndex = Number.POSITIVE_INFINITY;
  /** The replica was destroyed, and its successor is not filled yet. */
  #awaitsRefill = false;

  constructor(group: RaftGroup<unknown>, deps: HaltedReplicaDeps) {
    this.group = group;
    this.#deps = deps;
    this.#shard = shardOfGroup(group.id);
    this.#sinceMs = deps.node.clock.nowMs();
    deps.node.clock.defer(() => this.#reconcile());
  }

  /** Whether the replica cannot get past the entry by itself. */
  get isQuarantined(): boolean {
    const { guard } = this.group;
    if (guard.halt === null) return false;
    if (!guard.isDamaged) return guard.hasGivenUp;
    return guard.halt === this.#halt && (guard.hasGivenUp || this.#rebuilds >= REBUILDS_MAX);
  }

  /** Whether the replica's state is being rebuilt or salvaged, or is about to be. */
  get isRepairing(): boolean {
    const { guard } = this.group;
    return (
      this.#isRepairing || (guard.isDamaged && (guard.halt !== this.#halt || this.#rebuilds < REBUILDS_MAX))
    );
  }

  #reconcile(): void {
    const { node, onOver } = this.#deps;
    const { halt, isDamaged } = this.group.guard;
    const shard = this.#shard;
    if (node.lifecycle.isClosed) return;
    if (this.#awaitsRefill) {
      void this.#watchRefill().then(() => node.clock.setTimer(RECONCILE_EVERY_MS, () => this.#reconcile()));
      return;
    }
    if (halt === null || this.group.closed) {
      if (this.#reported !== 0) node.events.emit({ type: "shard-resumed", shard, index: this.#reported });
      onOver(this);
      return;
    }
    node.clock.setTimer(RECONCILE_EVERY_MS, () => this.#reconcile());
    if (halt !== this.#halt) {
      this.#halt = halt;
      this.#rebuilds = halt.kind === "salvaged" || halt.kind === "differs" ? REBUILDS_MAX : 0;
      this.#surveyAtMs = 0;
    }
    if (isDamaged && !this.#isRepairing) void this.#repair(halt);
    this.#report(halt);
    if (!this.#isSurveying && node.clock.nowMs() >= this.#surveyAtMs) void this.#survey(halt);
  }

  #report({ entry: { index }, reason }: Halt): void {
    if (!this.isQuarantined || this.#reported === index) return;
    this.#reported = index;
    this.#deps.node.events.emit({ type: "shard-quarantined", shard: this.#shard, index, reason });
  }

  async #repair(halt: Halt): Promise<void> {
    const { node, store, background } = this.#deps;
    const { group } = this;
    const order = group.guard.salvageOrder;
    if (order === null && this.#rebuilds >= REBUILDS_MAX) return;
    this.#isRepairing = true;
    try {
      if (order !== null) return await salvage(group, order, background);
      const source = await sourceOf(group, store);
      if (group.guard.halt !== halt) return;
      if (source === null) this.#rebuilds = REBUILDS_MAX;
      else await rebuild(group, source, background);
    } catch (error) {
      this.#rebuilds++;
      node.log(
        "warn",
        `shard ${this.#shard}: cannot restore the state before entry ${halt.entry.index}: ${String(error)}`,
      );
    } finally {
      this.#isRepairing = false;
    }
  }

  async #survey(halt: Halt): Promise<void> {
    const { node, survey } = this.#deps;
    const { group } = this;
    this.#isSurveying = true;
    const others = membersOf(group).filter((member) => member !== node.nodeId);
    const peers = [...(await survey(this.#shard, others))];
    this.#isSurveying = false;
    if (group.closed || group.guard.halt !== halt) return;
    this.#report(halt);
    const nowMs = node.clock.nowMs();
    const trusted = peers.filter(([peer]) => halt.distrusted?.includes(peer) !== true);
    const passed = trusted.filter(([, { applied }]) => applied >= halt.entry.index);
    // A differing replica has halted before an entry that need not exist yet.
    const healthy = (halt.kind === "differs" ? trusted : passed).filter(([, peer]) => peer.halt === null);
    const isAwaited = ([, peer]: (typeof peers)[number]): boolean => peer.halt?.isQuarantined !== true;
    const mayPass = nowMs - this.#sinceMs < LAGGING_WAIT_MS && peers.some(isAwaited);
    const isSkipping = group.guard.recordsAhead().length > halt.skips && this.isRepairing;
    group.guard.isStuck = this.isQuarantined && healthy.length === 0 && !mayPass && !isSkipping;
    this.#surveyAtMs = group.guard.isStuck ? nowMs + STUCK_SURVEY_MS : nowMs;
    const successor = healthy.find(([peer]) => group.raft.configuration.voters.includes(peer))?.[0];
    if (successor !== undefined && group.isLeader && !group.raft.transferring) {
      group.raft.transferLeader(successor);
      node.groups.markDirty(group.id);
    }
    if (halt.kind === "differs") {
      const leader = group.raft.leader;
      if (leader !== null && !group.isLeader && group.raft.lastIndex < halt.entry.index)
        this.#deps.askForEntry(this.#shard, leader);
      if (this.#discardIfSpare(healthy) || nowMs - this.#sinceMs < SPARE_WAIT_MS) return;
    }
    if (this.isQuarantined && !group.hasCopy && nowMs >= this.#copyAtMs) this.#replace(passed);
  }

  /** Destroys the replica if a majority of `healthy` voters, the leader among them, keeps up with its log. Returns whether it did. */
  #discardIfSpare(healthy: Peers): boolean {
    const { groups } = this.#deps.node;
    const { id, raft } = this.group;
    const current = healthy.flatMap(([peer, { applied }]) => (applied >= this.#surveyedIndex ? peer : []));
    this.#surveyedIndex = raft.lastIndex;
    const { voters, votersOutgoing } = raft.configuration;
    const hasMajority = [voters, votersOutgoing].every(
      (set) => set.length === 0 || 2 * set.filter((voter) => current.includes(voter)).length > set.length,
    );
    if (!hasMajority || raft.leader === null || !current.includes(raft.leader) || groups.splits.keepsLog(id))
      return false;
    this.#awaitsRefill = true;
    groups.discardState(id, "it differs from the majority");
    return true;
  }

  /** Wakes the leader until it has noticed the destroyed replica. The wait ends when that is filled, or no longer belongs here. */
  async #watchRefill(): Promise<void> {
    const { node, survey, askForEntry } = this.#deps;
    const successor = node.groups.get(this.group.id);
    if (successor !== undefined) {
      this.#awaitsRefill = successor.raft.applied === 0;
      return;
    }
    const leader = node.leaderOf(this.group.id);
    const peers = await survey(this.#shard, [...new Set([...membersOf(this.group), leader ?? node.nodeId])]);
    if (this.#shard >= (node.control.map?.shardCount ?? 0)) this.#awaitsRefill = false;
    for (const [peer, { leads, members }] of peers) {
      if (leads && members.includes(node.nodeId)) askForEntry(this.#shard, peer);
      else if (leads) this.#awaitsRefill = false;
    }
  }

  #replace(passed: Peers): void {
    const source = passed.find(([, { canCopy }]) => canCopy)?.[0];
    if (source === undefined) return;
    this.#copyAtMs = this.#deps.node.clock.nowMs() + COPY_AGAIN_MS;
    this.#deps.askForCopy(this.#shard, source);
  }
}
