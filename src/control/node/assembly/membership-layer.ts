/** Layer 5 of a node: how it finds, joins and leaves a cluster, and what it reports about it. */

import { Listening } from "../../../fleet/cluster/founding/listening.ts";
import { SystemRecovery } from "../../../fleet/cluster/recovery/system-recovery.ts";
import { NamesakeWatch } from "../../../fleet/member/namesakes.ts";
import type { Usage } from "../../../fleet/placement/usage.ts";
import type { CloseStack } from "../../../foundation/base/close-stack.ts";
import { SYSTEM_GROUP } from "../../../foundation/base/ids.ts";
import type { Random } from "../../../foundation/base/random.ts";
import { Relays } from "../../../network/transport/relay/relays.ts";
import { quorumLoss } from "../../../requests/routing/group-quorum.ts";
import { OldClientRequests } from "../../../servers/client-access/legacy/old-client-requests.ts";
import { OlderClients } from "../../../servers/client-access/older-clients.ts";
import { MemberClients } from "../../../servers/client-access/redis/member-clients.ts";
import { SentinelDirectory } from "../../../servers/client-access/redis/sentinel-directory.ts";
import { AutomaticBackups } from "../../../streams/backup/automatic-backups.ts";
import { Repairs } from "../../../streams/backup/restore/repairs.ts";
import { RuleChanges } from "../../placement-rules/rule-changes.ts";
import { RuleSuggestions } from "../../placement-rules/rule-suggestions.ts";
import { RuleSweep } from "../../placement-rules/rule-sweep.ts";
import { ReplicaChecks } from "../../replica-check/replica-checks.ts";
import { AutoSplit } from "../../reshard/auto-split.ts";
import { LoadMeter } from "../../reshard/load-meter.ts";
import { Resharding } from "../../reshard/resharding.ts";
import { SplitDriver } from "../../reshard/split-driver.ts";
import { SplitWatch } from "../../reshard/split-watch.ts";
import { ClusterActivity } from "../../status/activity/cluster-activity.ts";
import { MemberActivity } from "../../status/activity/member-activity.ts";
import { CacheCounters } from "../../status/cache-counters.ts";
import { ClusterView } from "../../status/cluster-view.ts";
import { MemberEvents } from "../../status/events/member-events.ts";
import { ExportProblems } from "../../status/export-problems.ts";
import { HealthReports } from "../../status/health/health-reports.ts";
import { announceReadiness } from "../../status/health/readiness.ts";
import { StartGate } from "../../status/health/start-gate.ts";
import { MemberMetrics } from "../../status/member-metrics.ts";
import { MemberReleases } from "../../status/member-releases.ts";
import { OutageWatch } from "../../status/outage-watch.ts";
import { PortWatch } from "../../status/port-watch.ts";
import { OwnProblems } from "../../status/problems/own-problems.ts";
import { Rebalancing } from "../../status/rebalancing.ts";
import { SettingDifferences } from "../../status/setting-differences.ts";
import { ShardMoves } from "../../status/shard-moves.ts";
import { ClusterProbe, listenMs } from "../joining/cluster-probe.ts";
import { Invitations } from "../joining/invitations.ts";
import { OrphanWatch } from "../joining/orphan-watch.ts";
import { OtherClusters } from "../joining/other-clusters.ts";
import { ownStart, SeedlessStarts } from "../joining/seedless-starts.ts";
import { Shutdown } from "../lifecycle/shutdown.ts";
import { MemberAddresses } from "../membership/member-addresses.ts";
import { Membership } from "../membership/membership.ts";
import type { NodePorts } from "../node-ports.ts";
import { LostWorkers } from "../recovery/lost-workers.ts";
import type { BaseLayer } from "./base-layer.ts";
import type { ConsensusLayer } from "./consensus-layer.ts";
import type { DataLayer } from "./data-layer.ts";
import type { RequestLayer } from "./request-layer.ts";

export interface MembershipLayer {
  readonly membership: Membership;
  readonly memberAddresses: MemberAddresses;
  readonly memberEvents: MemberEvents;
  readonly lookout: ClusterProbe;
  readonly loneStarts: SeedlessStarts;
  readonly otherClusters: OtherClusters;
  readonly lostWorkers: LostWorkers;
  readonly orphanWatch: OrphanWatch;
  readonly invitations: Invitations;
  readonly sentinels: SentinelDirectory;
  readonly portWatch: PortWatch;
  readonly relays: Relays;
  readonly releases: MemberReleases;
  readonly figures: MemberMetrics;
  readonly clients: MemberClients;
  readonly activity: ClusterActivity;
  readonly cacheCounters: CacheCounters;
  readonly settings: SettingDifferences;
  readonly placement: RuleChanges;
  readonly moves: ShardMoves;
  readonly outages: OutageWatch;
  readonly health: HealthReports;
  readonly startGate: StartGate;
  readonly view: ClusterView;
  readonly rebalancing: Rebalancing;
  readonly resharding: Resharding;
  readonly splits: SplitDriver;
  readonly splitWatch: SplitWatch;
  readonly oldClients: OldClientRequests;
  readonly olderClients: OlderClients;
  /** Emits `ready` or `not-ready` now, if readiness has changed. */
  readonly checkReadiness: () => void;
  readonly repairs: Repairs;
  readonly usages: Resharding["usages"];
  readonly shutdown: Shutdown;
  readonly automaticBackups: AutomaticBackups;
  readonly exportProblems: ExportProblems;
  readonly ownProblems: OwnProblems;
  readonly replicaChecks: ReplicaChecks;
}

export interface MembershipLayerDeps {
  readonly node: BaseLayer &
    ConsensusLayer &
    Pick<
      DataLayer,
      | "holdsKeyspaces"
      | "transit"
      | "eventual"
      | "capacity"
      | "shardClocks"
      | "quarantines"
      | "digests"
      | "transfers"
    > &
    Pick<
      RequestLayer,
      | "router"
      | "meter"
      | "connectedClients"
      | "changes"
      | "changeServer"
      | "watches"
      | "messages"
      | "messageApi"
    >;
  readonly ports: NodePorts;
  readonly random: Readonly<Record<"probe" | "otherClusters" | "membership", Random>>;
  readonly resources: CloseStack;
}

export function createMembershipLayer({
  node,
  ports,
  random,
  resources,
}: MembershipLayerDeps): MembershipLayer {
  const { nodeId, options, clock, gossip, control, calls, ownAddress } = node;
  const portWatch = resources.add(
    new PortWatch({
      clock,
      gossip,
      links: node.links,
      own: () => ownAddress.value,
      emit: (event) => node.events.emit(event),
    }),
  );
  const relays = resources.add(new Relays({ ...node, stateOf: (peer) => gossip.member(peer)?.state }));
  const lookout = resources.add(
    new ClusterProbe({
      self: nodeId,
      preset: options.gossip,
      clock,
      random: random.probe,
      gossip,
      clusterId: () => control.clusterId,
    }),
  );
  const listening = resources.add(new Listening(clock, listenMs(options.port, options.gossip)));
  const otherClusters = new OtherClusters(node, listening, random.otherClusters, (reason) => {
    node.router.bar(reason);
    node.watches.bar(reason);
  });
  const loneStarts = new SeedlessStarts({
    gossip,
    own: () => ownStart(node),
    onChange: () => memberAddresses.watch(),
  });
  const seeking = { ...node, lookout, loneStarts, otherClusters };
  const memberAddresses: MemberAddresses = new MemberAddresses(seeking);
  const memberEvents = new MemberEvents(node);
  const moves = new ShardMoves(node);
  const outages = new OutageWatch(seeking);
  const membership = resources.add(
    new Membership({
      node: { ...seeking, moves, outages },
      ports,
      calls,
      places: memberAddresses,
      listening,
      storeVersion: node.storeVersion,
      speaks: node.version.speaks.max,
      random: random.membership,
    }),
  );
  if (options.trustSeedProvider)
    resources.add(
      new SystemRecovery({
        ...node,
        self: nodeId,
        periodMs: options.autoRecoverMs,
        witness: membership.witness,
        lacksMajority: () => !node.lifecycle.isEnding && quorumLoss(node, SYSTEM_GROUP) !== null,
        warn: (text) => node.log("warn", text),
      }),
    );

  const releases = new MemberReleases();
  const settings = new SettingDifferences(node);
  const suggestions = new RuleSuggestions(node);
  const stores = ports.backupStores ?? { backupTo: null, restoreFrom: null };
  const usages: MembershipLayer["usages"] = () => resharding.usages();
  const splitFor = (sizes: readonly Usage[]): Promise<boolean> => autoSplit.prepareFor(sizes);
  const automaticBackups = resources.add(new AutomaticBackups({ ...node, usages, splitFor }, calls, stores));
  const splitWatch = new SplitWatch(node);
  const serving = { ...node, otherClusters, membership, automaticBackups, splitWatch };
  const exportProblems = new ExportProblems(node);
  const startGate = new StartGate(serving);
  const figures = new MemberMetrics(nodeId, calls);
  const cacheCounters = new CacheCounters(node.groups);
  const ownProblems = new OwnProblems({ ...serving, relays, portWatch, startGate, cacheCounters });
  const health = new HealthReports({ ...serving, relays, ownProblems, figures });
  const orphanWatch = new OrphanWatch(node);
  const oldClients = new OldClientRequests(node, calls);
  const olderClients = new OlderClients(clock);
  const splits = new SplitDriver(node, () => ({
    awaitsClients: oldClients.connections > 0 && oldClients.mayBeOutdated,
    olderClients: olderClients.names,
  }));
  const view = new ClusterView({
    ...serving,
    releases,
    settings,
    suggestions,
    health,
    exportProblems,
    splits,
  });
  const resharding = new Resharding({ ...node, view, splits });
  const meter = new LoadMeter({
    ...node,
    commands: node.router.commands,
    hashModulo: ports.keyHash.modulo,
    busyMs: ports.busyMs ?? (() => 0),
  });
  const autoSplit = new AutoSplit(node, { resharding, meter, splits });
  const clients = new MemberClients(node);
  const ownActivity = new MemberActivity({ ...node, clients });
  for (const watch of [new RuleSweep(node), new NamesakeWatch(node)]) node.tasks.add(() => watch.run());
  return {
    membership,
    memberAddresses,
    memberEvents,
    lookout,
    loneStarts,
    otherClusters,
    lostWorkers: new LostWorkers(node),
    orphanWatch,
    invitations: new Invitations({ ...node, membership, otherClusters }),
    sentinels: new SentinelDirectory(node),
    portWatch,
    relays,
    releases,
    figures,
    clients,
    activity: new ClusterActivity(node, ownActivity),
    cacheCounters,
    settings,
    moves,
    outages,
    health,
    startGate,
    view,
    placement: new RuleChanges(node),
    rebalancing: new Rebalancing(node),
    resharding,
    splits,
    splitWatch,
    oldClients,
    olderClients,
    checkReadiness: announceReadiness({ ...serving, health, startGate }),
    repairs: resources.add(new Repairs({ ...node, usages }, stores)),
    usages,
    shutdown: new Shutdown(serving),
    automaticBackups,
    exportProblems,
    ownProblems,
    replicaChecks: new ReplicaChecks(serving),
  };
}
