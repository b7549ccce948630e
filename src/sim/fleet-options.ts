import type { HostProbe } from "../consensus/host/multi-raft-events.ts";
import type { HostOptions } from "../consensus/host/options.ts";
import type { VersionRange } from "../foundation/base/cluster-version.ts";
import type { BACKUP_OPTIONS } from "../foundation/config/backup-options.ts";
import type { NodeOptions } from "../foundation/config/options.ts";
import type { SeedProvider } from "../foundation/config/seed-provider.ts";
import type { DataBounds } from "../foundation/ports/machine.ts";
import type { WorkerContext } from "../foundation/ports/worker.ts";
import type { KeyHash } from "../foundation/sharding/key-hash.ts";
import type { Resolver } from "../network/transport/network.ts";
import type { Life } from "./life.ts";
import type { Machine } from "./machine.ts";

/** Observes the node processes of a fleet. */
export interface FleetObserver {
  probeFor(life: () => Life): HostProbe;
  started(life: Life): void;
  ended(life: Life): void;
  after(life: Life): void;
}

/** The options of one node in addition to the fleet's, and the release that it runs. */
export interface BootOptions
  extends Partial<
    Pick<
      NodeOptions,
      | "bootstrap"
      | "bootstrapExpect"
      | "zone"
      | "machine"
      | "replaceNamesake"
      | "name"
      | "weight"
      | "replicationFactor"
      | "shards"
      | "shardsMin"
      | "mergeAfterMs"
      | "splitAfterMs"
      | "autoRecoverMs"
      | "readLeases"
      | "tickMs"
      | "electionTimeoutTicks"
      | "trustSeedProvider"
      | keyof typeof BACKUP_OPTIONS
      | "deadGraceMs"
      | "drainTimeoutMs"
      | "maxMemoryBytes"
      | "maxEntries"
      | "evictionPolicy"
      | "snapshotBytesPerSecondMax"
    >
  > {
  /** The cluster versions that the node supports. The caller must ensure that this release can read the disk. */
  readonly speaks?: VersionRange;
  readonly provider?: SeedProvider;
  readonly worker?: WorkerContext;
}

export interface FleetOptions {
  readonly seed: bigint;
  readonly keyHash: KeyHash;
  /** The options of every node; seeds and names are added. */
  readonly nodeOptions: Partial<NodeOptions>;
  readonly host?: Partial<HostOptions>;
  /** @see NodePorts.partBytesMax */
  readonly partBytesMax?: number;
  /** The worker that runs at a place, unless its command line names one. Default: none. */
  readonly workerAt?: (place: Machine) => WorkerContext | undefined;
  /** How much data each process can hold. Default: any amount. */
  readonly memory?: DataBounds;
  /** Whether machines have disks, so that nodes keep their state across restarts. Default false. */
  readonly durable?: boolean;
  /** Resolves seeds. By default, a seed is a machine's name, or else an address. */
  readonly resolver?: Resolver;
  /** Whether machines may get other addresses while they run, so that nodes watch for address changes. Default false. */
  readonly moves?: boolean;
  /** The number of zones that machines and clients are spread over. Default 0: none. */
  readonly zones?: number;
  /** Whether nodes advertise the names of their machines instead of addresses. Default false. */
  readonly advertisesNames?: boolean;
}
