/**
 * One life of a node on this machine: its store, its sockets, and the node on them.
 */

import { randomBytes } from "node:crypto";
import { performance } from "node:perf_hooks";
import { VolatileLogStore } from "../../consensus/host/volatile-log-store.ts";
import type { JournalFile, LogStore, StoredPast } from "../../consensus/log-store/log-store.ts";
import { type ClusterNode, createClusterNode } from "../../control/node/cluster-node.ts";
import { optionsAfterDamage, optionsWithoutCluster } from "../../control/node/lifecycle/node-supervisor.ts";
import { advertisedAddress } from "../../control/node/membership/own-address.ts";
import { type Address, isWildcardHost } from "../../foundation/base/address.ts";
import { type CloseStack, openOrClose } from "../../foundation/base/close-stack.ts";
import { CLUSTER_VERSION_MIN } from "../../foundation/base/cluster-version.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { Random } from "../../foundation/base/random.ts";
import type { NodeOptions } from "../../foundation/config/options.ts";
import { bindClusterAddress } from "../../network/net/cluster-address.ts";
import { HostNames } from "../../network/net/host-names.ts";
import { SpillFiles } from "../../network/net/spill-files.ts";
import { CONNECTION_LIMIT_DEFAULT } from "../../network/net/streams.ts";
import { UNCORRECTED_CLOCK } from "../../network/net/system-clock.ts";
import { SYSTEM_MACHINE } from "../../network/net/system-machine.ts";
import type { UserTlsAcceptor } from "../../network/net/user-tls.ts";
import { OwnRoute } from "../../network/transport/own-route.ts";
import { fsyncPolicy } from "./fsync-policy.ts";
import { type WaitHooks, waitForOldFleet } from "./old-fleet-wait.ts";
import { processorShareMeter } from "./processor-share.ts";
import type { Promotion } from "./promotion.ts";
import { isDefaultDataDir, machineIdAt } from "./state-folder.ts";
import { VERSION } from "./version.ts";
import type { World } from "./world.ts";

interface Memory {
  readonly options: NodeOptions;
  readonly store: LogStore;
  readonly past: StoredPast;
}

export interface NodeOpenHooks extends WaitHooks {
  readonly promotion?: Promotion | undefined;
}

/** The node owns its store and sockets. If opening fails, they are closed. */
export function openClusterNode(
  world: World,
  given: NodeOptions,
  hooks: NodeOpenHooks = {},
): Promise<ClusterNode> {
  return openOrClose((resources) => open(world, given, resources, hooks));
}

async function open(
  world: World,
  given: NodeOptions,
  resources: CloseStack,
  { promotion, ...hooks }: NodeOpenHooks,
): Promise<ClusterNode> {
  const {
    clock,
    turns,
    resolver,
    whereabouts,
    keyHash,
    events,
    listeners,
    replica,
    services,
    log,
    connections,
    memory,
    processMemory,
    directory,
    secret,
  } = world;
  const { options, store, past } = await openMemory(world, given);
  resources.add(store);
  const seed = randomBytes(8);
  const random = new Random(seed.readUInt32BE(0), seed.readUInt32BE(4));
  await waitForOldFleet(world, options, past, random, hooks);
  await directory?.raise(CLUSTER_VERSION_MIN);
  const disk =
    directory === null
      ? {}
      : { format: directory, journal: resources.add(await openJournal(directory.logPath, log)) };
  const { streams, datagrams } = await bindClusterAddress(
    options.host,
    options.port,
    new HostNames({
      onStale: (host, address, { message }) =>
        log("warn", `cannot resolve ${host} (${message}); still using ${address}`),
    }),
    {
      connectionLimit: Math.min(CONNECTION_LIMIT_DEFAULT, connections.links),
      log: (message) => log("warn", message),
      security: secret?.security ?? null,
      users: await openUserTls(world),
    },
  );
  resources.add(datagrams);
  resources.add(streams);
  whereabouts?.listensOn(streams);
  const route = ownRoute(world, options, streams.local);
  const node = createClusterNode(
    {
      clock,
      turns: turns.watch,
      meter: world.meter,
      transit: world.transit,
      random,
      streams: route?.streams(streams) ?? streams,
      datagrams: route?.datagrams(datagrams) ?? datagrams,
      resolver,
      seedProviders: world.seedProviders,
      providedPort: world.providedPort,
      backupStores: world.backupStores,
      hasDefaultShards: world.hasDefaultShards,
      openSpill: new SpillFiles().open,
      machine: SYSTEM_MACHINE,
      busyMs: () => performance.eventLoopUtilization().active,
      processorShare: processorShareMeter(),
      ...(whereabouts === null ? {} : { whereabouts }),
      ...(memory === null ? {} : { memory }),
      ...(processMemory === null ? {} : { processMemory }),
      ...(world.worker === undefined ? {} : { worker: world.worker }),
      store,
      past,
      notes: world.notes,
      ...(world.formerCluster === null ? {} : { formerCluster: world.formerCluster }),
      canGetDisk: world.canGetDisk,
      machineId:
        directory && isDefaultDataDir(directory.path, process.env) ? machineIdAt(directory.path) : undefined,
      unusedDirectories: world.unusedDirectories,
      leaseClock: UNCORRECTED_CLOCK,
      keyHash,
      events,
      listeners,
      replica,
      services,
      release: VERSION,
      ...disk,
      ...(promotion === undefined ? {} : { initialShards: await promotion.prepare(store) }),
    },
    options,
    log,
  );
  world.names.node = node;
  return node;
}

/** null if the node listens at the address that it advertises. */
function ownRoute({ clock, resolver, worker }: World, options: NodeOptions, bound: Address): OwnRoute | null {
  if (options.advertise === null) return null;
  const advertised = advertisedAddress(options, bound, null);
  const hosts = isWildcardHost(bound.host) ? SYSTEM_MACHINE.addresses() : [bound];
  if (advertised.port === bound.port && hosts.some(({ host }) => host === advertised.host)) return null;
  // Workers on ports of the system's choice are not consecutive.
  return new OwnRoute({
    clock,
    resolver,
    advertised,
    bound,
    worker: options.port === 0 ? undefined : worker,
  });
}

async function openUserTls({ serverCertificate }: World): Promise<UserTlsAcceptor | null> {
  if (serverCertificate === null) return null;
  const { UserTlsAcceptor } = await import("../../network/net/user-tls.ts");
  return new UserTlsAcceptor(() => serverCertificate.current);
}

async function openJournal(logPath: string, log: World["log"]): Promise<JournalFile> {
  const { DiskJournalFile } = await import("../../consensus/disk/journal-file.ts");
  return new DiskJournalFile(logPath, VERSION, (message) => log("warn", message));
}

/** What this node remembers: nothing in memory mode. */
async function openMemory(world: World, options: NodeOptions): Promise<Memory> {
  const { directory, log } = world;
  if (directory === null) {
    const store = new VolatileLogStore();
    return { options, store, past: await store.load() };
  }
  const { openStore } = await import("../../consensus/disk/open-store.ts");
  const { checkpointsKept, minFreeDiskBytes } = options;
  const fsync = fsyncPolicy(options.fsync);
  const disk = { fsync, checkpointsKept, minFreeDiskBytes };
  try {
    const opened = await openStore(directory, disk, log);
    const hasCluster = opened.past.node?.clusterId != null;
    return { options: hasCluster ? options : optionsWithoutCluster(options, world.notes), ...opened };
  } catch (error) {
    if (!(error instanceof CremaError) || error.code !== "CREMA_STORE_DAMAGED") throw error;
    // The seeds of a further worker are the other workers of its machine, which hold no copy of its shards.
    const next = optionsAfterDamage(options, world.notes, world.worker?.launch.hasSeeds);
    if (next === null) throw error;
    log("error", error.message);
    const archive = await directory.archive("damaged");
    log("warn", `the damaged store was moved to ${archive}; this node rejoins its cluster under a new id`);
    return { options: next, ...(await openStore(directory, disk, log)) };
  }
}
