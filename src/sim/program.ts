/**
 * A simulated application: the public data API (`CremaCache`) on a virtual process. It runs either inside a member of the fleet or as a
 * real `ClusterClient` in a process of its own. Workloads use it to exercise locks, computed values and queues as users do.
 */

import type { ClusterNode } from "../control/node/cluster-node.ts";
import type { Address } from "../foundation/base/address.ts";
import { type CacheSource, CremaCache } from "../library/api/crema-cache.ts";
import type { ClusterClient } from "../library/client/cluster-client.ts";
import { RejoiningClient } from "../library/client/rejoining-client.ts";
import type { Fleet } from "./fleet.ts";
import type { FleetLife } from "./machine.ts";
import type { ProcessClockOptions, VirtualProcess } from "./virtual-process.ts";

const REQUEST_TIMEOUT_MS = 5_000;
const CLIENT_PORT = 7_946;

class SimulatedCache extends CremaCache {
  constructor(source: () => CacheSource) {
    super(source);
  }
}

export interface Program {
  /** For traces and failure reports. */
  readonly name: string;
  /** The API of `CremaNode` and `CremaClient`. */
  readonly cache: CremaCache;
  /** The node or client behind `cache`. */
  readonly source: ClusterNode | ClusterClient;
  /** The program's clock. Its timers stand still during a pause and never fire after a kill. */
  readonly process: VirtualProcess;
}

export interface ClientProgram extends Program {
  /** The client of the first cluster. After a rejoin, `cache` uses `client.current` instead. */
  readonly source: ClusterClient;
  readonly client: RejoiningClient;
  readonly address: Address;
}

const memberPrograms = new WeakMap<FleetLife, Program>();

/** The program embedded in `life`. There is one per life, so its callers share in-process state such as loads in flight. */
export function memberProgram(life: FleetLife): Program {
  const program = memberPrograms.get(life) ?? {
    name: life.name,
    cache: new SimulatedCache(() => life.node),
    source: life.node,
    process: life.process,
  };
  memberPrograms.set(life, program);
  return program;
}

/** Starts a client process at a new address. The caller connects it with `source.connect()`. */
export function clientProgram(
  fleet: Fleet,
  nodes: readonly Address[],
  clocks: ProcessClockOptions = {},
): ClientProgram {
  const process = fleet.clock.process(clocks);
  const address = { host: `10.200.${process.number >> 8}.${process.number & 255}`, port: CLIENT_PORT };
  const streams = fleet.network.streams(address, process);
  fleet.resolveNamesFor(streams, process);
  const client = new RejoiningClient(
    { clock: process, random: fleet.random.fork(), streams, keyHash: fleet.keyHash },
    { nodes, requestTimeoutMs: REQUEST_TIMEOUT_MS, defaultTtlMs: 0, ...fleet.zoneOption(process.number) },
  );
  const cache = new SimulatedCache(() => client.current);
  return { name: `c${process.number}`, cache, source: client.current, client, process, address };
}
