/**
 * What a machine gives to a node, and what stays when the node comes back under a new id: clocks, names, listeners, the data directory.
 */

import type { DataDirectory } from "../../consensus/disk/data-directory.ts";
import { describeEvent } from "../../control/status/events/event-text.ts";
import {
  type LabelledMember,
  mentionsId,
  type NamedText,
  NodeLabels,
} from "../../control/status/node-labels.ts";
import type { Member } from "../../fleet/member/member.ts";
import { type LogEntry, type LogLevel, type NodeEvent, NodeEvents } from "../../fleet/member/node-events.ts";
import { formatAddress, isLoopbackHost } from "../../foundation/base/address.ts";
import type { CloseStack } from "../../foundation/base/close-stack.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import {
  DEFAULT_CLUSTER_PORT,
  fixedSeeds,
  type GivenNodeOptions,
  type NodeOptions,
} from "../../foundation/config/options.ts";
import type { SeedProvider } from "../../foundation/config/seed-provider.ts";
import { UnusableSetting } from "../../foundation/config/unusable-setting.ts";
import { LongTurnLog } from "../../foundation/logging/long-turn-log.ts";
import { RequestLog } from "../../foundation/logging/request-log.ts";
import type { DataBounds } from "../../foundation/ports/machine.ts";
import { type NoteFile, VolatileNoteFile } from "../../foundation/ports/note-file.ts";
import { TransitBudget } from "../../foundation/scheduler/transit-budget.ts";
import { TurnWatch } from "../../foundation/scheduler/turn-watch.ts";
import { type KeyHash, loadKeyHash } from "../../foundation/sharding/key-hash.ts";
import type { Replica } from "../../keyspaces/eventual/replica.ts";
import type { EventualStorage } from "../../keyspaces/eventual/storage.ts";
import { ServiceRegistry } from "../../library/services/service-registry.ts";
import { openProviders } from "../../network/discovery/open-providers.ts";
import { addressFamilyWarning } from "../../network/net/advertised-host.ts";
import { refuseInsecureHost } from "../../network/net/cluster-address.ts";
import { boundsOfData, boundsUnlessLimited } from "../../network/net/data-memory.ts";
import { type ConnectionShares, sharesOfProcess } from "../../network/net/descriptors.ts";
import { DnsResolver } from "../../network/net/dns-resolver.ts";
import { GarbagePauses } from "../../network/net/garbage-pauses.ts";
import { refuseLoopbackHost } from "../../network/net/loopback-host.ts";
import { MachineWhereabouts } from "../../network/net/machine-whereabouts.ts";
import { SystemClock } from "../../network/net/system-clock.ts";
import { Listeners } from "../../requests/pubsub/listeners.ts";
import { RequestMeter } from "../../requests/traffic/request-meter.ts";
import { DEFAULT_RESP_LIMITS } from "../../servers/redis/resp-options.ts";
import type { BackupStores } from "../../streams/backup/object-store.ts";
import { loadAtStart } from "./accepted-files.ts";
import { BackupLocations } from "./backup-locations.ts";
import type { CertificateFiles } from "./certificate-files.ts";
import type { FollowedSecret } from "./followed-secret.ts";
import { FormerClusterFile } from "./former-cluster-file.ts";
import type { NodeLog } from "./node-log.ts";
import { newReplica, storageIn, storeReplica } from "./open-replica.ts";
import type { Promotion } from "./promotion.ts";
import { RecentPast } from "./recent-past.ts";
import type { WorkerLink } from "./workers/worker-link.ts";

/** Who is told about the node, beside its listeners. */
export interface WorldHooks {
  readonly onEvent?: (event: NodeEvent) => void;
  readonly onLog?: (level: LogLevel, message: string) => void;
  readonly onLogEntry?: (entry: LogEntry) => void;
  readonly onFatal?: (error: CremaError) => void;
  /** Where this node keeps eventual keyspaces whose `storage` is `disk`. Default: in `dataDir`, if there is one. */
  readonly eventualStorage?: EventualStorage;
  /** Set if the node takes over from a read replica. */
  readonly promotion?: Promotion;
  /** Set if the node is a worker of `crema-node --workers`. */
  readonly worker?: WorkerLink;
  /** Returns a data directory for a node that has none, when its cluster needs one. Absent: the node cannot join such a cluster. */
  readonly spareDataDir?: (() => string) | undefined;
  /** The data directories that the node may have used under other options. It founds no cluster beside one that is not in use. */
  readonly formerDirectories?: readonly string[];
}

/** What a node keeps when it comes back under a new id. */
export interface World {
  readonly clock: SystemClock;
  readonly turns: WatchedTurns;
  readonly meter: RequestMeter;
  readonly transit: TransitBudget;
  readonly resolver: DnsResolver;
  readonly seedProviders: readonly SeedProvider[];
  /** The configured cluster port. The options of a later instance name the bound port instead, even if the system chose it. */
  readonly providedPort: number;
  readonly backupStores: BackupStores;
  /** @see NodePorts.hasDefaultShards */
  readonly hasDefaultShards: boolean;
  /** null: others dial what the user has said. */
  readonly whereabouts: MachineWhereabouts | null;
  readonly keyHash: KeyHash;
  readonly events: NodeEvents;
  readonly listeners: Listeners;
  /** Of the eventual keyspaces. */
  readonly replica: Replica;
  /** What the program serves to others. */
  readonly services: ServiceRegistry;
  readonly log: NodeLog;
  readonly names: MemberNames;
  readonly recent: RecentPast;
  readonly onFatal: (error: CremaError) => void;
  readonly connections: ConnectionShares;
  /** null: the user has set a limit of memory, or wants none. */
  readonly memory: DataBounds | null;
  /** What the process can hold. null: the user wants no limit. */
  readonly processMemory: DataBounds | null;
  /** Held until `close`; null in memory mode. */
  directory: DataDirectory | null;
  notes: NoteFile;
  /** null: this node does not remember its cluster without a directory. */
  readonly formerCluster: NoteFile | null;
  /** Whether a node in memory mode gets a data directory when its cluster needs one. */
  readonly canGetDisk: boolean;
  /** @see NodePorts.unusedDirectories */
  readonly unusedDirectories: (() => Promise<readonly string[]>) | undefined;
  /** Leaves memory mode between two instances of the node. */
  useDirectory(path: string): Promise<void>;
  /** null: the cluster has none. */
  readonly secret: FollowedSecret | null;
  /** undefined: the node is alone on its machine. */
  readonly worker: WorkerLink | undefined;
  /** For HTTPS and user logins; null: both are off. */
  readonly serverCertificate: CertificateFiles | null;
}

/** Who notices what keeps requests waiting. */
export interface WatchedTurns {
  readonly watch: TurnWatch;
  close(): void;
}

/** Registers what it opens in `resources`. Rejects when `options`, resolved from `given`, do not fit this machine. */
export async function openWorld(
  options: NodeOptions,
  given: GivenNodeOptions,
  hooks: WorldHooks,
  resources: CloseStack,
): Promise<World> {
  const whereabouts = options.advertise === null ? new MachineWhereabouts(options.host) : null;
  const recent = new RecentPast();
  const names = new MemberNames();
  const log = (level: LogLevel, message: string): void => {
    recent.line(level, message);
    if (hooks.onLog === undefined && hooks.onLogEntry === undefined) return;
    const named = names.within(message);
    hooks.onLog?.(level, named.message);
    hooks.onLogEntry?.({ level, ...named });
  };
  const resolver = new DnsResolver({
    onFailure: (host, error) => log("debug", `cannot resolve ${host}: ${error.message}`),
  });
  const warning = await refuseLoopbackHost(options, fixedSeeds(options), resolver);
  if (warning !== null) log("warn", warning);
  const mismatch = addressFamilyWarning(options.host, options.advertise);
  if (mismatch !== null) log("warn", mismatch);
  const seedProviders = await openProviders(given.seeds ?? [], resources);
  const remote = seedProviders.find(({ name }) => /^(aws|k8s|mdns):/.test(name));
  if (remote !== undefined && options.advertise === null && isLoopbackHost(options.host))
    log(
      "warn",
      `the machines that ${remote.name} lists cannot reach this node at ${options.host}: set --host`,
    );
  const clock = new SystemClock();
  const events = new NodeEvents((error) => log("error", `event listener failed: ${String(error)}`));
  resources.defer(() => events.clear());
  const turns = resources.add(watchTurns(clock, options.longTurnMs, log));
  const requestLog = resources.add(new RequestLog(clock, (line) => log("warn", line)));
  const secret = await openSecret(options, log, resources);
  const serverCertificate = resources.add(await openServerCertificate(options, log));
  let directory = hooks.promotion?.directory ?? (await openDirectory(options.dataDir));
  // Until a promotion is committed, the directory belongs to the replica.
  resources.defer(() => (directory?.role === "member" ? directory.close() : undefined));
  const formerCluster = resources.add(
    options.replicaOf.length > 0 ? null : await FormerClusterFile.open(options),
  );
  const { worker, formerDirectories = [] } = hooks;
  if (worker !== undefined) await worker.identifyMachine(directory?.path ?? null);
  else if (directory !== null) await refuseStoredWorkers(directory.path);
  const bounds = boundsOfData(undefined, worker?.count);
  const replica = newReplica();
  const fsync = (): string => (names.node?.options ?? options).fsync;
  resources.defer(() => replica.keeping?.close());
  await storeReplica(replica, hooks.eventualStorage ?? (await storageIn(directory, fsync)), clock, log);
  const world: World = {
    clock,
    resolver,
    seedProviders,
    backupStores: resources.add(
      await BackupLocations.open(
        options,
        options.backupKeyFile === null ? [] : await readKeys(options.backupKeyFile, log),
        (given.evictionPolicy ?? (given.preset === "store" ? "none" : null)) === "none",
      ),
    ),
    hasDefaultShards: given.shards === undefined && options.preset === "none",
    providedPort: options.port === 0 ? DEFAULT_CLUSTER_PORT : options.port,
    whereabouts,
    keyHash: await loadKeyHash(),
    events,
    listeners: new Listeners(),
    replica,
    services: new ServiceRegistry(clock),
    log,
    names,
    recent,
    onFatal: hooks.onFatal ?? (() => {}),
    connections: sharesOfProcess(DEFAULT_RESP_LIMITS.clientsMax, (message) => log("warn", message)),
    memory: boundsUnlessLimited(given.maxMemoryBytes, (message) => log("warn", message), bounds),
    processMemory: given.maxMemoryBytes === 0 ? null : bounds,
    worker,
    directory,
    notes: directory?.notes ?? new VolatileNoteFile(),
    formerCluster,
    canGetDisk: hooks.spareDataDir !== undefined,
    unusedDirectories: formerDirectories.length === 0 ? undefined : () => unusedAmong(formerDirectories),
    async useDirectory(path) {
      directory = await openDirectory(path);
      world.directory = directory;
      world.notes = directory?.notes ?? world.notes;
      if (replica.keeping === null)
        await storeReplica(replica, await storageIn(directory, fsync), clock, log);
    },
    secret,
    serverCertificate,
    turns,
    meter: new RequestMeter(clock, options, requestLog),
    transit: new TransitBudget(clock),
  };
  world.events.add((event) => recent.event(event));
  const { onLogEntry } = hooks;
  if (onLogEntry !== undefined)
    world.events.add((event) => onLogEntry({ event, ...names.within(describeEvent(event)) }));
  if (hooks.onEvent !== undefined) world.events.add(hooks.onEvent);
  return world;
}

async function openSecret(
  options: NodeOptions,
  log: World["log"],
  resources: CloseStack,
): Promise<FollowedSecret | null> {
  if (options.secret === "" && options.secretFile === null) {
    refuseInsecureHost(options, null);
    return null;
  }
  const { FollowedSecret } = await import("./followed-secret.ts");
  const followed = resources.add(await FollowedSecret.open(options, log));
  const { secret } = followed.security;
  // Adding `plain` to the file of a running node would open its ports just as starting with it does.
  secret.checkChange = (ring) => refuseInsecureHost(options, ring);
  secret.checkChange(secret.ring);
  return followed;
}

async function openServerCertificate(
  { serverCert: cert, serverKey: key }: NodeOptions,
  log: World["log"],
): Promise<CertificateFiles | null> {
  if (cert === null) return null;
  const { CertificateFiles } = await import("./certificate-files.ts");
  return CertificateFiles.open({ cert, key, ca: null }, log);
}

/** LevelDB is loaded where there is a disk: a bundled program in memory mode has no use for it. */
async function openDirectory(path: string | null): Promise<DataDirectory | null> {
  if (path === null) return null;
  const { DataDirectory } = await import("../../consensus/disk/data-directory.ts");
  return DataDirectory.open(path);
}

async function unusedAmong(paths: readonly string[]): Promise<readonly string[]> {
  const { DataDirectory } = await import("../../consensus/disk/data-directory.ts");
  const areInUse = await Promise.all(paths.map((path) => DataDirectory.isInUse(path)));
  return paths.filter((_, at) => !areInUse[at]);
}

/** Without the further workers, a part of the machine's replicas would be missing. */
async function refuseStoredWorkers(path: string): Promise<void> {
  const { storedWorkers } = await import("../../consensus/disk/worker-folders.ts");
  if ((await storedWorkers(path)).length === 0) return;
  throw new CremaError(
    "CREMA_STORE_FORMAT",
    `${path} holds the data of several workers: run 'crema-node --workers 1' on it until they have handed it over`,
  );
}

function watchTurns(clock: SystemClock, limitMs: number, log: World["log"]): WatchedTurns {
  const garbage = limitMs === 0 ? null : new GarbagePauses();
  const lines = new LongTurnLog({
    clock,
    garbageMs: (fromMs, toMs) => {
      const suspendedMs = clock.nowMs() - performance.now();
      return garbage?.msWithin(fromMs - suspendedMs, toMs - suspendedMs) ?? 0;
    },
    write: (line) => log("warn", line),
  });
  return {
    watch: new TurnWatch(clock, limitMs, (turn) => lines.note(turn), process.nextTick),
    close: () => {
      lines.close();
      garbage?.close();
    },
  };
}

/** Puts the names of members in place of their ids, in everything that a running node writes for people. */
class MemberNames {
  /** The present instance of the node; null before the first. */
  node: Pick<Member, "control" | "gossip" | "options"> | null = null;

  within(text: string): NamedText {
    if (this.node === null || !mentionsId(text)) return { message: text, nodes: {} };
    const members = new Map<string, LabelledMember>();
    // Gossip remembers former members. They are included only if the text mentions them, so that a new member with the same
    // name needs no id to distinguish it.
    for (const { id, state, address, meta } of this.node.gossip.members())
      if (state === "alive" || state === "suspect" || text.includes(id))
        members.set(id, { nodeId: id, name: meta.name, address: formatAddress(address) });
    for (const member of this.node.control.map?.members ?? [])
      members.set(member.nodeId, { ...member, address: formatAddress(member.address) });
    return new NodeLabels(members.keys(), [...members.values()]).within(text);
  }
}

async function readKeys(path: string, log: NodeLog): Promise<readonly Buffer[]> {
  const { KeyRing } = await import("../../network/net/secret/key-ring.ts");
  const { warnIfOthersRead } = await import("./followed-files.ts");
  try {
    await warnIfOthersRead(path, log);
    return await loadAtStart([path], ([content = Buffer.alloc(0)]) => {
      const ring = KeyRing.parse(content);
      if (ring.opensPlain) throw new Error("it contains 'plain'; only keys are allowed");
      return ring.keys.map(({ backup }) => backup);
    });
  } catch (cause) {
    throw new UnusableSetting(`the key file ${path} cannot be used: ${(cause as Error).message}`, { cause });
  }
}
