/** Layer 7 of a node: what it reports about itself and the cluster, in the status, the health checks and the metrics. */

import { RuleSuggestions } from "../../placement-rules/rule-suggestions.ts";
import { SplitWatch } from "../../reshard/split-watch.ts";
import { CacheCounters } from "../../status/cache-counters.ts";
import { ClusterView } from "../../status/cluster-view.ts";
import { ExportProblems } from "../../status/export-problems.ts";
import { HealthReports } from "../../status/health/health-reports.ts";
import { StartGate } from "../../status/health/start-gate.ts";
import { MemberMetrics } from "../../status/member-metrics.ts";
import { MemberReleases } from "../../status/member-releases.ts";
import { OwnProblems } from "../../status/problems/own-problems.ts";
import { SettingDifferences } from "../../status/setting-differences.ts";
import { AbandonedImport } from "../imports/abandoned-import.ts";
import { OrphanWatch } from "../joining/orphan-watch.ts";
import type { BackupLayer } from "./backup-layer.ts";
import type { BaseLayer } from "./base-layer.ts";
import type { ConsensusLayer } from "./consensus-layer.ts";
import type { DataLayer } from "./data-layer.ts";
import type { ListenerSlot } from "./listener-slot.ts";
import { memberOf } from "./member-of.ts";
import type { MembershipLayer } from "./membership-layer.ts";
import type { RequestLayer } from "./request-layer.ts";
import type { ReshardingListener } from "./resharding-listener.ts";

export interface StatusLayer {
  readonly releases: MemberReleases;
  readonly settings: SettingDifferences;
  readonly splitWatch: SplitWatch;
  readonly exportProblems: ExportProblems;
  readonly startGate: StartGate;
  readonly figures: MemberMetrics;
  readonly cacheCounters: CacheCounters;
  readonly ownProblems: OwnProblems;
  readonly health: HealthReports;
  readonly orphanWatch: OrphanWatch;
  readonly view: ClusterView;
}

export interface StatusLayerDeps {
  readonly node: BaseLayer &
    ConsensusLayer &
    Pick<DataLayer, "capacity" | "quarantines" | "digests" | "transfers"> &
    Pick<RequestLayer, "router" | "meter" | "connectedClients" | "changes"> &
    Pick<MembershipLayer, "membership" | "otherClusters" | "relays" | "portWatch"> &
    Pick<BackupLayer, "automaticBackups">;
  readonly above: ListenerSlot<ReshardingListener>;
}

export function createStatusLayer({ node, above }: StatusLayerDeps): StatusLayer {
  const { standing, knownLeaders, membership, otherClusters, router, relays, clockSkew } = node;
  const member = memberOf(node);
  const releases = new MemberReleases();
  const settings = new SettingDifferences(member);
  const suggestions = new RuleSuggestions({ ...member, router });
  const splitWatch = new SplitWatch(member);
  const exportProblems = new ExportProblems({ ...member, changes: node.changes });
  const startGate = new StartGate({ ...member, membership });
  const figures = new MemberMetrics(node.nodeId, node.calls);
  const cacheCounters = new CacheCounters(node.groups);
  const serving = { ...member, standing, knownLeaders, membership, otherClusters, splitWatch, router };
  const ownProblems = new OwnProblems({
    ...serving,
    ownAddress: node.ownAddress,
    turns: node.turns,
    shards: node.shards,
    capacity: node.capacity,
    digests: node.digests,
    abandonedImport: new AbandonedImport({ ...member, shards: node.shards, router }),
    transfers: node.transfers,
    connectedClients: node.connectedClients,
    meter: node.meter,
    portWatch: node.portWatch,
    clockSkew,
    relays,
    startGate,
    cacheCounters,
  });
  const health = new HealthReports({ ...serving, relays, ownProblems });
  const orphanWatch = new OrphanWatch({ ...member, hooks: node.hooks });
  const view = new ClusterView({
    ...serving,
    version: node.version,
    shards: node.shards,
    quarantines: node.quarantines,
    automaticBackups: node.automaticBackups,
    clockSkew,
    releases,
    settings,
    suggestions,
    health,
    exportProblems,
    splits: { mergeProgress: (map) => above.listener.mergeProgress(map) },
  });
  return {
    releases,
    settings,
    splitWatch,
    exportProblems,
    startGate,
    figures,
    cacheCounters,
    ownProblems,
    health,
    orphanWatch,
    view,
  };
}
