/** The interfaces of a node, as a read replica offers them to the Redis and HTTP servers. What only a member can do is refused. */

import { CounterProblems, requestCounts } from "../../control/status/problems/counter-problems.ts";
import { listOwnProblems } from "../../control/status/problems/problem-list.ts";
import { CLUSTER_VERSION_MAX } from "../../foundation/base/cluster-version.ts";
import type { NodeId } from "../../foundation/base/ids.ts";
import type { NodeOptions } from "../../foundation/config/options.ts";
import type { Clock, Timer } from "../../foundation/ports/clock.ts";
import { patternsOf } from "../../foundation/sharding/key-rules.ts";
import { CacheApi } from "../../library/api/cache-api.ts";
import type { CacheSource } from "../../library/api/crema-cache.ts";
import { membersOnly, type ReadReplica } from "../../library/read-replica/read-replica.ts";
import type { ReplicaAdmin } from "../../requests/contracts/replica-api.ts";
import { MeteredRequests } from "../../requests/traffic/metered-requests.ts";
import { OWN_PROGRAM, type RequestMeter } from "../../requests/traffic/request-meter.ts";
import type { AdminApi, RuntimeConfig } from "../../servers/admin/admin-api.ts";
import { type Finding, findings } from "../../servers/admin/problems.ts";
import type { ClusterStatus, NodeMetrics } from "../../servers/admin/status.ts";
import type { Servers, ServersDeps } from "./servers.ts";
import type { World } from "./world.ts";

const NO_GROUP = Object.freeze({
  leader: null,
  term: 0,
  commitIndex: 0,
  applyIndex: 0,
  voters: [],
  learners: [],
  joint: false,
  wanted: [],
});

/** Creates the backend of a read replica's typed API. */
export function replicaSource(
  replica: ReadReplica,
  { clock, meter }: Pick<World, "clock" | "meter">,
  options: NodeOptions,
): CacheSource {
  const locks = refusing<CacheSource["router"]["locks"]>({});
  return {
    cache: new CacheApi(
      new MeteredRequests(replica.requests, meter.recorder("embedded", OWN_PROGRAM), clock),
      options,
      clock,
      // A replica answers every request itself.
    ),
    clock,
    router: Object.assign(replica.requests, { locks, tracer: null }),
    watches: refusing({}),
    changes: refusing({}),
  };
}

const READING_MS = 1_000;

/** The problems that a read replica detects in itself. */
export class ReplicaProblems {
  readonly #replica: ReadReplica;
  readonly #clock: Clock;
  readonly #meter: RequestMeter;
  readonly #servers: Pick<Servers, "clientsRefused">;
  readonly #counters = new CounterProblems();
  #timer: Timer | null = null;

  constructor(
    replica: ReadReplica,
    { clock, meter }: Pick<World, "clock" | "meter">,
    servers: Pick<Servers, "clientsRefused">,
  ) {
    this.#replica = replica;
    this.#clock = clock;
    this.#meter = meter;
    this.#servers = servers;
    this.#poll();
  }

  list(): readonly Finding[] {
    this.#readCounters();
    const texts = new Set([...this.#replica.status().problems, this.#replica.refusal?.message ?? null]);
    return [...findings("replica-behind", [...texts]), ...this.#counters.findings()];
  }

  close(): void {
    this.#timer?.cancel();
  }

  #poll(): void {
    this.#readCounters();
    this.#timer = this.#clock.setTimer(READING_MS, () => this.#poll());
  }

  #readCounters(): void {
    const counts = {
      ...requestCounts(this.#meter),
      clientsRefused: this.#servers.clientsRefused,
    };
    this.#counters.record({ counts, keys: 0, usedShare: 0 }, this.#clock.nowMs());
  }
}

export function replicaInterfaces(
  replica: ReadReplica,
  meter: RequestMeter,
  nodeId: NodeId,
  problems: ReplicaProblems,
  orders: ReplicaAdmin,
): Omit<ServersDeps, "world" | "options" | "dataDir" | "settings"> {
  const messages = refusing<ServersDeps["messages"]>({ names: () => new Set(), count: () => 0 });
  const admin = refusing<AdminApi>({
    nodeId,
    get clusterId() {
      return replica.copy.source?.clusterId ?? null;
    },
    // A replica runs its scripts itself, so no other member's version limits them.
    clusterVersion: CLUSTER_VERSION_MAX,
    replica: orders,
    placement: refusing<AdminApi["placement"]>({
      list: () => patternsOf(replica.copy.placement?.rules ?? ""),
    }),
    saves: null,
    backups: refusing({}),
    restores: refusing({}),
    activity: refusing({}),
    settings: refusing<AdminApi["settings"]>({ sharesUsers: false, sharesParameter: () => false }),
    clients: {
      list: async () => [],
      kill: async () => 0,
      unblock: async () => false,
      pause: membersOnly,
      unpause: membersOnly,
      redirect: async () => null,
      monitor: async () => [],
    },
    notServingReason: () => replica.refusal?.message ?? null,
    notReadyReason: () => replica.refusal?.message ?? null,
    problems: () => problems.list(),
    clusterProblems: async () => listOwnProblems(problems.list()).problemList,
    safeToStop: async () => {
      const { state, stored } = replica.status();
      const mayBeLast = !stored && (state === "disconnected" || state === "source-replaced");
      const reason = "the source is unreachable, and this copy is not stored: it may be the only one";
      return { reason: mayBeLast ? reason : null };
    },
    leaveCost: async () => null,
    clusterStatus: async () => statusOf(replica, nodeId, problems.list()),
    position: async () => replica.position(),
    members: () => [],
    metrics: () => metricsOf(replica, meter),
    onEvent: () => () => {},
  });
  const tuning: RuntimeConfig = {
    get maxMemoryBytes() {
      return replica.maxMemoryBytes;
    },
    set maxMemoryBytes(bytes) {
      replica.maxMemoryBytes = bytes;
    },
    maxEntries: 0,
    evictionPolicy: "none",
    limitKnown: Promise.resolve(),
    isFull: false,
  };
  return {
    shardApi: replica.requests,
    admin,
    tuning,
    messages,
    changes: refusing({}),
    keyspaceEvents: refusing<ServersDeps["keyspaceEvents"]>({ flags: "" }),
    keyspaces: refusing({}),
    lock: membersOnly,
  };
}

/** Completes `offered` with methods that throw CREMA_READONLY, so that a method which members gain later is refused as well. */
function refusing<Api extends object>(offered: Partial<Api>): Api {
  return new Proxy(offered, {
    get: (target, name) => (name in target ? Reflect.get(target, name) : membersOnly),
  }) as Api;
}

function statusOf(replica: ReadReplica, nodeId: NodeId, problems: readonly Finding[]): ClusterStatus {
  const status = replica.status();
  const { source } = replica.copy;
  return {
    nodeId,
    clusterId: status.sourceClusterId,
    clusterVersion: 0,
    mapVersion: 0,
    shardCount: source?.shardCount ?? 0,
    replicationFactor: source?.replicationFactor ?? 0,
    members: [],
    system: NO_GROUP,
    shards: [],
    ...listOwnProblems(problems),
    replica: status,
  };
}

export function metricsOf(replica: ReadReplica, meter: RequestMeter): NodeMetrics {
  const { state, keys, bytes } = replica.status();
  return {
    counters: {
      ...meter.counters(),
      read_replica_records_total: replica.counters.records,
      read_replica_snapshots_total: replica.counters.snapshots,
    },
    gauges: {
      read_replica_lag_seconds: replica.lagMs / 1_000,
      read_replica_following: state === "following" ? 1 : 0,
      cache_replica_keys: keys,
      cache_accounted_bytes: bytes,
    },
  };
}
