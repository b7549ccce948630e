/**
 * Implements `--shards auto`. The leader of the system group measures the cluster, consults the planner, and sets the target of a
 * split or merge, as `crema reshard` would. It never changes a running split or anything that is paused. It cancels a merge that
 * is blocked, or whose result would no longer hold the data.
 *
 * The mode is a cluster setting, which the founder of a new cluster stores. An existing cluster without one keeps its shards, unless a
 * founder or all members have the flag or a preset. The limits are stored too, and stay in effect after the members that set them
 * have left.
 */

import type { FleetUsage } from "../../fleet/cluster/capacity/fleet-usage.ts";
import { type ClusterMap, findMember } from "../../fleet/cluster/cluster-map.ts";
import { FleetSnapshot } from "../../fleet/cluster/fleet-snapshot.ts";
import { holdersIn } from "../../fleet/cluster/holders.ts";
import { policyOf } from "../../fleet/cluster/rebalancing/placement-plan.ts";
import { isRestoring } from "../../fleet/cluster/settings/restore-state.ts";
import {
  shardLimitsChanges,
  shardLimitsOf,
  shardModeChange,
  shardModeOf,
} from "../../fleet/cluster/settings/shard-mode.ts";
import type { SettingChange } from "../../fleet/cluster/settings/shared-settings.ts";
import { isMerging, mayDouble, splitOf } from "../../fleet/cluster/split-commands.ts";
import { askMembers } from "../../fleet/member/ask-members.ts";
import type { Member } from "../../fleet/member/member.ts";
import type { LogLevel } from "../../fleet/member/node-events.ts";
import type { Resharding as Proposal, ShardLimits } from "../../fleet/placement/planner.ts";
import type { Usage } from "../../fleet/placement/usage.ts";
import type { NodeId } from "../../foundation/base/ids.ts";
import { IDLE } from "../../foundation/scheduler/tasks.ts";
import { combineLimits, GROWTH, type GrowthReport } from "./growth-report.ts";
import type { LoadMeter } from "./load-meter.ts";
import { ReshardTimer } from "./reshard-timer.ts";
import type { Resharding } from "./resharding.ts";
import type { SplitDriver } from "./split-driver.ts";

/**
 * The interval between two measurements. It is short, because a bulk load fills a small node within seconds. It grows with the
 * members, which are all queried, and with the shards, which make planning slower.
 */
const ROUND_MS = Object.freeze({ min: 500, perMember: 20, max: 2_000, perShard: 8 });
/** The delay before a blocked or cancelled merge is tried again. */
const MERGE_RETRY_MS = 10_000;

export interface AutoSplitDeps {
  readonly resharding: Pick<Resharding, "plan">;
  readonly meter: LoadMeter;
  readonly splits: Pick<SplitDriver, "mergeProgress">;
  /** Whether the node was given `--shards auto`, or a preset without `--shards`. */
  readonly hasFlag: boolean;
}

export class AutoSplit {
  readonly #node: Member;
  readonly #deps: AutoSplitDeps;
  readonly #timer = new ReshardTimer();
  #nextRoundMs = 0;
  #nextMergeMs = 0;
  #isBusy = false;
  #logged: string | null = null;

  constructor(node: Member, deps: AutoSplitDeps) {
    this.#node = node;
    this.#deps = deps;
    node.tasks.add(() => this.#reconcile());
    node.calls.handle(GROWTH, () => this.#ownReport());
  }

  /**
   * Starts a round of measurements if one is due and this node leads the system group. A founder first stores the mode. Returns
   * the delay until its next run.
   */
  #reconcile(): number {
    const { clock, control, nodeId } = this.#node;
    const { map } = control;
    if (map === null || !this.#mayBeAuto(map)) return IDLE;
    if (this.#isBusy || clock.nowMs() < this.#nextRoundMs) return this.#nextRoundMs - clock.nowMs();
    const { min, perMember, max, perShard } = ROUND_MS;
    this.#nextRoundMs =
      clock.nowMs() +
      Math.min(max, Math.max(min, perMember * holdersIn(map).length)) +
      perShard * map.shardCount;
    const isFounder = findMember(map, nodeId)?.joinedAtVersion === 1;
    if (shardModeOf(map) === undefined && isFounder)
      this.#run(this.#store(map, (stored) => combineLimits([this.#ownReport().limits], stored)));
    else if (control.system.isLeader && (map.split === undefined || isMerging(map)) && !isRestoring(map))
      this.#run(this.#round(map, null));
    return this.#nextRoundMs - clock.nowMs();
  }

  /**
   * Begins a split ahead of time if the shards are about to grow to `sizes` and would then need one. Resolves with whether a
   * split has begun.
   */
  async prepareFor(sizes: readonly Usage[]): Promise<boolean> {
    const { map } = this.#node.control;
    if (map?.shardCount !== sizes.length || map.split !== undefined) return false;
    return this.#mayBeAuto(map) && mayDouble(map) && this.#round(map, sizes);
  }

  #mayBeAuto(map: ClusterMap): boolean {
    const mode = shardModeOf(map);
    if (mode !== undefined) return mode === "auto";
    const { control, options } = this.#node;
    // Another founder may have proposed its own number.
    const isOwnChoice =
      control.hasFounded && options.shards === "auto" && map.shardCount === options.shardsMin;
    return this.#deps.hasFlag || isOwnChoice;
  }

  /** Stores the limits that `limitsFrom` derives from the stored ones, and the mode `auto` unless an operator has chosen one. */
  async #store(map: ClusterMap, limitsFrom: (stored: ShardLimits | undefined) => ShardLimits): Promise<void> {
    const { control, options } = this.#node;
    const changes = (known: Pick<ClusterMap, "shared">): readonly SettingChange[] => [
      ...(shardModeOf(known) === undefined ? [shardModeChange("auto")] : []),
      ...shardLimitsChanges(known, limitsFrom(shardLimitsOf(known))),
    ];
    if (changes(map).length > 0)
      await control.settings.change((shared) => changes({ shared }), options.requestTimeoutMs);
  }

  #run(work: Promise<unknown>): void {
    this.#isBusy = true;
    work
      .catch((error: unknown) => this.#log("info", `automatic resharding failed, retrying: ${String(error)}`))
      .finally(() => {
        this.#isBusy = false;
      });
  }

  /**
   * Measures the cluster, and begins a split or merge if one is due. If `expected` is given, those sizes replace the measured
   * ones. Resolves with whether a split has begun.
   */
  async #round(map: ClusterMap, expected: readonly Usage[] | null): Promise<boolean> {
    const { nodeId, clock, control } = this.#node;
    const [responses, usage] = await Promise.all([
      askMembers(
        this.#node,
        GROWTH,
        null,
        holdersIn(map).map((member) => member.nodeId),
      ),
      control.usage.gather(map),
    ]);
    const reports = new Map(responses);
    reports.set(nodeId, this.#ownReport());
    const limits = combineLimits(
      [...reports.values()].map((report) => report.limits),
      shardLimitsOf(map),
    );
    const lacking =
      shardModeOf(map) === "auto"
        ? undefined
        : aliveIn(map).find((member) => reports.get(member)?.limits.hasFlag !== true);
    if (lacking === undefined) await this.#store(map, () => limits);
    if (map.split !== undefined) {
      await this.#reviewMerge(map, usage, limits);
      return false;
    }
    const loads = [...reports.values()].map((report) => report.load);
    const policy = { ...policyOf(map, limits), ...this.#timer.measure(loads, limits, clock.nowMs()) };
    const isGrowing = expected !== null || control.history.isGrowing(usage);
    const fleet = new FleetSnapshot({ map, usage, trends: { isGrowing } });
    const proposals = (expected === null ? fleet.plan : fleet.planWith(expected)).reshardings(policy);
    const need = this.#timer.due(map.shardCount, proposals, clock.nowMs());
    if (need === null) this.#logged = null;
    if (need === null || need.shards < map.shardCount) {
      const mayMerge = expected === null && shardModeOf(map) === "auto";
      if (need !== null && mayMerge) await this.#merge(map, need, reports);
      return false;
    }
    let target = need.shards;
    while (target > map.shardCount && target > limits.shardsMax) target /= 2;
    const obstacles =
      target === map.shardCount
        ? [`--shards-max is ${limits.shardsMax}`]
        : await this.#obstacles(map, target, reports, lacking);
    if (obstacles.length === 0) return this.#start(map, { ...need, shards: target });
    this.#log("warn", `not splitting into ${need.shards} shards automatically: ${obstacles.join("; ")}`);
    return false;
  }

  async #merge(map: ClusterMap, need: Proposal, reports: ReadonlyMap<NodeId, GrowthReport>): Promise<void> {
    const { clock } = this.#node;
    if (clock.nowMs() < this.#nextMergeMs) return;
    const obstacles = [...(await this.#obstacles(map, need.shards, reports, undefined))];
    if (obstacles.length === 0) obstacles.push(...(await this.#deps.splits.mergeProgress(map)).obstacles);
    if (obstacles.length === 0) await this.#start(map, need);
    else {
      this.#nextMergeMs = clock.nowMs() + MERGE_RETRY_MS;
      this.#log("info", `not merging into ${need.shards} shards automatically: ${obstacles.join("; ")}`);
    }
  }

  /** Cancels the running merge if it is blocked or the data has grown, because the cluster cannot split while a merge is pending. */
  async #reviewMerge(map: ClusterMap, usage: FleetUsage, limits: ShardLimits): Promise<void> {
    const { control, options, clock } = this.#node;
    const { target, mergePhase } = splitOf(map);
    if (mergePhase === "halving" || shardModeOf(map) !== "auto") return;
    const [reason] = new FleetSnapshot({ map, usage }).plan.suffices(target, policyOf(map, limits))
      ? (await this.#deps.splits.mergeProgress(map)).obstacles
      : ["the data has grown"];
    if (reason === undefined) return;
    this.#nextMergeMs = clock.nowMs() + MERGE_RETRY_MS;
    const command = {
      type: "set-shard-target",
      target: map.shardCount,
      isPaused: false,
      mapVersion: map.version,
    } as const;
    if ((await control.system.propose(command, options.requestTimeoutMs)).type === "applied")
      this.#log("info", `the automatic merge ends at ${map.shardCount} shards: ${reason}`);
  }

  async #obstacles(
    map: ClusterMap,
    shards: number,
    reports: ReadonlyMap<NodeId, GrowthReport>,
    lacking: NodeId | undefined,
  ): Promise<readonly string[]> {
    if (map.settings.rebalancePaused) return ["rebalancing is paused"];
    const { obstacles } = await this.#deps.resharding.plan({ shards });
    if (obstacles.length > 0) return obstacles;
    const other = lacking ?? aliveIn(map).find((member) => !reports.has(member));
    if (other === undefined) return [];
    return [`member ${other} ${reports.has(other) ? "does not have --shards auto" : "does not respond"}`];
  }

  async #start({ shardCount }: ClusterMap, { shards: target, reason }: Proposal): Promise<boolean> {
    const { control, options } = this.#node;
    const { map } = control;
    // An operator may have acted during the round. The map version guards against later changes.
    if (map?.shardCount !== shardCount || map.split !== undefined || map.settings.rebalancePaused)
      return false;
    if (shardModeOf(map) === "pinned") return false;
    const command = { type: "set-shard-target", target, isPaused: false, mapVersion: map.version } as const;
    const result = await control.system.propose(command, options.requestTimeoutMs);
    if (result.type === "applied")
      this.#log(
        "info",
        `${target < shardCount ? "merging" : "splitting"} into ${target} shards automatically: ${reason}`,
      );
    else this.#node.log("debug", `automatic resharding was refused, retrying: ${result.message}`);
    return result.type === "applied";
  }

  /** Logs a condition once, however many rounds it lasts. */
  #log(level: LogLevel, message: string): void {
    if (message !== this.#logged && !this.#node.lifecycle.isClosed) this.#node.log(level, message);
    this.#logged = message;
  }

  #ownReport(): GrowthReport {
    const { shardsMin, shardsMax, splitSizeBytes, splitAfterMs, mergeAfterMs } = this.#node.options;
    return {
      limits: {
        shardsMin,
        shardsMax,
        splitSizeBytes,
        splitAfterMs,
        mergeAfterMs,
        hasFlag: this.#deps.hasFlag,
      },
      load: this.#deps.meter.measure(),
    };
  }
}

function aliveIn(map: ClusterMap): readonly NodeId[] {
  return holdersIn(map).flatMap(({ nodeId, state }) => (state === "alive" ? nodeId : []));
}
