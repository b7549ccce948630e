/**
 * Takes a split through its doublings. The leader of the system group does this from the cluster map and the members' reports alone, so
 * any successor continues where it has stopped.
 * @see docs/decisions/0062-shard-splits.md
 */
import { SINCE } from "../base/cluster-version.ts";
import type { ClusterMap } from "../cluster/cluster-map.ts";
import type { MapCommand } from "../cluster/map-command.ts";
import { isSplitting } from "../cluster/split-commands.ts";
import { askMembers } from "../contracts/ask-members.ts";
import type { Rpc } from "../transport/rpc.ts";
import { ReplicaSplits, type SplittingNode } from "./replica-splits.ts";
import { decodeSplitReport, encodeSplitReport, readyShards, type SplitReport } from "./split-reports.ts";

const REPORT_CALL = { method: "node.splits", needs: SINCE.shardSplits };
/** Between two rounds of reports, for each member. */
const PAUSE_PER_MEMBER_MS = 5;
/** A map that stays older than a local shard for this long was set back by a forced recovery. The system group's leader knows at once. */
const OUTDATED_MAP_MS = 10_000;
const PROPOSAL_TIMEOUT_MS = 5_000;

export class SplitDriver {
  readonly replicas: ReplicaSplits;
  readonly #node: SplittingNode;
  readonly #calls: Rpc;
  readonly #awaitsClients: () => boolean;
  #isBusy = false;
  #nextRoundMs = 0;
  #outdatedSinceMs: number | null = null;

  /** `awaitsClients`: @see SplitReport.awaitsClients */
  constructor(node: SplittingNode, calls: Rpc, awaitsClients: () => boolean) {
    this.replicas = new ReplicaSplits(node);
    this.#node = node;
    this.#calls = calls;
    this.#awaitsClients = awaitsClients;
    calls.handle(REPORT_CALL.method, () => encodeSplitReport(this.#ownReport()));
  }

  /** Of this node, and of the other members that respond. */
  async gatherReports(): Promise<readonly SplitReport[]> {
    const responses = await askMembers(this.#node, this.#calls, REPORT_CALL);
    return [this.#ownReport(), ...responses.map(([, report]) => decodeSplitReport(report))];
  }

  /** Called ten times a second. */
  look(): void {
    const { control, clock, shards } = this.#node;
    const { map } = control;
    this.replicas.look();
    if (map === null || this.#isBusy) return;
    const nowMs = clock.nowMs();
    this.#outdatedSinceMs =
      shards.newestShardCount > map.shardCount ? (this.#outdatedSinceMs ?? nowMs) : null;
    const waitMs = control.system.isLeader ? 0 : OUTDATED_MAP_MS;
    if (this.#outdatedSinceMs !== null && nowMs - this.#outdatedSinceMs >= waitMs) {
      this.#outdatedSinceMs = null;
      this.#run(this.#propose({ type: "double-shards", from: map.shardCount, hasHappened: true }));
    } else if (isSplitting(map) && control.system.isLeader && nowMs >= this.#nextRoundMs) {
      this.#nextRoundMs = nowMs + PAUSE_PER_MEMBER_MS * map.members.length;
      this.#run(this.#advance(map));
    }
  }

  async #advance(map: ClusterMap): Promise<void> {
    const { shardCount, split } = map;
    if (readyShards(map, await this.gatherReports()) < shardCount) return;
    if (split?.isDoubling === true) await this.#propose({ type: "end-doubling", shardCount });
    else await this.#propose({ type: "double-shards", from: shardCount, hasHappened: false });
  }

  async #propose(command: MapCommand): Promise<void> {
    const result = await this.#node.control.system.propose(command, PROPOSAL_TIMEOUT_MS);
    if (result.type === "refused") this.#node.log("debug", `${command.type} was refused: ${result.message}`);
  }

  #run(work: Promise<void>): void {
    this.#isBusy = true;
    work
      .catch((error: unknown) =>
        this.#node.log("debug", `a step of the split failed, retrying: ${String(error)}`),
      )
      .finally(() => {
        this.#isBusy = false;
      });
  }

  #ownReport(): SplitReport {
    return { replicas: this.replicas.report(), awaitsClients: this.#awaitsClients() };
  }
}
