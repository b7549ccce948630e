/**
 * Supervises one replica from its halt until it applies entries again. It rebuilds the state for a second attempt, hands leadership to a
 * healthy replica, and replaces the state by a copy from a replica that has passed the entry. If there is none, requests fail at once.
 */

import type { Halt } from "../../../consensus/host/quarantine/entry-guard.ts";
import { rebuild, sourceOf } from "../../../consensus/host/quarantine/rebuild.ts";
import type { RaftGroup } from "../../../consensus/host/raft-group.ts";
import type { LogStore } from "../../../consensus/log-store/log-store.ts";
import type { Member } from "../../../fleet/member/member.ts";
import { SINCE } from "../../../foundation/base/cluster-version.ts";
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

export interface HaltedReplicaDeps {
  readonly node: Member;
  readonly store: LogStore;
  readonly background: Background;
  /** Returns the reports of those of `nodes` that answer and hold the shard. */
  readonly survey: (shard: ShardId, nodes: readonly NodeId[]) => Promise<ReadonlyMap<NodeId, ReplicaHealth>>;
  readonly askForCopy: (shard: ShardId, from: NodeId) => void;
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
    if (halt === null || this.group.closed) {
      if (this.#reported !== 0) node.events.emit({ type: "shard-resumed", shard, index: this.#reported });
      onOver(this);
      return;
    }
    node.clock.setTimer(RECONCILE_EVERY_MS, () => this.#reconcile());
    if (halt !== this.#halt) {
      this.#halt = halt;
      this.#rebuilds = halt.kind === "salvaged" ? REBUILDS_MAX : 0;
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
    const passed = peers.filter(([, { applied }]) => applied >= halt.entry.index);
    const healthy = passed.filter(([, peer]) => peer.halt === null);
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
    if (this.isQuarantined && !group.hasCopy && nowMs >= this.#copyAtMs) this.#replace(passed, peers);
  }

  #replace(
    passed: readonly (readonly [NodeId, ReplicaHealth])[],
    peers: readonly (readonly [NodeId, ReplicaHealth])[],
  ): void {
    const { node, askForCopy } = this.#deps;
    const sources = passed.filter(([, { canCopy }]) => canCopy);
    const source = sources[0]?.[0];
    if (source !== undefined) {
      this.#copyAtMs = node.clock.nowMs() + COPY_AGAIN_MS;
      askForCopy(this.#shard, source);
      return;
    }
    // An older release sends no copies, but as leader it fills an empty replica. One replica at a time gives up its log for that.
    const leader = passed.find(([, { leads }]) => leads)?.[0];
    const speaks = leader === undefined ? undefined : node.gossip.member(leader)?.meta.protocolMax;
    if (speaks === undefined || speaks >= SINCE.skippedEntries) return;
    if (peers.some(([peer, { applied, halt }]) => applied === 0 || (halt !== null && peer < node.nodeId)))
      return;
    node.log("warn", `shard ${this.#shard}: discarding this replica; it will be restored from the leader`);
    node.groups.remove(this.group.id);
  }
}
