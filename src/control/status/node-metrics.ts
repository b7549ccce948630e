import type { SnapshotTransfer } from "../../consensus/host/snapshot-transfer.ts";
import { type ClusterMap, SLOW_CAUSES } from "../../fleet/cluster/cluster-map.ts";
import { holdersIn } from "../../fleet/cluster/holders.ts";
import { machineCount } from "../../fleet/cluster/machine-members.ts";
import type { Responsiveness } from "../../fleet/cluster/responsiveness/responsiveness.ts";
import { isMerge } from "../../fleet/cluster/split-commands.ts";
import type { TransitBudget } from "../../foundation/scheduler/transit-budget.ts";
import type { TurnWatch } from "../../foundation/scheduler/turn-watch.ts";
import type { Eventual } from "../../keyspaces/eventual/eventual.ts";
import type { Bulk } from "../../network/transport/bulk.ts";
import type { Relays } from "../../network/transport/relay/relays.ts";
import type { PubSub } from "../../requests/pubsub/pubsub.ts";
import type { Capacity } from "../../requests/replica/capacity/capacity.ts";
import { ShardMachine } from "../../requests/replica/shard-machine.ts";
import type { ShardService } from "../../requests/replica/shard-service.ts";
import type { CrossShardExecutor } from "../../requests/routing/cross-shard/executor.ts";
import type { Forwarding } from "../../requests/routing/forwarding.ts";
import type { Router } from "../../requests/routing/router.ts";
import type { RequestMeter } from "../../requests/traffic/request-meter.ts";
import type { MemberState, NodeMetrics } from "../../servers/admin/status.ts";
import type { AutomaticBackups } from "../../streams/backup/automatic-backups.ts";
import type { ChangeServer } from "../../streams/changes/stream/change-server.ts";
import type { Watches } from "../../streams/changes/watches.ts";
import type { CacheCounters } from "./cache-counters.ts";
import type { ClusterView } from "./cluster-view.ts";
import type { ExportProblems } from "./export-problems.ts";
import { type ReadinessView, shardVerdicts } from "./health/readiness.ts";
import type { PortWatch } from "./port-watch.ts";
import type { ShardMoves } from "./shard-moves.ts";

/** Everything that counts something. */
export interface MeteredNode extends ReadinessView {
  readonly cacheCounters: CacheCounters;
  readonly quarantines: { readonly count: number };
  readonly digests: { readonly counters: Readonly<Record<"digests" | "workMs" | "differences", number>> };
  readonly meter: RequestMeter;
  readonly router: Router;
  readonly crossShard: Pick<CrossShardExecutor, "counters">;
  readonly forwarding: Forwarding;
  readonly watches: Watches;
  readonly changeServer: ChangeServer;
  readonly messages: PubSub;
  readonly eventual: Eventual;
  readonly capacity: Capacity;
  readonly transit: TransitBudget;
  readonly shards: Pick<ShardService, "longReads" | "writeHold">;
  readonly bulk: Bulk;
  readonly transfers: SnapshotTransfer;
  readonly backupCounters: { readonly sent: number; readonly failed: number };
  readonly automaticBackups: AutomaticBackups;
  readonly exportProblems: ExportProblems;
  readonly moves: ShardMoves;
  readonly portWatch: PortWatch;
  readonly relays: Relays;
  readonly turns: TurnWatch;
  readonly responsiveness: Responsiveness;
  readonly clockSkew: { readonly skewMs: number };
  readonly view: Pick<ClusterView, "members">;
  storeCounters(): Readonly<Record<string, number>>;
  notReadyReason(): string | null;
}

export function collectMetrics(node: MeteredNode): NodeMetrics {
  return { counters: counters(node), gauges: gauges(node) };
}

function counters(node: MeteredNode): Record<string, number> {
  const { router, forwarding, messages, groups, bulk, transfers, gossip, links, control, events } = node;
  return {
    ...node.meter.counters(),
    shard_reads_total: router.counters.reads,
    local_reads_total: router.counters.localReads,
    replica_reads_total: router.counters.replicaReads,
    leased_reads_total: router.counters.leasedReads,
    lease_clock_faults_total: groups.leases.clockFaults,
    request_retries_total: router.counters.retries,
    requests_busy_total: router.counters.busy,
    sessions_opened_total: router.counters.sessionsOpened,
    cross_shard_requests_total: node.crossShard.counters.jobs,
    cross_shard_commits_total: node.crossShard.counters.commits,
    cross_shard_conflicts_total: node.crossShard.counters.conflicts,
    requests_forwarded_total: forwarding.counters.sent,
    requests_served_for_others_total: forwarding.counters.served,
    requests_redirected_total: forwarding.counters.redirected,
    messages_published_total: messages.counters.published,
    messages_sent_total: messages.counters.sent,
    messages_received_total: messages.counters.received,
    messages_lost_total: messages.counters.lost,
    raft_turns_total: groups.counters.turns,
    raft_log_writes_total: groups.counters.writes,
    raft_entries_appended_total: groups.counters.entriesAppended,
    replica_digests_total: node.digests.counters.digests,
    replica_digest_seconds_total: node.digests.counters.workMs / 1_000,
    replica_differences_total: node.digests.counters.differences,
    checkpoints_total: groups.counters.checkpoints,
    checkpoints_failed_total: groups.counters.checkpointsFailed,
    checkpoint_bytes_total: groups.counters.checkpointBytes,
    raft_messages_sent_total: groups.counters.messagesSent,
    raft_messages_received_total: groups.counters.messagesReceived,
    raft_messages_dropped_total: groups.counters.messagesDropped,
    snapshots_started_total: transfers.counters.started,
    snapshots_resumed_total: bulk.counters.resumed,
    snapshot_bytes_sent_total: bulk.counters.bytesSent,
    snapshot_bytes_received_total: bulk.counters.bytesReceived,
    snapshots_sent_total: transfers.counters.sent,
    snapshots_received_total: transfers.counters.received,
    snapshots_postponed_total: transfers.counters.postponed,
    snapshots_failed_total: transfers.counters.failed,
    catch_ups_abandoned_total: groups.counters.catchUpsAbandoned,
    catch_up_delayed_writes_total: groups.counters.writesPaced,
    backups_sent_total: node.backupCounters.sent,
    backups_failed_total: node.backupCounters.failed,
    automatic_backup_failures_total: node.automaticBackups.failures,
    membership_steps_total: control.driver.counters.steps,
    shard_moves_total: node.moves.counters.moves,
    leader_transfers_total: control.driver.counters.transfers,
    gossip_datagrams_sent_total: gossip.counters.datagramsSent,
    gossip_datagrams_received_total: gossip.counters.datagramsReceived,
    gossip_datagrams_malformed_total: gossip.counters.datagramsMalformed,
    gossip_exchanges_total: gossip.counters.exchanges,
    events_total: events.emitted,
    long_turns_total: node.turns.count,
    ...prefixed("changes_", node.changeServer.counters),
    ...node.capacity.counters(),
    long_reads_refused_total: node.shards.longReads.counters.refused,
    long_reads_cancelled_total: node.shards.longReads.counters.cancelled,
    transit_waits_total: node.transit.counters.waits,
    transit_disconnects_total:
      node.transit.counters.disconnects + node.transit.unsent.cutOffs + node.transit.unread.cutOffs,
    ...node.eventual.counters(),
    ...prefixed("link_", { ...links.counters }),
    ...prefixed("store_", node.storeCounters()),
    ...prefixed("swim_", gossip.swimCounters),
    ...node.cacheCounters.read(),
  };
}

/** The gauges of the replicas and their memory. The daemon reads them every second, so they must stay cheap. */
export function replicaGauges(node: MeteredNode): Record<string, number> {
  let led = 0;
  let quiesced = 0;
  let keys = 0;
  let bytes = 0;
  let accountedBytes = 0;
  let heapBytes = 0;
  let offHeapBytes = 0;
  let logBytes = 0;
  let hosted = 0;
  let snapshots = 0;
  let undecided = 0;
  for (const group of node.groups.groups()) {
    hosted++;
    if (group.isLeader) led++;
    if (group.raft.quiesced) quiesced++;
    logBytes += group.raft.logBytes;
    if (!(group.machine instanceof ShardMachine)) continue;
    keys += group.machine.cache.entryCount;
    snapshots += group.machine.cache.snapshotsOpen;
    undecided += group.machine.cache.transactions.heldSince(Number.POSITIVE_INFINITY).length;
    bytes += group.machine.cache.keyBytes + group.machine.cache.valueBytes;
    accountedBytes += group.machine.cache.accountedBytes;
    heapBytes += group.machine.cache.heapBytes;
    offHeapBytes += group.machine.cache.offHeapBytes;
  }
  return {
    groups_hosted: hosted,
    groups_led: led,
    groups_quiesced: quiesced,
    groups_failed: node.groups.failedGroups.size,
    shards_quarantined: node.quarantines.count,
    raft_log_bytes: logBytes,
    disk_full: node.standing.diskFull === null ? 0 : 1,
    disk_stalled: node.standing.diskStalled ? 1 : 0,
    cache_replica_keys: keys,
    cache_replica_bytes: bytes,
    snapshots_sending: node.bulk.sending,
    snapshots_receiving: node.bulk.receiving,
    snapshots_suspended: node.bulk.suspended,
    cache_snapshots_open: snapshots,
    transactions_undecided: undecided,
    cache_accounted_bytes: accountedBytes,
    cache_heap_bytes: heapBytes,
    cache_off_heap_bytes: offHeapBytes,
    capacity_used_ratio: node.capacity.usedShare,
    transit_bytes: node.transit.usedBytes,
  };
}

function gauges(node: MeteredNode): Record<string, number> {
  return {
    ...replicaGauges(node),
    answers_waiting: node.forwarding.answersWaiting,
    requests_outstanding: node.router.outstanding,
    rebalance_paused: node.control.map?.settings.rebalancePaused === true ? 1 : 0,
    backup_failing: node.automaticBackups.lastStatus?.problem == null ? 0 : 1,
    changes_exports_stalled: node.exportProblems.own().length,
    backup_age_seconds: node.automaticBackups.ageMs / 1_000,
    watches_open: node.watches.open,
    ...node.changeServer.gauges(),
    ...node.eventual.gauges(),
    message_channels: node.messages.topics("channel") + node.messages.topics("shard-channel"),
    message_patterns: node.messages.topics("pattern"),
    cluster_members: node.control.map?.members.length ?? 0,
    cluster_machines: machineCount(holdersIn(node.control.map)),
    cluster_members_without_data: node.control.map?.members.filter(({ weight }) => weight === 0).length ?? 0,
    ...memberGauges(node),
    ...slownessGauges(node),
    cluster_map_version: node.control.map?.version ?? 0,
    cluster_shards: node.control.map?.shardCount ?? 0,
    ...reshardGauges(node.control.map),
    ...shardGauges(node),
    members_without_udp: node.portWatch.blocked("udp").length,
    members_without_tcp: node.portWatch.blocked("tcp").length,
    members_relayed: node.relays.problems().length,
    clock_skew_seconds: Math.round(node.clockSkew.skewMs) / 1_000,
    gossip_local_health: node.gossip.localHealth,
    ready: node.notReadyReason() === null ? 1 : 0,
  };
}

function slownessGauges({
  responsiveness: { delays },
  standing: { slowness },
  control,
}: MeteredNode): Record<string, number> {
  const held = (control.map?.members ?? []).filter((member) => member.slowness !== undefined);
  const ofCauses = SLOW_CAUSES.flatMap((cause) => {
    const name = cause.replace("-", "_");
    return [
      [`delay_${name}_seconds`, (delays[cause] ?? 0) / 1_000],
      [`slow_${name}`, slowness?.cause === cause && !slowness.isRecovering ? 1 : 0],
    ];
  });
  return { ...Object.fromEntries(ofCauses), members_slow: held.length };
}

/** Members by their state, as `crema members` shows it. */
function memberGauges(node: MeteredNode): Record<string, number> {
  const count: Record<MemberState, number> = {
    joining: 0,
    alive: 0,
    suspect: 0,
    dead: 0,
    draining: 0,
    left: 0,
  };
  for (const { state } of node.view.members()) count[state]++;
  return Object.fromEntries(Object.entries(count).map(([state, members]) => [`members_${state}`, members]));
}

/** Of all shards of the cluster, as this node sees them. */
function shardGauges(node: MeteredNode): Record<string, number> {
  const { electing, unreachable, unwritable } = shardVerdicts(node);
  return { shards_without_leader: electing + unreachable, shards_without_quorum: unreachable + unwritable };
}

/** `packetsSent` under `swim_` becomes `swim_packets_sent_total`. */
function prefixed(prefix: string, counters: Readonly<Record<string, number>>): Record<string, number> {
  const named: Record<string, number> = {};
  for (const [name, value] of Object.entries(counters)) {
    named[`${prefix}${name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`)}_total`] = value;
  }
  return named;
}

function reshardGauges(map: ClusterMap | null): Record<string, number> {
  const [split, merge] = map !== null && isMerge(map) ? [undefined, map.split] : [map?.split, undefined];
  return {
    split_target_shards: split?.target ?? 0,
    split_paused: split?.isPaused === true ? 1 : 0,
    merge_target_shards: merge?.target ?? 0,
    merge_paused: merge?.isPaused === true ? 1 : 0,
  };
}
