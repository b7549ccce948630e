/**
 * Takes a split through its doublings, and a merge through its halvings. The leader of the system group does this from the cluster map and the members' reports alone, so
 * any successor continues where it has stopped.
 * @see docs/decisions/0062-splits-and-merges.md
 */

import type { ClusterMap } from "../../fleet/cluster/cluster-map.ts";
import type { AdvanceMerge, MapCommand } from "../../fleet/cluster/map-command.ts";
import { isMerging, isSplitting, servingVersion } from "../../fleet/cluster/split-commands.ts";
import { askMembers } from "../../fleet/member/ask-members.ts";
import type { NodeId } from "../../foundation/base/ids.ts";
import { IDLE, SOON } from "../../foundation/scheduler/tasks.ts";
import { halvingsIn } from "../../foundation/sharding/layout-version.ts";
import { mergeObstacles } from "./merge-obstacles.ts";
import { type MergingNode, ReplicaMerges } from "./replica-merges.ts";
import { ReplicaSplits, type SplittingNode } from "./replica-splits.ts";
import { readyPairs, readyShards, SPLITS, type SplitReport } from "./split-reports.ts";

/** The pause between two rounds of reports is this time multiplied by the number of members. */
const PAUSE_PER_MEMBER_MS = 5;
/**
 * If the map's layout stays older than that of a local shard for this long, a forced recovery has rolled the map back. The leader
 * of the system group need not wait, because its map is never stale.
 */
const OUTDATED_MAP_MS = 10_000;
const PROPOSAL_TIMEOUT_MS = 5_000;
/** The children are kept for this long after they were absorbed, so that watches can read their last changes. */
const SETTLING_MS = 1_000;
/** The pause between two checks of a blocked merge. */
const OBSTACLE_PAUSE_MS = 1_000;

export class SplitDriver {
  readonly replicas: ReplicaSplits;
  readonly #merges: ReplicaMerges;
  readonly #node: SplittingNode & MergingNode;
  #isBusy = false;
  #nextRoundMs = 0;
  #outdatedSinceMs: number | null = null;
  /** The time when this node first saw all parents absorb their children at this layout version. */
  #absorbed = { layoutVersion: 0, atMs: 0 };
  #loggedObstacle: string | undefined;

  constructor(node: SplittingNode & MergingNode) {
    this.#merges = new ReplicaMerges(node);
    this.replicas = new ReplicaSplits(node);
    this.#node = node;
    node.tasks.add(() => {
      this.#reconcile();
      const isBusy = this.#isBusy || this.replicas.isBusy || this.#merges.isBusy;
      return isBusy || node.control.map?.split !== undefined || this.#outdatedSinceMs !== null ? SOON : IDLE;
    });
    node.calls.handle(SPLITS, () => this.#ownReport());
  }

  /** Returns the reports of this node and of the other members that respond. */
  async gatherReports(): Promise<readonly SplitReport[]> {
    const responses = await askMembers(this.#node, SPLITS, null);
    return [this.#ownReport(), ...responses.map(([, report]) => report)];
  }

  /** Returns how many pairs are ready for the next step of the merge, and what it waits for. */
  async mergeProgress(
    map: ClusterMap,
  ): Promise<{ readonly pairsReady: number; readonly obstacles: readonly string[] }> {
    const isHalving = map.split?.mergePhase === "halving";
    // A member that is down holds no copies in memory, so the merge does not wait for its report.
    const isUp = (node: NodeId): boolean =>
      !["dead", "left"].includes(this.#node.gossip.member(node)?.state ?? this.#node.presumedState(node));
    const [reports, fleet] = await Promise.all([
      this.gatherReports(),
      isHalving ? null : this.#node.control.snapshot({ map, isUp }),
    ]);
    return {
      pairsReady: readyPairs(map, reports),
      obstacles: fleet === null ? [] : mergeObstacles(fleet),
    };
  }

  /**
   * Advances the local merges right after a change of the map. Requests are blocked from the moment that the map halves, so
   * waiting for the next periodic call would delay them.
   */
  mapChanged(): void {
    this.#node.clock.defer(() => this.#node.lifecycle.isClosed || this.#merges.reconcile());
  }

  /**
   * Advances the splits and merges of the local replicas. On the leader of the system group, it also proposes the next step for
   * the cluster map.
   */
  #reconcile(): void {
    const { control, clock, shards } = this.#node;
    const { map } = control;
    this.#merges.reconcile();
    this.replicas.reconcile();
    if (map === null || this.#isBusy) return;
    const nowMs = clock.nowMs();
    const layoutVersion = shards.newestLayout;
    this.#outdatedSinceMs = layoutVersion > servingVersion(map) ? (this.#outdatedSinceMs ?? nowMs) : null;
    const waitMs = control.system.isLeader ? 0 : OUTDATED_MAP_MS;
    if (this.#outdatedSinceMs !== null && nowMs - this.#outdatedSinceMs >= waitMs) {
      this.#outdatedSinceMs = null;
      this.#run(this.#propose(catchUp(map, layoutVersion)));
    } else if (
      (isSplitting(map) || isMerging(map)) &&
      control.system.isLeader &&
      nowMs >= this.#nextRoundMs
    ) {
      this.#nextRoundMs = nowMs + PAUSE_PER_MEMBER_MS * map.members.length;
      this.#run(isMerging(map) ? this.#advanceMerge(map) : this.#advance(map));
    }
  }

  async #advance(map: ClusterMap): Promise<void> {
    const { shardCount, split } = map;
    if (readyShards(map, await this.gatherReports()) < shardCount) return;
    if (split?.isDoubling === true) await this.#propose({ type: "end-doubling", shardCount });
    else await this.#propose({ type: "double-shards", from: shardCount, hasHappened: false });
  }

  async #advanceMerge(map: ClusterMap): Promise<void> {
    const { clock, log, options } = this.#node;
    const { pairsReady, obstacles } = await this.mergeProgress(map);
    const [phase, layoutVersion, [obstacle]] = [map.split?.mergePhase, servingVersion(map), obstacles];
    const step = (name: AdvanceMerge["step"]): Promise<void> =>
      this.#propose({ type: "advance-merge", step: name, layoutVersion });
    if (obstacle !== undefined && this.#loggedObstacle === undefined)
      log("warn", `the merge of the shards waits: ${obstacles.join("; ")}`);
    this.#loggedObstacle = obstacle;
    if (obstacle !== undefined) {
      this.#nextRoundMs = clock.nowMs() + OBSTACLE_PAUSE_MS;
      return phase === undefined ? undefined : step("wait");
    }
    if (phase === undefined) return step("copy");
    if (2 * pairsReady < map.shardCount) return;
    if (phase === "copying") return step("halve");
    // The children stay for one request timeout, because only a child can tell whether it has applied a write that is still being
    // retried.
    if (this.#absorbed.layoutVersion !== layoutVersion)
      this.#absorbed = { layoutVersion, atMs: clock.nowMs() };
    if (
      this.#merges.halvingMs >= options.requestTimeoutMs &&
      clock.nowMs() - this.#absorbed.atMs >= SETTLING_MS
    )
      return step("end");
  }

  async #propose(command: MapCommand): Promise<void> {
    const result = await this.#node.control.system.propose(command, PROPOSAL_TIMEOUT_MS);
    if (result.type === "refused") this.#node.log("debug", `${command.type} was refused: ${result.message}`);
  }

  #run(work: Promise<void>): void {
    this.#isBusy = true;
    work
      .catch((error: unknown) =>
        this.#node.log("debug", `a step of the split or merge failed, retrying: ${String(error)}`),
      )
      .finally(() => {
        this.#isBusy = false;
      });
  }

  #ownReport(): SplitReport {
    const replicas = this.replicas
      .report()
      .map((replica) => ({ ...replica, isMergeReady: this.#merges.isReady(replica.shard) }));
    return { replicas };
  }
}

/** Returns the command that brings an outdated map one step closer to the shards, which are at `layoutVersion`. */
function catchUp(map: ClusterMap, layoutVersion: number): MapCommand {
  if (halvingsIn(layoutVersion) > (map.halvings ?? 0)) return { type: "follow-layout", layoutVersion };
  if (map.split?.mergePhase === "halving")
    return { type: "advance-merge", step: "end", layoutVersion: servingVersion(map) };
  return { type: "double-shards", from: map.shardCount, hasHappened: true };
}
