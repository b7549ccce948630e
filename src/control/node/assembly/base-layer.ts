/** Layer 1 of a node: its identity, its lifecycle, and its links to peers. */

import type { Standing } from "../../../consensus/host/standing.ts";
import type { MemberIdentity } from "../../../fleet/cluster/cluster-map.ts";
import { StoreVersion } from "../../../fleet/cluster/store-version.ts";
import type { LogLevel } from "../../../fleet/member/node-events.ts";
import { NodeEvents } from "../../../fleet/member/node-events.ts";
import type { Address } from "../../../foundation/base/address.ts";
import { formatAddress } from "../../../foundation/base/address.ts";
import type { CloseStack } from "../../../foundation/base/close-stack.ts";
import { ClusterVersion } from "../../../foundation/base/cluster-version.ts";
import type { CremaError } from "../../../foundation/base/errors.ts";
import { type FsyncPolicy, parseFsync } from "../../../foundation/base/fsync-policy.ts";
import type { BootNonce, ClusterId, NodeId } from "../../../foundation/base/ids.ts";
import type { Random } from "../../../foundation/base/random.ts";
import type { NodeOptions } from "../../../foundation/config/options.ts";
import type { Clock } from "../../../foundation/ports/clock.ts";
import type { WorkerContext } from "../../../foundation/ports/worker.ts";
import { Background } from "../../../foundation/scheduler/background.ts";
import { Tasks } from "../../../foundation/scheduler/tasks.ts";
import { TurnWatch } from "../../../foundation/scheduler/turn-watch.ts";
import { Bulk } from "../../../network/transport/bulk.ts";
import type { Identity, Timeline } from "../../../network/transport/format/handshake-codec.ts";
import { PeerLinks } from "../../../network/transport/peer-links.ts";
import { Rpc } from "../../../network/transport/rpc.ts";
import type { Lifecycle } from "../lifecycle/lifecycle.ts";
import { NodeStanding } from "../lifecycle/standing.ts";
import { advertisedAddress, OwnAddress } from "../membership/own-address.ts";
import type { NodePorts } from "../node-ports.ts";
import { waitFor } from "../wait-for.ts";
import type { ListenerSlot } from "./listener-slot.ts";
import type { LiveOptions } from "./live-options.ts";

/** Callbacks that the code which runs the node sets. */
export interface NodeHooks {
  /** The node met a member of another cluster at `address`, and should give up its own empty cluster for that one. */
  onGiveUp: (address: Address) => void;
  /** The cluster removed the node, whose id must not be used again. Members are at `addresses`. */
  onRemoved: (addresses: readonly Address[]) => void;
  /** The node has no data, and all members with data are gone. It should seek another cluster, also at `addresses`. */
  onOrphaned: (addresses: readonly Address[]) => void;
  /** Another process holds the node's id. The node has closed itself, because two voters with one id break Raft. */
  onDisplaced: (reason: string) => void;
  /** The cluster of `member` keeps its data on disk. The node should start again with a data directory, and with `seeds` added. */
  onNeedsDisk: (member: Address, seeds: readonly Address[]) => void;
  /** The node must not join the cluster that it has found, and must found none. It should end with `error`. */
  onRefused: (error: CremaError) => void;
  /** Rejects if the node's flags conflict with the cluster at `address`, which it is about to join. null: it has no such flags. */
  checkFlags: ((address: Address) => Promise<void>) | null;
  /** The cluster map marks the node as draining, and the node has not begun to drain. */
  onDrainAsked: () => void;
  /** The node has a new cluster map, and has served no request under it yet. */
  onMap: () => void;
}

export interface BaseLayer {
  readonly nodeId: NodeId;
  readonly boot: BootNonce;
  readonly options: NodeOptions;
  readonly liveOptions: LiveOptions;
  readonly clock: Clock;
  readonly log: (level: LogLevel, message: string) => void;
  readonly events: NodeEvents;
  readonly hooks: NodeHooks;
  readonly lifecycle: Lifecycle;
  readonly standing: NodeStanding;
  /** Whether the log store outlives the process. */
  readonly durable: boolean;
  readonly worker: WorkerContext | undefined;
  /** Whether the node was restarted from its log store. */
  readonly isBack: boolean;
  readonly version: ClusterVersion;
  readonly storeVersion: StoreVersion;
  readonly turns: TurnWatch;
  readonly background: Background;
  readonly tasks: Tasks;
  readonly ownAddress: OwnAddress;
  /** The Redis and HTTP ports that the node advertises. A closed port is 0. */
  readonly serverPorts: { respPort: number; httpPort: number };
  readonly links: PeerLinks;
  readonly calls: Rpc;
  readonly bulk: Bulk;
  /** Returns the node's identity as the cluster map lists it. */
  identity(): MemberIdentity;
  /** Returns the identity that the node sends in a link's handshake. */
  linkIdentity(): Identity;
  /** Resolves with true when `condition` holds, and with false after `timeoutMs`. */
  waitFor(condition: () => boolean, timeoutMs: number): Promise<boolean>;
}

export interface BaseListener {
  clusterId(): ClusterId | null;
  timeline(): Timeline | undefined;
  addressChanged(previous: Address): void;
  standingChanged(standing: Standing): void;
}

export interface BaseLayerDeps
  extends Pick<BaseLayer, "nodeId" | "boot" | "options" | "liveOptions" | "log" | "lifecycle"> {
  readonly ports: NodePorts;
  readonly random: Random;
  readonly resources: CloseStack;
  readonly above: ListenerSlot<BaseListener>;
}

export function createBaseLayer({ ports, random, resources, above, ...given }: BaseLayerDeps): BaseLayer {
  const { nodeId, boot, options, log, lifecycle } = given;
  const { clock, streams, release, worker } = ports;
  const turns = ports.turns ?? new TurnWatch(clock, 0, () => {});
  const events =
    ports.events ?? new NodeEvents((error) => log("error", `event listener failed: ${String(error)}`));
  const tasks = resources.add(new Tasks(clock, turns));
  // The events outlive this instance of the node.
  resources.add({ close: events.add(() => tasks.wake()) });
  const standing = new NodeStanding(
    lifecycle,
    (next) => above.listener.standingChanged(next),
    (event) => events.emit(event),
  );
  ports.store.onFailed = (error) => {
    standing.storeFailure = error;
    log("error", `log store failed; writes are refused until restart: ${error.message}`);
  };
  given.liveOptions.watch(["fsync"], () =>
    ports.store.changeFsync?.(parseFsync(options.fsync) as FsyncPolicy),
  );
  const version = new ClusterVersion(ports.speaks);
  const storeVersion = resources.add(
    new StoreVersion(ports.format ?? null, clock, (message) => log("warn", message)),
  );

  const whereabouts = options.advertise === null ? (ports.whereabouts ?? null) : null;
  const ownAddress = resources.add(
    new OwnAddress({
      clock,
      address: advertisedAddress(options, streams.local, whereabouts),
      whereabouts,
      onMoved: (previous) => above.listener.addressChanged(previous),
      log,
    }),
  );
  const serverPorts = { respPort: 0, httpPort: 0 };
  const linkIdentity = (): Identity => {
    const identity = { node: nodeId, boot, clusterId: above.listener.clusterId(), address: ownAddress.value };
    const timeline = above.listener.timeline();
    return timeline === undefined ? identity : { ...identity, timeline };
  };

  const links = resources.add(
    new PeerLinks({
      clock,
      streams,
      random,
      identity: linkIdentity,
      version,
      ...(release === undefined ? {} : { release }),
    }),
  );
  const background = new Background(clock, turns);
  const bulk = resources.add(new Bulk(links, background));
  if (options.snapshotBytesPerSecondMax > 0) bulk.bytesPerSecondMax = options.snapshotBytesPerSecondMax;
  const calls = resources.add(new Rpc(links));
  calls.onHandlerFailure = (method, error) => log("error", `call ${method} failed: ${String(error)}`);

  return {
    ...given,
    clock,
    events,
    hooks: {
      onGiveUp: () => {},
      onRemoved: () => {},
      onOrphaned: () => {},
      onDisplaced: () => {},
      onNeedsDisk: () => {},
      onRefused: () => {},
      checkFlags: null,
      onDrainAsked: () => {},
      onMap: () => {},
    },
    standing,
    durable: ports.store.durable,
    worker,
    isBack: ports.past?.node != null,
    version,
    storeVersion,
    turns,
    background,
    tasks,
    ownAddress,
    serverPorts,
    links,
    calls,
    bulk,
    identity: () => {
      const address = ownAddress.value;
      const name = options.name === "" ? formatAddress(address) : options.name;
      const { zone, weight, machine } = options;
      return {
        nodeId,
        boot,
        address,
        name,
        zone,
        weight,
        ...serverPorts,
        ...(options.avoidLeadership ? { avoidsLeadership: true } : {}),
        ...(standing.slowness === undefined ? {} : { slowness: standing.slowness }),
        ...(machine === "" ? {} : { machineName: machine }),
        ...(worker === undefined ? {} : { worker: { machine: worker.machine, number: worker.number } }),
      };
    },
    linkIdentity,
    waitFor: (condition, timeoutMs) => waitFor(clock, condition, timeoutMs),
  };
}
