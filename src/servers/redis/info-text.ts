/**
 * The text of INFO, section by section. Fields carry the names Redis gives them where they mean the same; what is
 * crema's own begins with `crema_`.
 */

import { randomBytes } from "node:crypto";
import { totalmem } from "node:os";
import process from "node:process";
import { forEachKey } from "../../execution/commands/command-facts.ts";
import { REDIS_VERSION } from "../../execution/commands/server/redis-version.ts";
import { unreachable } from "../../foundation/base/assert.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import type { ClientServices } from "./client.ts";
import { ratioFields } from "./info/info-ratios.ts";
import { constantFields } from "./info-constants.ts";
import { processMemory } from "./process-memory.ts";
import { attachedReplicas, replicationOffset, sourceOf } from "./replicas/replication-state.ts";
import { redisModeOf } from "./resp-services.ts";

export const INFO_SECTIONS = [
  "server",
  "clients",
  "memory",
  "persistence",
  "stats",
  "replication",
  "cpu",
  "modules",
  "commandstats",
  "errorstats",
  "cluster",
  "keyspace",
] as const;

export type InfoSection = (typeof INFO_SECTIONS)[number];

/** What INFO answers when it is asked for nothing in particular. */
const INFO_DEFAULT_SECTIONS: readonly InfoSection[] = INFO_SECTIONS.filter(
  (section) => section !== "commandstats",
);

/** The sections that the arguments of INFO ask for. */
export function wantedSections(words: readonly string[]): ReadonlySet<InfoSection> {
  const wanted = new Set<InfoSection>(words.length === 0 ? INFO_DEFAULT_SECTIONS : []);
  for (const word of words) {
    const name = word.toLowerCase();
    if (name === "default") for (const section of INFO_DEFAULT_SECTIONS) wanted.add(section);
    else if (name === "all" || name === "everything")
      for (const section of INFO_SECTIONS) wanted.add(section);
    else for (const section of INFO_SECTIONS) if (section === name) wanted.add(section);
  }
  return wanted;
}

export interface DatabaseCounts {
  keys: number;
  expiring: number;
  ttlSumMs: number;
}

type Field = readonly [name: string, value: string | number];

/** The text of `sections`. `keys` is the number of keys in all shards, by database, or why it is not known; null when not wanted. */
export function infoText(
  services: ClientServices,
  sections: ReadonlySet<InfoSection>,
  keys: readonly DatabaseCounts[] | "unknown" | null,
): string {
  const texts: string[] = [];
  for (const section of INFO_SECTIONS) {
    if (!sections.has(section)) continue;
    const title = section === "cpu" ? "CPU" : section.charAt(0).toUpperCase() + section.slice(1);
    const fields = fieldsOf(section, services, keys);
    const measured = [...fields, ...ratioFields(new Map(fields))].map(([name, value]) => `${name}:${value}`);
    texts.push(`${[`# ${title}`, ...measured, ...constantFields(section)].join("\r\n")}\r\n`);
  }
  return texts.join("\r\n");
}

/** The replicas of Redis that are connected here. */
function replicaFields(services: ClientServices): readonly Field[] {
  const lines = attachedReplicas(services).map(
    ({ host, port, isOnline, offset, lagSeconds }) =>
      `ip=${host},port=${port},state=${isOnline ? "online" : "send_bulk"},offset=${offset},lag=${lagSeconds}`,
  );
  return [["connected_slaves", lines.length], ...lines.map((line, at): Field => [`slave${at}`, line])];
}

function roleFields({ admin }: ClientServices): readonly Field[] {
  const replica = admin.replica?.status();
  if (replica === undefined) return [["role", "master"]];
  const { host, port } = sourceOf(replica);
  return [
    ["role", "slave"],
    ["master_host", host],
    ["master_port", port],
    ["master_link_status", replica.state === "following" ? "up" : "down"],
    ["master_sync_in_progress", replica.state === "loading" ? 1 : 0],
    ["slave_read_only", 1],
    ["crema_replica_state", replica.state],
    ["crema_replica_lag_ms", replica.lagMs ?? -1],
  ];
}

function fieldsOf(
  section: InfoSection,
  services: ClientServices,
  keys: readonly DatabaseCounts[] | "unknown" | null,
): readonly Field[] {
  switch (section) {
    case "server":
      return serverFields(services);
    case "clients":
      return [
        ["connected_clients", services.stats.connectionsOpen],
        ["maxclients", services.settings.maxClients],
        ...watchFields(services),
        ...waitingFields(services),
        ["pubsub_clients", subscribersOf(services)],
        ["tracking_clients", services.trackingTable.clients],
      ];
    case "memory":
      return memoryFields(services);
    case "persistence":
      return [
        ...loadingFields(services),
        ...saveFields(services),
        ["aof_enabled", services.settings.get("appendonly") === "yes" ? 1 : 0],
      ];
    case "stats":
      return statsFields(services);
    case "replication":
      return [
        ...roleFields(services),
        ...replicaFields(services),
        ["master_replid", runIdOf(services)],
        ["master_repl_offset", replicationOffset(services)],
        ["repl_backlog_size", services.settings.get("repl-backlog-size") ?? 0],
      ];
    case "cpu":
      return cpuFields();
    case "modules":
      return [];
    case "commandstats":
      return commandFields(services);
    case "errorstats":
      return [
        ["crema_errors", `refused=${refusedOf(services)},failed=${failedOf(services)}`],
        ...[...services.stats.errorWords].map(
          ([word, count]): Field => [`errorstat_${word}`, `count=${count}`],
        ),
      ];
    case "cluster":
      return [
        ["cluster_enabled", redisModeOf(services) === "cluster" ? 1 : 0],
        ["crema_shards", shardCountOf(services) ?? 0],
        ["crema_ready", services.admin.notReadyReason() === null ? 1 : 0],
      ];
    case "keyspace":
      if (keys === "unknown") return [["crema_keys", "unknown"]];
      return (keys ?? []).flatMap((count, database): Field[] =>
        count.keys === 0 ? [] : [[`db${database}`, databaseText(count)]],
      );
    default:
      return unreachable(section);
  }
}

/** A save is a BGSAVE or BGREWRITEAOF on this node. Changes are those of its replicas. */
function saveFields(services: ClientServices): readonly Field[] {
  const { admin } = services;
  const { counters, gauges } = admin.metrics();
  const changes = counters.cache_commands_changing_total ?? 0;
  const running = admin.saves?.isRunning === true ? 1 : 0;
  return [
    ["rdb_changes_since_last_save", Math.max(0, changes - (admin.saves?.savedChanges ?? 0))],
    ["rdb_bgsave_in_progress", running],
    ["rdb_last_save_time", lastSaveSeconds(services)],
    ["rdb_last_bgsave_status", admin.saves?.hasFailed === true || gauges.backup_failing === 1 ? "err" : "ok"],
    ["aof_rewrite_in_progress", running],
    ["aof_last_write_status", gauges.disk_full === 1 ? "err" : "ok"],
  ];
}

export function lastSaveSeconds({ admin }: ClientServices): number {
  return Math.floor((admin.saves?.succeededAtMs ?? performance.timeOrigin) / 1_000);
}

function databaseText({ keys, expiring, ttlSumMs }: DatabaseCounts): string {
  const averageMs = expiring === 0 ? 0 : Math.round(ttlSumMs / expiring);
  return `keys=${keys},expires=${expiring},avg_ttl=${averageMs}`;
}

/** Clients that read it ask again after a while, and send nothing before. */
function loadingFields(services: ClientServices): readonly Field[] {
  if (shardCountOf(services) !== null && services.admin.replica?.status().state !== "loading")
    return [["loading", 0]];
  return [
    ["loading", 1],
    ["loading_eta_seconds", 1],
  ];
}

/** null: this node belongs to no cluster yet. */
export function shardCountOf({ shardApi }: ClientServices): number | null {
  try {
    return shardApi.shardMap.count;
  } catch (error) {
    if (error instanceof CremaError && error.code === "CREMA_NOT_READY") return null;
    throw error;
  }
}

/** Clients with keys that they WATCH. */
function watchFields({ clients }: ClientServices): readonly Field[] {
  const counts = [...clients.values()].map(({ watched }) => watched.size).filter((count) => count > 0);
  return [
    ["watching_clients", counts.length],
    ["total_watched_keys", counts.reduce((sum, count) => sum + count, 0)],
  ];
}

function serverFields(services: ClientServices): readonly Field[] {
  const uptimeSeconds = Math.floor(process.uptime());
  return [
    ["redis_version", REDIS_VERSION.text],
    ["redis_mode", redisModeOf(services)],
    ["crema_version", services.cremaVersion],
    ["crema_node_id", services.admin.nodeId],
    ...workerFields(services),
    ["node_version", process.version],
    ["os", `${process.platform} ${process.arch}`],
    ["arch_bits", 64],
    ["process_id", process.pid],
    ["run_id", runIdOf(services)],
    ["tcp_port", services.port()],
    ["server_time_usec", Math.floor(services.shardApi.wallMs() * 1_000)],
    ["uptime_in_seconds", uptimeSeconds],
    ["uptime_in_days", Math.floor(uptimeSeconds / 86_400)],
    ["executable", process.execPath],
  ];
}

/** Drawn when first needed, because the simulator creates servers too. */
const runIds = new WeakMap<ClientServices, string>();

/** Tools detect a restart by it, so the workers behind one port have the same. */
export function runIdOf(services: ClientServices): string {
  const id = services.workers?.runId ?? runIds.get(services) ?? randomBytes(20).toString("hex");
  runIds.set(services, id);
  return id;
}

function workerFields({ workers }: ClientServices): readonly Field[] {
  if (workers === null) return [];
  return [
    ["crema_worker", workers.number],
    ["crema_workers", workers.counts.wanted],
  ];
}

/** Tools divide `used_memory` by `maxmemory`, so it has only the bytes that count towards that limit. */
function memoryFields(services: ClientServices): readonly Field[] {
  const { rss, heapUsed, external } = processMemory();
  const allocated = heapUsed + external;
  const { gauges } = services.admin.metrics();
  const used = gauges.cache_accounted_bytes ?? 0;
  const peak = services.samples.peakWith(used);
  const dataset = Math.min(used, gauges.cache_replica_bytes ?? used);
  const limit = services.settings.get("maxmemory") ?? "";
  return [
    ["used_memory", used],
    ["used_memory_human", human(used)],
    ["used_memory_rss", rss],
    ["used_memory_rss_human", human(rss)],
    ["used_memory_peak", peak],
    ["used_memory_peak_human", human(peak)],
    ["used_memory_overhead", used - dataset],
    ["used_memory_dataset", dataset],
    ["total_system_memory", totalmem()],
    ["total_system_memory_human", human(totalmem())],
    ["allocator_allocated", allocated],
    ["mem_fragmentation_bytes", rss - allocated],
    ["crema_dataset_bytes", used],
    ["crema_dataset_keys", gauges.cache_replica_keys ?? 0],
    ["number_of_cached_scripts", services.scripts.count],
    ["maxmemory", limit],
    ["maxmemory_human", human(Number(limit))],
    ["maxmemory_policy", services.settings.get("maxmemory-policy") ?? ""],
  ];
}

function statsFields({
  stats,
  samples,
  clock,
  admin,
  messages,
  trackingTable,
}: ClientServices): readonly Field[] {
  const { counters } = admin.metrics();
  const nowMs = clock.nowMs();
  return [
    ["total_connections_received", stats.connectionsAccepted],
    ["total_commands_processed", stats.requests],
    ["instantaneous_ops_per_sec", samples.perSecond("requests", nowMs)],
    ["instantaneous_input_kbps", (samples.perSecond("bytesRead", nowMs) / 1_024).toFixed(2)],
    ["instantaneous_output_kbps", (samples.perSecond("bytesWritten", nowMs) / 1_024).toFixed(2)],
    ["crema_byte_path_commands", stats.bytePathRequests],
    ["total_net_input_bytes", stats.bytesRead],
    ["total_net_output_bytes", stats.bytesWritten],
    ["rejected_connections", stats.connectionsRejected],
    ["total_error_replies", stats.errorsTold],
    ["total_reads_processed", stats.socketReads],
    ["total_writes_processed", stats.socketWrites],
    ["total_client_processing_events", stats.socketReads],
    ["avg_pipeline_length_sum", stats.requests],
    ["avg_pipeline_length_cnt", stats.socketReads],
    ["client_output_buffer_limit_disconnections", stats.slowReaders],
    ["expired_keys", counters.cache_expirations_total ?? 0],
    ["evicted_keys", counters.cache_evictions_total ?? 0],
    ["keyspace_hits", counters.cache_hits_total ?? 0],
    ["keyspace_misses", counters.cache_misses_total ?? 0],
    ["pubsub_channels", messages.names("channel", null).size],
    ["pubsub_patterns", messages.names("pattern", null).size],
    ["pubsub_live", Number(messages.liveness.remainingMs > 0)],
    ["tracking_total_keys", trackingTable.keys],
    ["tracking_total_items", trackingTable.items],
    ["tracking_total_prefixes", trackingTable.prefixes],
    // Of MIGRATE: a node dials no other server at the word of a client.
    ["migrate_cached_sockets", 0],
    ["pubsubshard_channels", messages.names("shard-channel", null).size],
    ["acl_access_denied_auth", stats.denied.auth],
    ["acl_access_denied_cmd", stats.denied.command],
    ["acl_access_denied_key", stats.denied.key],
    ["acl_access_denied_channel", stats.denied.channel],
    ["crema_idle_expired_keys", counters.cache_idle_expirations_total ?? 0],
    ["crema_writes_refused_for_room", counters.capacity_writes_refused_total ?? 0],
    ["crema_protocol_errors", stats.protocolErrors],
    ["crema_slow_readers_closed", stats.slowReaders],
  ];
}

function cpuFields(): readonly Field[] {
  const { user, system } = process.cpuUsage();
  const thread = process.threadCpuUsage();
  return [
    ["used_cpu_sys", (system / 1e6).toFixed(6)],
    ["used_cpu_user", (user / 1e6).toFixed(6)],
    ["used_cpu_sys_main_thread", (thread.system / 1e6).toFixed(6)],
    ["used_cpu_user_main_thread", (thread.user / 1e6).toFixed(6)],
  ];
}

function commandFields({ commands, stats }: ClientServices): readonly Field[] {
  const fields: Field[] = [];
  for (const { spec, index } of commands.entries) {
    const counts = stats.commands[index];
    if (counts === undefined || counts.calls === 0) continue;
    const usec = Math.round(counts.totalMs * 1_000);
    const calls = counts.calls - counts.rejected;
    const perCall = (calls === 0 ? 0 : usec / calls).toFixed(2);
    const failed = counts.refused + counts.failed - counts.rejected;
    fields.push([
      `cmdstat_${spec.name}`,
      `calls=${calls},usec=${usec},usec_per_call=${perCall},rejected_calls=${counts.rejected},failed_calls=${failed}`,
    ]);
  }
  return fields;
}

function subscribersOf({ clients }: ClientServices): number {
  let count = 0;
  for (const { subscriber } of clients.values()) if (subscriber?.isListening === true) count++;
  return count;
}

function waitingFields({ clients, pause }: ClientServices): readonly Field[] {
  const keys = new Set<string>();
  /** Keys of those that are also answered when there is no such key any more. */
  const needed = new Set<string>();
  let count = 0;
  for (const { waitingRequest } of clients.values()) {
    if (waitingRequest === null) continue;
    const { spec, args } = waitingRequest;
    count++;
    forEachKey(spec, args, (key) => {
      keys.add(key);
      if (spec.name === "xreadgroup") needed.add(key);
    });
  }
  return [
    ["blocked_clients", count + pause.waiting.size],
    ["total_blocking_keys", keys.size],
    ["total_blocking_keys_on_nokey", needed.size],
  ];
}

function refusedOf({ stats }: ClientServices): number {
  return stats.commands.reduce((sum, { refused }) => sum + refused, stats.unknownCommands);
}

function failedOf({ stats }: ClientServices): number {
  return stats.commands.reduce((sum, { failed }) => sum + failed, 0);
}

export function human(bytes: number): string {
  const units = ["B", "K", "M", "G", "T"];
  let value = bytes;
  let unit = 0;
  while (value >= 1_024 && unit < units.length - 1) {
    value /= 1_024;
    unit++;
  }
  return `${unit === 0 ? value : value.toFixed(2)}${units[unit]}`;
}
