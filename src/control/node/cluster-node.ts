/**
 * One instance of a cluster node, on ports: the simulator gives it virtual ones, `src/runtime/run` real sockets and disks.
 * It is assembled from layers (`assembly/`). Each is built from the finished layers below it, and reaches
 * those above only through a listener that is connected afterwards. Resources close in the reverse order.
 */
import type { Address } from "../../foundation/base/address.ts";
import { CloseStack } from "../../foundation/base/close-stack.ts";
import type { ClusterId } from "../../foundation/base/ids.ts";
import { randomBootNonce, randomNodeId } from "../../foundation/base/ids.ts";
import type { NodeOptions } from "../../foundation/config/options.ts";
import type { NodeMetrics } from "../../servers/admin/status.ts";
import { notReadyReason, notServingReason } from "../status/health/readiness.ts";
import { collectMetrics, replicaGauges } from "../status/node-metrics.ts";
import { createBackupLayer } from "./assembly/backup-layer.ts";
import type { BaseLayer } from "./assembly/base-layer.ts";
import { createBaseLayer } from "./assembly/base-layer.ts";
import { createClientLayer } from "./assembly/client-layer.ts";
import type { ListenerSlots, NodeLayers } from "./assembly/connect-layers.ts";
import { connectLayers } from "./assembly/connect-layers.ts";
import { createConsensusLayer } from "./assembly/consensus-layer.ts";
import { createDataLayer } from "./assembly/data-layer.ts";
import { ListenerSlot } from "./assembly/listener-slot.ts";
import { LiveOptions } from "./assembly/live-options.ts";
import { createMembershipLayer } from "./assembly/membership-layer.ts";
import { createRequestLayer } from "./assembly/request-layer.ts";
import { createReshardingLayer } from "./assembly/resharding-layer.ts";
import type { ReshardingListener } from "./assembly/resharding-listener.ts";
import { createStatusLayer } from "./assembly/status-layer.ts";
import { createSupervisionLayer } from "./assembly/supervision-layer.ts";
import { Lifecycle } from "./lifecycle/lifecycle.ts";
import type { CloseServers, DrainOptions } from "./lifecycle/shutdown.ts";
import { startNode } from "./lifecycle/startup.ts";
import type { NodePorts } from "./node-ports.ts";

/** The parts that only other parts of the node use. */
type InnerPart =
  | "cacheCounters"
  | "clockSkew"
  | "connectedClients"
  | "forwarding"
  | "knownLeaders"
  | "linkIdentity"
  | "loneStarts"
  | "lookout"
  | "memberAddresses"
  | "memberEvents"
  | "orphanWatch"
  | "outages"
  | "ownAddress"
  | "portWatch"
  | "releases"
  | "responsiveness"
  | "serverPorts"
  | "shardClocks"
  | "splitWatch"
  | "splits"
  | "storeVersion"
  | "transfers";

export interface ClusterNode extends Omit<NodeLayers, InnerPart> {
  readonly address: Address;
  /** The port of the cluster address on this machine. */
  readonly boundPort: number;
  /** null until the node belongs to a cluster. */
  readonly clusterId: ClusterId | null;
  /** Sets the Redis and HTTP ports that the node advertises (0: closed). Call before {@link start}. */
  serversOpened(respPort: number, httpPort: number): void;
  start(): void;
  /** Why the node cannot serve now; null when it can. */
  notReadyReason(): string | null;
  /** Returns why the node should not be sent requests, or null. It serves even while some shards are down. */
  notServingReason(): string | null;
  metrics(): NodeMetrics;
  /** Returns only the gauges of the replicas and their memory. */
  replicaGauges(): NodeMetrics["gauges"];
  /** @see Shutdown.leave */
  leave(closeServers: CloseServers, options?: DrainOptions): Promise<void>;
  /** @see Shutdown.stop */
  stop(closeServers: CloseServers): Promise<void>;
  /** Closes the node and its ports at once. Pending calls fail with CREMA_CLOSED. Idempotent. */
  close(): Promise<void>;
}

/** The node takes over the store and the sockets of `ports`. If this throws, the caller still has to close them. */
export function createClusterNode(
  ports: NodePorts,
  options: NodeOptions,
  log: BaseLayer["log"],
): ClusterNode {
  const resources = new CloseStack();
  resources.add(ports.store);
  resources.add(ports.datagrams);
  resources.add(ports.streams);
  const layerResources = new CloseStack();
  try {
    const liveOptions = new LiveOptions(options);
    const given = { options: liveOptions.values, liveOptions, log, lifecycle: new Lifecycle(resources) };
    const layers = assemble(ports, given, layerResources);
    // The sockets must close in the same turn as the layers, so that a closed node sends nothing more.
    resources.adopt(layerResources);
    return withOperations(layers, ports);
  } catch (error) {
    layerResources
      .close()
      .catch((closeError: unknown) => log("error", `failed to close the node: ${String(closeError)}`));
    throw error;
  }
}

function assemble(
  ports: NodePorts,
  given: Pick<BaseLayer, "options" | "liveOptions" | "log" | "lifecycle">,
  resources: CloseStack,
): NodeLayers {
  const nodeId = ports.past?.node?.nodeId ?? randomNodeId(ports.random);
  const boot = randomBootNonce(ports.random);
  // The order of these draws decides the history of every simulator seed.
  const random = {
    links: ports.random.fork(),
    groups: ports.random.fork(),
    gossip: ports.random.fork(),
    probe: ports.random.fork(),
    control: ports.random.fork(),
    otherClusters: ports.random.fork(),
    router: ports.random.fork(),
    membership: ports.random,
  };
  const slots: ListenerSlots = {
    base: new ListenerSlot(),
    consensus: new ListenerSlot(),
    requests: new ListenerSlot(),
  };
  const shared = { ports, resources };

  const base = createBaseLayer({
    ...shared,
    ...given,
    nodeId,
    boot,
    random: random.links,
    above: slots.base,
  });
  const member = { ...base, ...createConsensusLayer({ ...shared, base, random, above: slots.consensus }) };
  const data = createDataLayer({ ...shared, node: member });
  const requests = createRequestLayer({
    ...shared,
    node: member,
    scripts: data.scripts,
    capacity: data.capacity,
    transit: data.transit,
    random: random.router,
    above: slots.requests,
  });
  const serving = { ...member, ...data, ...requests };
  const resharding = new ListenerSlot<ReshardingListener>();
  const joined = stack(serving, (node) => createMembershipLayer({ ...shared, node, random }));
  const backedUp = stack(joined, (node) => createBackupLayer({ ...shared, node, above: resharding }));
  const reporting = stack(backedUp, (node) => createStatusLayer({ node, above: resharding }));
  const withClients = stack(reporting, (node) => createClientLayer({ node }));
  const resizable = stack(withClients, (node) => createReshardingLayer({ node, ports, below: resharding }));
  const node = stack(resizable, (node) => createSupervisionLayer({ node }));

  connectLayers(node, slots, ports.initialShards);
  node.releases.met(node.linkIdentity(), ports.release ?? "");
  return node;
}

/** Returns the parts `below` together with those of the layer that `create` builds on them. */
function stack<Below, Layer>(below: Below, create: (node: Below) => Layer): Below & Layer {
  return { ...below, ...create(below) };
}

function withOperations(node: NodeLayers, ports: NodePorts): ClusterNode {
  const { lifecycle, control, shutdown } = node;
  const metered = {
    ...node,
    notReadyReason: () => notReadyReason(node),
    storeCounters: () => ports.store.counters(),
  };
  return {
    ...node,
    get address() {
      return node.ownAddress.value;
    },
    get boundPort() {
      return ports.streams.local.port;
    },
    get clusterId() {
      return control.clusterId;
    },
    serversOpened: (respPort, httpPort) => {
      Object.assign(node.serverPorts, { respPort, httpPort });
      node.gossip.updateMeta({ respPort, httpPort });
    },
    start: () => startNode(node, ports),
    notReadyReason: metered.notReadyReason,
    notServingReason: () => notServingReason(node),
    metrics: () => collectMetrics(metered),
    replicaGauges: () => replicaGauges(metered),
    leave: (closeServers, options) => shutdown.leave(closeServers, options),
    stop: (closeServers) => shutdown.stop(closeServers),
    close: () => lifecycle.close(),
  };
}
