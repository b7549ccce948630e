/** The options of one worker, from those of its machine. */
// @public

import { workerFolder } from "../../../consensus/disk/worker-folders.ts";
import { formatAddress, parseAddress } from "../../../foundation/base/address.ts";
import { DEFAULT_NODE_OPTIONS, type NodeOptions } from "../../../foundation/config/options.ts";

const PORT_MAX = 65_535;
/** The minimum of `changeBacklogBytes` and `snapshotBytesPerSecondMax`, which are divided among the workers. */
const BYTES_MIN = 65_536;

export interface WorkerSituation {
  readonly number: number;
  readonly count: number;
  /** The cluster port of an earlier process with this number, or null if there was none. */
  readonly boundPort: number | null;
  /** The addresses of other workers. If there are any, the worker only joins, and founds no cluster. */
  readonly siblings: readonly string[];
}

/**
 * Returns a worker's options. Only the first has the machine's seeds, and so its vote in a founding. Memory limits stay the machine's.
 * @see replica/capacity/worker-share.ts
 */
export function workerOptions(
  given: Partial<NodeOptions>,
  { number, count, boundPort, siblings }: WorkerSituation,
): Partial<NodeOptions> {
  const { port, advertise, dataDir, seeds, changeBacklogBytes, snapshotBytesPerSecondMax } = {
    ...DEFAULT_NODE_OPTIONS,
    ...given,
  };
  const part = (bytes: number): number => (bytes === 0 ? 0 : Math.max(BYTES_MIN, Math.floor(bytes / count)));
  const advertised = advertisedPort(given);
  const ownAdvertise = advertised && formatAddress({ ...advertised, port: advertised.port + number - 1 });
  return {
    ...given,
    port: port === 0 ? (boundPort ?? 0) : port + number - 1,
    advertise: ownAdvertise ?? advertise,
    dataDir: dataDir === null ? null : workerFolder(dataDir, number),
    changeBacklogBytes: part(changeBacklogBytes),
    snapshotBytesPerSecondMax: part(snapshotBytesPerSecondMax),
    ...(siblings.length === 0
      ? {}
      : { seeds: [...siblings, ...(number === 1 ? seeds : [])], bootstrap: "never" }),
  };
}

/** Returns why `count` workers cannot have consecutive cluster ports, or null if they can. */
export function portConflict(given: Partial<NodeOptions>, count: number): string | null {
  const { port, respPort, httpPort, changesPort, sentinelPort } = { ...DEFAULT_NODE_OPTIONS, ...given };
  for (const first of [port, advertisedPort(given)?.port ?? 0])
    if (first + count - 1 > PORT_MAX)
      return `${count} workers need ${count} ports from ${first}: choose a lower one`;
  const last = port + count - 1;
  const others = {
    "--resp-port": respPort,
    "--http-port": httpPort,
    "--changes-port": changesPort,
    "--sentinel-port": sentinelPort,
  };
  for (const [flag, other] of Object.entries(others))
    if (port !== 0 && other !== null && other >= port && other <= last)
      return `${count} workers use the cluster ports ${port} to ${last}, which include ${flag} ${other}`;
  return null;
}

/** Returns the address of `--advertise`, or null unless it names a port. */
function advertisedPort({ advertise = null }: Partial<NodeOptions>) {
  return advertise === null ? null : parseAddress(advertise);
}
