/**
 * Decides whether a client's cluster has been replaced by a new one, as happens when all nodes of an in-memory cluster restart.
 *
 * A client must not move to a second cluster while its own still runs: that would split the data of one application. So any answer from
 * the old cluster prevents the move, and silence, which may be a partition, counts for less than a refused connection.
 */

import { decodeMap } from "../../fleet/cluster/cluster-codec.ts";
import type { ClusterMap } from "../../fleet/cluster/cluster-map.ts";
import { holdersIn } from "../../fleet/cluster/holders.ts";
import { FETCH_MAP } from "../../fleet/cluster/map-spread.ts";
import { type Address, formatAddress } from "../../foundation/base/address.ts";
import { isBytes } from "../../foundation/base/arguments.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import type { ClusterId } from "../../foundation/base/ids.ts";
import type { Random } from "../../foundation/base/random.ts";
import type { Rpc } from "../../network/transport/rpc.ts";

/** How long a silent cluster is waited for when the new one has at least as many members as a majority of the old one. */
export const SILENCE_MS = 10_000;
/** The wait if the new cluster is smaller. That cluster may be a restarted node on the client's side of a partition. */
export const SILENCE_FOR_SMALLER_MS = 120_000;
/** A larger cluster is judged by a sample of its members. */
export const PROBED_MEMBERS_MAX = 32;
const PROBE_TIMEOUT_MS = 2_000;

/** The result of probing one address. */
interface Probe {
  readonly address: Address;
  /** The cluster at the address, or null if no node responded or the node has no cluster. */
  readonly clusterId: ClusterId | null;
  /** Whether the node that had this address is certainly not running there. */
  readonly isGone: boolean;
}

export interface SuccessorSearch {
  readonly calls: Rpc;
  readonly random: Random;
  /** The addresses that the program gave. */
  readonly nodes: readonly Address[];
  /** The last map of the client's cluster. */
  readonly map: ClusterMap;
  /** How long the client has tried in vain to reach its cluster. */
  readonly silentMs: number;
}

/** The map of the new cluster; `alive` if the old cluster has responded; or `unknown` if it has not, and no other qualifies yet. */
export type Succession = ClusterMap | "alive" | "unknown";

/** Probes the given addresses and those of the old members. Rejects with `CremaError` if the new cluster's map cannot be fetched. */
export async function findSuccessor({
  calls,
  random,
  nodes,
  map,
  silentMs,
}: SuccessorSearch): Promise<Succession> {
  const living = holdersIn(map).filter(({ state }) => state !== "dead");
  const sample = random.shuffle(living.map(({ address }) => address)).slice(0, PROBED_MEMBERS_MAX);
  const probeAll = (addresses: readonly Address[]): Promise<Probe[]> =>
    Promise.all(addresses.map((address) => probe(calls, address)));
  const [named, members] = await Promise.all([probeAll(nodes), probeAll(sample)]);
  if ([...named, ...members].some(({ clusterId }) => clusterId === map.clusterId)) return "alive";

  // The address of a single former member may have passed to an unrelated cluster.
  const found = commonest(named) ?? commonest(members, majorityOf(members.length));
  if (found === null) return "unknown";
  const answer = await calls.call(found.address, FETCH_MAP, 0, { timeoutMs: PROBE_TIMEOUT_MS });
  if (!isBytes(answer)) return "unknown";
  const successor = decodeMap(answer);
  if (successor.clusterId !== found.clusterId) return "unknown";

  if (members.filter(({ isGone }) => isGone).length >= majorityOf(members.length)) return successor;
  const isSmaller = holdersIn(successor).length < majorityOf(living.length);
  return silentMs >= (isSmaller ? SILENCE_FOR_SMALLER_MS : SILENCE_MS) ? successor : "unknown";
}

async function probe(calls: Rpc, address: Address): Promise<Probe> {
  try {
    // No map is newer than this version, so the reply is empty. The handshake names the cluster.
    const options = { timeoutMs: PROBE_TIMEOUT_MS };
    const { remote } = await calls.callAddress(address, FETCH_MAP, Number.MAX_SAFE_INTEGER, options);
    return { address, clusterId: remote.clusterId, isGone: true };
  } catch (error) {
    if (!(error instanceof CremaError)) throw error;
    return { address, clusterId: null, isGone: isRefused(error) };
  }
}

/** A name with several addresses fails with an `AggregateError`, which has a code but no message. */
function isRefused({ message, cause }: CremaError): boolean {
  return (
    message.includes("ECONNREFUSED") ||
    (cause as { readonly code?: unknown } | undefined)?.code === "ECONNREFUSED"
  );
}

/** Returns a probe of the cluster that responded at the most addresses, or null if those are fewer than `least`. */
function commonest(probes: readonly Probe[], least = 1): Probe | null {
  const addressesOf = ({ clusterId }: Probe): number =>
    new Set(
      probes.filter((each) => each.clusterId === clusterId).map(({ address }) => formatAddress(address)),
    ).size;
  const ranked = probes
    .filter(({ clusterId }) => clusterId !== null)
    .sort((a, b) => addressesOf(b) - addressesOf(a));
  return ranked.find((each) => addressesOf(each) >= least) ?? null;
}

function majorityOf(count: number): number {
  return Math.floor(count / 2) + 1;
}
