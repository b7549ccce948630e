/**
 * Who leads which group, as far as a node knows: from its own replicas, from gossip, and from the answers of others.
 */

import { isVoter } from "../../consensus/raft/configuration.ts";
import type { Leadership } from "../../consensus/raft/ready.ts";
import { findMember } from "../../fleet/cluster/cluster-map.ts";
import type { Member, PresumedState } from "../../fleet/member/member.ts";
import type { GroupId, NodeId, ShardId } from "../../foundation/base/ids.ts";
import { shardsOf } from "../../foundation/sharding/shard-map.ts";
import { pushPullIntervalMs } from "../../network/swim/exchange-schedule.ts";
import type { ShardService } from "../replica/shard-service.ts";
import { type QuorumView, quorumLoss } from "./group-quorum.ts";
import { LeaderGossip } from "./leader-gossip.ts";

/** How often gossip is asked again who leads a group of which nobody is known to. */
const RECALL_MS = 1_000;
/** How long nobody is heard of before others are asked for what gossip told them, and again; longer in a large fleet. */
const ASK_AFTER_MS = 3_000;

export interface KnownLeadersDeps extends QuorumView, Pick<Member, "leaders" | "tasks"> {
  readonly shards: ShardService;
  routeChanged(group: GroupId): void;
}

export class KnownLeaders {
  /** What gossip tells. */
  readonly hints: LeaderGossip;
  readonly unheard: UnheardMembers;
  readonly #node: KnownLeadersDeps;
  /** Since when some leader is missing, or others were asked; null: none is. */
  #missingSinceMs: number | null = null;

  constructor(node: KnownLeadersDeps) {
    this.#node = node;
    this.unheard = new UnheardMembers(node);
    this.hints = new LeaderGossip(node.gossip, node.clock, node.nodeId);
    node.tasks.every(RECALL_MS, () => this.recall());
  }

  /** A replica here has another leader, or leads itself. */
  changed(group: GroupId, { leader, term, role }: Leadership): void {
    if (role === "leader") this.hints.announce(group, term);
    else this.hints.retract(group);
    if (!this.#node.leaders.learn(group, leader, term)) this.#node.routeChanged(group);
  }

  /**
   * The leader of `group` as far as this node knows. A voter believes its own replica, which notices when the leader is
   * gone, unless it has heard of a later term; everybody else believes hints, but none that names a dead node or one that has resigned.
   */
  leaderOf(group: GroupId): NodeId | null {
    const replica = this.#node.groups.get(group);
    if (replica?.isLeader === true) return this.#node.nodeId;
    const hint = this.#node.leaders.get(group);
    if (replica !== undefined && isVoter(replica.raft.configuration, this.#node.nodeId)) {
      if (replica.raft.term >= hint.term) return replica.raft.leader;
    }
    if (hint.leader === null || hint.leader === this.#node.nodeId) return null;
    if (this.hints.hasResigned(group, hint.term)) return null;
    const state = this.#node.gossip.member(hint.leader)?.state;
    // Gossip passes old hints on to a node that starts, but not the members that died before.
    if (state === undefined) return this.#node.links.isUp(hint.leader) ? hint.leader : null;
    return state === "dead" || state === "left" ? null : hint.leader;
  }

  /**
   * Whether the leader of `group` is unknown only because of what happens in every leader transfer. A voter takes part in the
   * successor's election. Another node had a request refused, while gossip still names a living leader, which a node that had sent no
   * request would believe.
   */
  mayBeTransferring(group: GroupId): boolean {
    const node = this.#node;
    const replica = node.groups.get(group);
    if (replica !== undefined && isVoter(replica.raft.configuration, node.nodeId))
      return replica.raft.awaitsTransferee;
    const hint = this.hints.recall(group);
    return (
      hint !== null &&
      hint.leader !== node.nodeId &&
      !this.hints.hasResigned(group, hint.term) &&
      node.gossip.member(hint.leader)?.state === "alive" &&
      quorumLoss(node, group) === null
    );
  }

  /**
   * A sleeping group hears no heartbeats and would not miss a leader that lost its power: wake it, and ask gossip. Or the
   * leader lives, and the link to it is half open.
   */
  silent(shard: ShardId, leader: NodeId): void {
    const replica = this.#node.shards.group(shard);
    if (replica !== undefined) {
      replica.raft.wake();
      this.#node.groups.markDirty(replica.id);
    }
    if (leader === this.#node.nodeId) return;
    this.#node.links.doubt(leader);
    this.#node.gossip.probeNow(leader);
  }

  /**
   * A leader that was doubted (it refused once, or its link broke) is believed again after a while if nobody was heard of
   * since: a node that serves no requests would never find out otherwise, and would stay not ready. Nor would one that gossip
   * passed by, before the next exchange of state.
   */
  recall(): void {
    const nowMs = this.#node.clock.nowMs();
    this.unheard.look();
    let isMissing = false;
    for (const id of shardsOf(this.#node.control.map).allGroups) {
      if (this.leaderOf(id) !== null) continue;
      this.hints.resign(id);
      if (quorumLoss(this.#node, id) !== null) continue;
      const hint = this.hints.recall(id);
      if (hint === null || !this.#node.leaders.learn(id, hint.leader, hint.term)) isMissing = true;
    }
    this.#askOthers(isMissing, nowMs);
  }

  #askOthers(isMissing: boolean, nowMs: number): void {
    const { gossip } = this.#node;
    if (!isMissing) this.#missingSinceMs = null;
    else this.#missingSinceMs ??= nowMs;
    if (this.#missingSinceMs === null) return;
    if (nowMs - this.#missingSinceMs < pushPullIntervalMs(ASK_AFTER_MS, gossip.livingCount)) return;
    this.#missingSinceMs = nowMs;
    gossip.catchUp();
  }

  close(): void {
    this.hints.close();
  }
}

/** Gossip has spread the news of a living member by then. */
const SUSPECT_AFTER_MS = 2_000;
const DEAD_AFTER_MS = 8_000;

type Observer = Pick<Member, "nodeId" | "clock" | "control" | "gossip" | "links">;

/**
 * Members that the cluster map lists and gossip does not know. Such a member has just joined, or it is dead: gossip does not pass dead members on
 * to a node that starts, and the map calls them active until `--dead-grace` has passed. Only time tells which.
 */
class UnheardMembers {
  readonly #node: Observer;
  /** Includes members that gossip calls dead, because it forgets them later. */
  #sinceMs = new Map<NodeId, number>();

  constructor(node: Observer) {
    this.#node = node;
  }

  /** To be called about once a second. */
  look(): void {
    const { control, gossip, clock } = this.#node;
    const sinceMs = new Map<NodeId, number>();
    for (const { nodeId } of control.map?.members ?? []) {
      const state = gossip.member(nodeId)?.state;
      if (state !== "alive" && state !== "suspect")
        sinceMs.set(nodeId, this.#sinceMs.get(nodeId) ?? clock.nowMs());
    }
    this.#sinceMs = sinceMs;
  }

  stateOf(member: NodeId): PresumedState {
    const { nodeId, control, links, clock } = this.#node;
    const { map } = control;
    if (map === null || member === nodeId || links.isUp(member)) return "alive";
    if (findMember(map, member)?.state === "dead" || map.removed.includes(member)) return "dead";
    const unheardMs = clock.nowMs() - (this.#sinceMs.get(member) ?? clock.nowMs());
    return unheardMs >= DEAD_AFTER_MS ? "dead" : unheardMs >= SUSPECT_AFTER_MS ? "suspect" : "alive";
  }
}
