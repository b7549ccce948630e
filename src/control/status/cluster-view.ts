/**
 * The cluster as people see it: the map, overlaid with what gossip says of the members and what the leaders say of
 * their groups. Every shard of the cluster, whichever node is asked.
 */
// @public

import { type CapacityStatus, capacityStatus } from "../../fleet/cluster/capacity/capacity-status.ts";
import type { FleetUsage } from "../../fleet/cluster/capacity/fleet-usage.ts";
import { type ClusterMap, findMember, type MapMember } from "../../fleet/cluster/cluster-map.ts";
import { FleetSnapshot } from "../../fleet/cluster/fleet-snapshot.ts";
import type { GroupReport } from "../../fleet/cluster/group-report.ts";
import { workersWith } from "../../fleet/cluster/machine-members.ts";
import { replicasInPlace } from "../../fleet/cluster/rebalancing/group-movement.ts";
import { timelineOf } from "../../fleet/cluster/recovery/timeline.ts";
import { discardReports } from "../../fleet/cluster/settings/discard-reports.ts";
import { shardModeOf } from "../../fleet/cluster/settings/shard-mode.ts";
import { isMerge } from "../../fleet/cluster/split-commands.ts";
import { formatAddress } from "../../foundation/base/address.ts";
import type { ClusterVersion } from "../../foundation/base/cluster-version.ts";
import { type GroupId, groupOfShard, type NodeId, SYSTEM_GROUP, shardId } from "../../foundation/base/ids.ts";
import type { Quarantines } from "../../requests/replica/quarantine/quarantines.ts";
import type { ShardService } from "../../requests/replica/shard-service.ts";
import type { Problem } from "../../servers/admin/problems.ts";
import type {
  ClusterStatus,
  GroupStatus,
  MemberState,
  MemberStatus,
  StopVerdict,
} from "../../servers/admin/status.ts";
import { describePause, type PausingMember } from "../../servers/client-access/redis/cluster-pause.ts";
import type { AutomaticBackups } from "../../streams/backup/automatic-backups.ts";
import type { BackupStatus } from "../../streams/backup/backup-api.ts";
import type { RuleSuggestions } from "../placement-rules/rule-suggestions.ts";
import type { ExportProblems } from "./export-problems.ts";
import type { HealthReports } from "./health/health-reports.ts";
import { type HealthSurvey, surveyHealth, withoutTransients } from "./health/health-survey.ts";
import { assessedMember, assessedReports, unsafeByHealth } from "./health/health-verdicts.ts";
import { MemberTroubles, type ServingMember } from "./health/member-health.ts";
import { leaveCost, stopVerdict, unsafeToStop } from "./health/safe-to-stop.ts";
import type { MemberReleases } from "./member-releases.ts";
import { listProblems } from "./problems/problem-list.ts";
import { differencesIn, type SettingDifferences } from "./setting-differences.ts";

/** A member that knows what the others run. */
export interface ReportingMember extends ServingMember {
  readonly clockSkew: PausingMember["clockSkew"];
  readonly releases: MemberReleases;
  readonly settings: SettingDifferences;
  readonly suggestions: RuleSuggestions;
  readonly version: ClusterVersion;
  readonly quarantines: Quarantines;
  readonly shards: ShardService;
  readonly automaticBackups: Pick<AutomaticBackups, "status">;
  readonly exportProblems: ExportProblems;
  readonly health: HealthReports;
  readonly splits: { mergeProgress(map: ClusterMap): Promise<{ readonly obstacles: readonly string[] }> };
}

/** Reports gathered within this time are used again: many may ask at once. */
const REPORTS_FRESH_MS = 250;
/** Scrapes use a list of problems again for this long, so that frequent ones do not load all members. */
const PROBLEMS_FRESH_MS = 5_000;
/** Scrapes reuse the assessment of capacity for longer, because it plans the loss of every machine. */
const CAPACITY_FRESH_MS = 60_000;

export class ClusterView {
  readonly #node: ReportingMember;
  readonly #troubles: MemberTroubles;
  #gathering: Promise<HealthSurvey> | null = null;
  #gatheredAtMs = Number.NEGATIVE_INFINITY;
  /** The version of the shared settings at that time. A status right after a change of them must show its effect. */
  #gatheredSettings = 0;
  #capacity: CapacityStatus | null = null;
  #capacityAtMs = Number.NEGATIVE_INFINITY;
  #problems: readonly Problem[] = [];
  #problemsAtMs = Number.NEGATIVE_INFINITY;

  constructor(node: ReportingMember) {
    this.#node = node;
    this.#troubles = new MemberTroubles(node);
  }

  members(): readonly MemberStatus[] {
    const { map } = this.#node.control;
    const listed = (map?.members ?? []).map((member) => this.#listedMember(member));
    const known = new Set(listed.map(({ nodeId }) => nodeId));
    const removed = new Set(map?.removed ?? []);
    const others = this.#node.gossip
      .members()
      .filter(
        ({ id, state }) => !known.has(id) && !removed.has(id) && (state === "alive" || state === "suspect"),
      )
      .map(
        ({ id, meta, address }): MemberStatus => ({
          nodeId: id,
          name: meta.name,
          state: "joining",
          zone: meta.zone,
          weight: meta.weight,
          address: formatAddress(address),
          respPort: meta.respPort,
          httpPort: meta.httpPort,
          self: id === this.#node.nodeId,
          release: this.#node.releases.of(meta),
        }),
      );
    return [...listed, ...others];
  }

  async status(): Promise<ClusterStatus> {
    const { control } = this.#node;
    const [[survey, backup, exports], settings, suggestedRules, usage] = await Promise.all([
      this.#gatherHealth(),
      this.#node.settings.gather(),
      this.#node.suggestions.gather(),
      control.map === null ? null : control.usage.gather(control.map),
    ]);
    const differences = differencesIn(settings);
    const { map } = this.#node.control;
    const { capacity, members, system, shards, discarded, listed } = this.#assess(
      survey,
      backup,
      exports,
      usage,
    );
    const recovery = timelineOf(map ?? {});
    const isFixed = map !== null && usage !== null && shardModeOf(map) !== "auto" && map.split === undefined;
    const splitNeed = isFixed ? new FleetSnapshot({ map, usage }).suggestedSplit : null;
    return {
      nodeId: this.#node.nodeId,
      clusterId: this.#node.control.clusterId,
      clusterVersion: this.#node.version.current,
      mapVersion: map?.version ?? 0,
      shardCount: map?.shardCount ?? 0,
      ...(map === null ? {} : await this.#reshardState(map)),
      replicationFactor: map?.replicationFactor ?? 0,
      members,
      system,
      shards,
      ...(capacity === null ? {} : { capacity }),
      ...(recovery === undefined ? {} : { recovery }),
      ...(discarded.length === 0 ? {} : { discarded }),
      ...listed,
      ...(backup === null ? {} : { backup }),
      ...(differences.length === 0 ? {} : { differences }),
      ...(suggestedRules.length === 0 ? {} : { suggestedRules }),
      ...(splitNeed === null ? {} : { suggestedSplit: splitNeed.reason }),
    };
  }

  /** The list of problems that the status has, or had at most {@link PROBLEMS_FRESH_MS} ago. */
  async recentProblems(): Promise<readonly Problem[]> {
    const { clock, control } = this.#node;
    if (clock.nowMs() - this.#problemsAtMs < PROBLEMS_FRESH_MS) return this.#problems;
    const needsUsage = clock.nowMs() - this.#capacityAtMs >= CAPACITY_FRESH_MS;
    const [health, usage] = await Promise.all([
      this.#gatherHealth(),
      needsUsage && control.map !== null ? control.usage.gather(control.map) : null,
    ]);
    return this.#assess(...health, usage).listed.problemList;
  }

  /** Why stopping this node now would put some group below full tolerance; null when it is safe. */
  async unsafeToStopReason(): Promise<string | null> {
    return (await this.safeToStop()).reason;
  }

  /** Whether this node may be stopped now, and how much data would then not fit on the other machines. */
  async safeToStop(): Promise<StopVerdict> {
    const { control, nodeId, durable, options } = this.#node;
    const { map } = control;
    if (map === null) return { reason: null };
    const [survey, usage] = await Promise.all([
      surveyHealth(this.#node, this.#troubles),
      control.usage.gather(map),
    ]);
    const reason = this.#unsafeForGroups(map, survey);
    if (reason !== null) return { reason };
    const fleet = new FleetSnapshot({ map, usage, reports: assessedReports(survey) });
    return stopVerdict(fleet, nodeId, durable && !options.leaveOnStop);
  }

  /** @see leaveCost */
  async leaveCost(member: NodeId): Promise<string | null> {
    const { control } = this.#node;
    const { map } = control;
    if (map === null) return null;
    const [survey, usage] = await Promise.all([this.#survey(), control.usage.gather(map)]);
    return leaveCost(new FleetSnapshot({ map, usage, reports: assessedReports(survey) }), member);
  }

  #unsafeForGroups(map: ClusterMap, survey: HealthSurvey): string | null {
    const { shards, durable } = this.#node;
    const { reports, quarantined } = survey;
    for (const shard of quarantined.keys()) {
      const replica = shards.group(shard);
      // A quarantined replica on a disk loses nothing by a restart, which may bring the release that fixes it.
      if (replica !== undefined && !(replica.isHalted && durable))
        return `shard ${shard} has quarantined replicas, which need the one on this node`;
    }
    const living = new Set(
      this.#node.gossip.members().flatMap(({ id, state }) => (state === "alive" ? id : [])),
    );
    return (
      unsafeToStop(map, reports, living, this.#node.nodeId) ??
      unsafeByHealth(survey, workersWith(map, this.#node.nodeId))
    );
  }

  #gatherHealth(): Promise<[HealthSurvey, BackupStatus | null, exports: readonly string[]]> {
    const { automaticBackups, exportProblems } = this.#node;
    return Promise.all([this.#survey(), automaticBackups.status(), exportProblems.gather()]);
  }

  /** The states of members and groups, and the problems. Without `usage`, the last assessment of capacity stands. */
  #assess(
    survey: HealthSurvey,
    backup: BackupStatus | null,
    exports: readonly string[],
    usage: FleetUsage | null,
  ) {
    const { nodeId, clock, control, splitWatch } = this.#node;
    const { map } = control;
    const { quarantined } = survey;
    const reports = assessedReports(survey);
    const members = this.members().map((member) => assessedMember(survey, member));
    const isDead = (node: NodeId) => map !== null && findMember(map, node)?.state === "dead";
    const isSplitting = (group: GroupId) =>
      reports.get(group)?.leader == null && splitWatch.mayLackLeader(group);
    const shards = (map?.shards ?? []).map(({ wanted }, shard) => ({
      shard: shardId(shard),
      ...groupStatus(reports.get(groupOfShard(shardId(shard))), wanted, isDead),
      ...(isSplitting(groupOfShard(shardId(shard))) ? { splitting: true as const } : {}),
      ...(quarantined.has(shardId(shard)) ? { quarantined: quarantined.get(shardId(shard)) ?? [] } : {}),
    }));
    const system = groupStatus(reports.get(SYSTEM_GROUP), map?.systemVoters ?? [], isDead);
    const discarded = discardReports(map?.shared, clock.wallMs(), map?.shardCount);
    const state = { nodeId, members, system, shards, shardCount: map?.shardCount ?? 0 };
    if (map !== null && usage !== null) {
      this.#capacity = capacityStatus(map, usage, reports);
      this.#capacityAtMs = clock.nowMs();
    }
    const capacity = this.#capacity;
    const pause = describePause(this.#node);
    const listed = listProblems({ ...state, capacity, pause, survey, backup, exports, discarded });
    this.#problems = listed.problemList;
    this.#problemsAtMs = clock.nowMs();
    return { ...state, capacity, discarded, listed };
  }

  #survey(): Promise<HealthSurvey> {
    const nowMs = this.#node.clock.nowMs();
    const settings = this.#node.control.map?.shared?.version ?? 0;
    if (
      this.#gathering === null ||
      nowMs - this.#gatheredAtMs > REPORTS_FRESH_MS ||
      settings !== this.#gatheredSettings
    ) {
      this.#gatheredSettings = settings;
      this.#gatheredAtMs = nowMs;
      this.#gathering = surveyHealth(this.#node, this.#troubles).then((survey) =>
        withoutTransients(this.#node, survey),
      );
    }
    return this.#gathering;
  }

  #listedMember(member: MapMember): MemberStatus {
    const { nodeId, name, zone, weight, address, respPort, httpPort, worker } = member;
    const { advertiseRespPort, respPort: boundRespPort } = this.#node.options;
    const isMapped = nodeId === this.#node.nodeId && advertiseRespPort !== 0;
    return {
      nodeId,
      name,
      state: this.#stateOf(member),
      zone,
      ...(member.machineName === undefined ? {} : { machineName: member.machineName }),
      weight,
      address: formatAddress(address),
      respPort,
      ...(isMapped && boundRespPort !== null ? { boundRespPort } : {}),
      httpPort,
      self: nodeId === this.#node.nodeId,
      ...(worker === undefined ? {} : { worker }),
      ...(member.avoidsLeadership === undefined ? {} : { avoidsLeadership: true }),
      ...(member.slowness === undefined ? {} : { slowness: member.slowness }),
      release: this.#node.releases.of(this.#node.gossip.member(nodeId)?.meta),
    };
  }

  #stateOf(member: MapMember): MemberState {
    const gossiped =
      this.#node.gossip.member(member.nodeId)?.state ?? this.#node.presumedState(member.nodeId);
    if (member.state === "dead" || gossiped === "dead") return "dead";
    if (gossiped === "left") return "left";
    if (member.state === "draining") return "draining";
    return gossiped === "suspect" ? "suspect" : "alive";
  }

  async #reshardState(map: ClusterMap): Promise<Pick<ClusterStatus, "split" | "merge">> {
    if (map.split === undefined) return {};
    const state = { target: map.split.target, paused: map.split.isPaused };
    if (!isMerge(map)) return { split: state };
    return {
      merge: {
        ...state,
        waitingFor: state.paused ? [] : (await this.#node.splits.mergeProgress(map)).obstacles,
      },
    };
  }
}

function groupStatus(
  report: GroupReport | undefined,
  wanted: readonly NodeId[],
  isDead: (node: NodeId) => boolean,
): GroupStatus {
  if (report === undefined) {
    return {
      leader: null,
      term: 0,
      commitIndex: 0,
      applyIndex: 0,
      voters: [],
      learners: [],
      joint: false,
      wanted,
    };
  }
  const { leader, term, commitIndex, applyIndex, votersOutgoing, learners } = report;
  const voters = replicasInPlace(report, wanted, isDead);
  const unavailable = voters.filter((node) => report.lagging.includes(node));
  const standby = learners.find((node) => voters.includes(node));
  return {
    leader,
    term,
    commitIndex,
    applyIndex,
    voters,
    ...(standby === undefined ? {} : { standby }),
    ...(unavailable.length === 0 ? {} : { unavailable }),
    learners: learners.filter((node) => !voters.includes(node)),
    joint: votersOutgoing.length > 0,
    wanted,
  };
}
