/**
 * Looks once a second whether every group has a leader, and says where one is missing for longer than an election takes: which members are
 * needed, and what to do. @see Outages, which decides when that is worth a word.
 */

import { findMember } from "../../fleet/cluster/cluster-map.ts";
import type { Member, StandingView } from "../../fleet/member/member.ts";
import type { MissingMember, NodeEvent } from "../../fleet/member/node-events.ts";
import {
  type GroupId,
  groupOfShard,
  type ShardId,
  SYSTEM_GROUP,
  shardOfGroup,
} from "../../foundation/base/ids.ts";
import { shardsOf } from "../../foundation/sharding/shard-map.ts";
import { quorumLoss } from "../../requests/routing/group-quorum.ts";
import { quorumLossAdvice } from "./loss-advice.ts";
import { type OutageNews, Outages, type Trouble } from "./outages.ts";

const LOOK_EVERY_MS = 1_000;
/** In election timeouts. Elections that tie once or twice are over by then, too. */
const PATIENCE_TIMEOUTS = 5;
/** The machines of a fleet that is started as a whole are all there by then. */
const STARTING_MS = 15_000;

export interface WatchedMember extends Member {
  readonly standing: StandingView;
  readonly otherClusters: { readonly refusal: string | null };
}

export class OutageWatch {
  readonly #node: WatchedMember;
  readonly #outages: Outages;

  constructor(node: WatchedMember) {
    const { tickMs, electionTimeoutTicks } = node.options;
    const patienceMs = PATIENCE_TIMEOUTS * tickMs * electionTimeoutTicks;
    this.#node = node;
    this.#outages = new Outages({
      patienceMs,
      settledMs: patienceMs,
      notBeforeMs: node.clock.nowMs() + STARTING_MS,
    });
    node.tasks.every(LOOK_EVERY_MS, () => {
      if (this.#minds()) this.#tell(this.#outages.look(node.clock.nowMs(), this.#leaderless()));
    });
  }

  /** A request of this node's clients found nobody who could decide it. */
  requestFailed(shard: ShardId): void {
    this.#outages.requestFailed(groupOfShard(shard), this.#node.clock.nowMs());
  }

  /** The cluster went on without this node. */
  outcast(): void {
    this.#tell(this.#outages.end(this.#node.clock.nowMs()));
  }

  #tell(news: OutageNews | null): void {
    if (news !== null) this.#node.events.emit(this.#eventOf(news));
  }

  /** Who leaves, or is no member, has other things to say. */
  #minds(): boolean {
    const { control, lifecycle, standing, otherClusters } = this.#node;
    return control.isListed && !lifecycle.isEnding && !standing.isRemoved && otherClusters.refusal === null;
  }

  /**
   * Of groups without a replica here this node may miss the news of a leader, or of one that stepped down because it was left alone. So it
   * believes what gossip says of their voters, and its clients.
   */
  #leaderless(): ReadonlyMap<GroupId, Trouble> {
    const { groups, control } = this.#node;
    const found = new Map<GroupId, Trouble>();
    const all = shardsOf(control.map).allGroups;
    const isLed = (group: GroupId): boolean => this.#node.leaderOf(group) !== null;
    if (all.every(isLed)) return found;
    for (const group of all) {
      if (quorumLoss(this.#node, group) !== null) found.set(group, "no-majority");
      else if (!isLed(group) && (groups.get(group) !== undefined || this.#outages.isAskedInVain(group)))
        found.set(group, "no-leader");
    }
    return found;
  }

  #eventOf(news: OutageNews): NodeEvent {
    const system = news.groups.includes(SYSTEM_GROUP);
    const shards = news.groups.filter((group) => group !== SYSTEM_GROUP).map(shardOfGroup);
    if (news.type === "over") {
      const { lastedMs, requestsFailed } = news;
      return { type: "outage-over", shards, system, lastedMs, requestsFailed };
    }
    const { clock } = this.#node;
    const missing = this.#missing(news.groups);
    return {
      type: "outage",
      shards,
      system,
      sinceWallMs: Math.round(clock.wallMs() - (clock.nowMs() - news.sinceMs)),
      missing,
      advice:
        missing.length > 0
          ? quorumLossAdvice(this.#node)
          : "check the logs of their voters and the network between them",
    };
  }

  /** Voters that do not answer where fewer than a majority do. */
  #missing(groups: readonly GroupId[]): readonly MissingMember[] {
    const { control, gossip } = this.#node;
    const needed = groups.flatMap((group) => {
      const loss = quorumLoss(this.#node, group);
      return loss === null ? [] : loss.voters.filter((voter) => !loss.answering.includes(voter));
    });
    return [...new Set(needed)].sort().map((nodeId) => {
      const listed = control.map === null ? null : findMember(control.map, nodeId);
      return {
        nodeId,
        address: gossip.member(nodeId)?.address ?? listed?.address ?? null,
        ...(listed?.worker && { machine: listed.worker.machine }),
      };
    });
  }
}
