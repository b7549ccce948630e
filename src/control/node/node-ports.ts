/**
 * What the world gives to a node: real machines in production, virtual ones in the simulator.
 */

import type { HostProbe } from "../../consensus/host/multi-raft-events.ts";
import type { HostOptions } from "../../consensus/host/options.ts";
import type {
  JournalFile,
  KeptCheckpoint,
  LogStore,
  StoredPast,
  StoreFormat,
} from "../../consensus/log-store/log-store.ts";
import type { NodeEvents } from "../../fleet/member/node-events.ts";
import type { VersionRange } from "../../foundation/base/cluster-version.ts";
import type { ShardId } from "../../foundation/base/ids.ts";
import type { Random } from "../../foundation/base/random.ts";
import type { SeedProvider } from "../../foundation/config/seed-provider.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import type { DataBounds, Machine, Whereabouts } from "../../foundation/ports/machine.ts";
import type { NoteFile } from "../../foundation/ports/note-file.ts";
import type { SpillQueue } from "../../foundation/ports/spill-queue.ts";
import type { WorkerContext } from "../../foundation/ports/worker.ts";
import type { TransitBudget } from "../../foundation/scheduler/transit-budget.ts";
import type { TurnWatch } from "../../foundation/scheduler/turn-watch.ts";
import type { KeyHash } from "../../foundation/sharding/key-hash.ts";
import type { Replica } from "../../keyspaces/eventual/replica.ts";
import type { ServiceRegistry } from "../../library/services/service-registry.ts";
import type { Datagrams, Resolver, Streams } from "../../network/transport/network.ts";
import type { Listeners } from "../../requests/pubsub/listeners.ts";
import type { RequestMeter } from "../../requests/traffic/request-meter.ts";
import type { BackupStores } from "../../streams/backup/object-store.ts";

/** The state that a shard is founded with. */
export interface InitialShard {
  /** Of its snapshot. */
  readonly slices: Iterable<Uint8Array>;
  /** The same in the node's store; null in memory mode. */
  readonly checkpoint: KeptCheckpoint | null;
}

export interface NodePorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly datagrams: Datagrams;
  readonly streams: Streams;
  readonly resolver: Resolver;
  /** The providers that the node's seeds name. Their owner closes them. Default: none. */
  readonly seedProviders?: readonly SeedProvider[];
  /** The port of provided addresses that name none. Default 7946. */
  readonly providedPort?: number;
  /** Whether `shards` is only the default, which leaves an existing cluster its number of shards. Default: false. */
  readonly hasDefaultShards?: boolean;
  /** Default: one that knows neither its name nor its addresses. */
  readonly machine?: Machine;
  /** Absent: this node is alone on its machine. */
  readonly worker?: WorkerContext;
  /** Absent: the address that this node was told to advertise, or to listen on, stays what it is. */
  readonly whereabouts?: Whereabouts;
  /** How much data the process can hold: more is refused. Absent: it is filled until it ends. */
  readonly memory?: DataBounds;
  /** What the process can hold although a memory limit is set. It only restricts growth that the leader cannot estimate. */
  readonly processMemory?: DataBounds;
  /** The total time in which the event loop was not waiting. Absent: the node never counts as saturated. */
  readonly busyMs?: () => number;
  /** The share of a processor that the process gets while it has work, from 0 to 1. It is called once a second. Absent: 1. */
  readonly processorShare?: () => number;
  readonly store: LogStore;
  /** Their owner closes them. Default: none. */
  readonly backupStores?: BackupStores;
  /** Opens a queue for the changes that wait during a copy. Default: one in memory. */
  readonly openSpill?: () => SpillQueue;
  /** Shared by the successive instances of a node. Default: one that ends with this instance. */
  readonly notes?: NoteFile;
  /** Where a node without a disk remembers its cluster across restarts. Absent: it forgets it. */
  readonly formerCluster?: NoteFile;
  /** Identifies the machine, if the store is in a default data directory. */
  readonly machineId?: string | undefined;
  /** Returns the data directories that a new cluster would leave behind. Rejects with `CremaError`. Absent: there are none. */
  readonly unusedDirectories?: (() => Promise<readonly string[]>) | undefined;
  /** Whether the next instance of a node without a disk can have one. Default: false. */
  readonly canGetDisk?: boolean;
  /** What `store.load()` answered: this node is the one it tells of. Absent, or without a node in it: a new node. */
  past?: StoredPast;
  /** For a node that founds a cluster alone. It removes each state when it has used it. Absent: shards begin empty. */
  readonly initialShards?: Map<ShardId, InitialShard>;
  /** What the store says of itself. Absent: it says nothing. */
  readonly format?: StoreFormat;
  /** Where the entry that is being replayed is marked. Absent: a crash is not attributed to an entry. */
  readonly journal?: JournalFile;
  /** Of this program, for people. Absent: nobody is told. */
  readonly release?: string;
  /** Cluster versions that this node is to speak. Default: all that the program does. */
  readonly speaks?: VersionRange;
  readonly keyHash: KeyHash;
  /** Default: {@link DEFAULT_HOST_OPTIONS}. Simulations keep logs short, so that checkpoints and snapshots are common. */
  readonly host?: Partial<HostOptions>;
  /** A larger part of a cross-shard commit is staged in pieces. Default: `COMMAND_BYTES_MAX`. Simulations keep it small. */
  readonly partBytesMax?: number;
  /** Who listens. Default: listeners of its own. */
  readonly events?: NodeEvents;
  /** Who waits for messages. Default: nobody yet. */
  readonly listeners?: Listeners;
  /** What this machine holds of the eventual keyspaces, when its node comes back under a new id. Default: nothing yet. */
  readonly replica?: Replica;
  /** What the program serves to others, when its node comes back under a new id. Default: nothing yet. */
  readonly services?: ServiceRegistry;
  /** Counts the requests of the process, through all instances of its node. Default: one that logs nothing. */
  readonly meter?: RequestMeter;
  /** The budget of the process for requests and replies in transit, which its servers share. Default: one for this instance. */
  readonly transit?: TransitBudget;
  /** Times read leases. Its monotonic time must never jump ahead, not even to make up for a suspend. Default: `clock`. */
  readonly leaseClock?: Pick<Clock, "nowMs" | "wallMs">;
  /** Hears from inside what decides safety. Default: nobody. */
  readonly probe?: HostProbe;
  /** Hears what the event loop is spent on. Default: nobody. */
  readonly turns?: TurnWatch;
}

/** Knows neither its name nor its addresses. */
export const NO_MACHINE: Machine = Object.freeze({ names: Object.freeze([]), addresses: () => [] });
