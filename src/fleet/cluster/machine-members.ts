/** Determines which members of the cluster map share a machine. A member without workers is a machine by itself. */

import type { Address } from "../../foundation/base/address.ts";
import type { NodeId } from "../../foundation/base/ids.ts";
import { type ClusterMap, findMember, type MapMember, type MemberIdentity } from "./cluster-map.ts";

/** Returns an id that is equal for the workers of one machine, and different for all other members. */
export function machineOf({ nodeId: id, worker }: Pick<MemberIdentity, "nodeId" | "worker">): NodeId {
  return worker?.machine ?? id;
}

/** Returns the machine id of `node`. A node that the map does not list counts as a machine by itself. */
export function machineOfNode(map: ClusterMap, node: NodeId): NodeId {
  return findMember(map, node)?.worker?.machine ?? node;
}

/** Returns `node` and the other members on its machine. */
export function workersWith(map: ClusterMap, node: NodeId): readonly NodeId[] {
  const machine = findMember(map, node)?.worker?.machine;
  if (machine === undefined) return [node];
  return map.members.flatMap((member) => (machineOf(member) === machine ? member.nodeId : []));
}

/** Returns the address under which seeds list the machine of `member`: its first worker's. Other workers use the next ports. */
export function machineAddress({ members }: ClusterMap, { address, worker }: MemberIdentity): Address {
  if (worker === undefined || worker.number === 1) return address;
  const first = members.find(
    (other) => other.worker?.machine === worker.machine && other.worker.number === 1,
  );
  return first?.address ?? { host: address.host, port: address.port - worker.number + 1 };
}

/** Returns the machine that a member has named, or else its advertised host. Members with the same result are taken to fail together. */
export function hostOf({ address, machineName }: Pick<MemberIdentity, "address" | "machineName">): string {
  if (machineName !== undefined) return machineName;
  const host = address.host.toLowerCase();
  return host === "localhost" || host === "::1" ? "127.0.0.1" : host;
}

export function machineCount(members: readonly MapMember[]): number {
  return new Set(members.map(machineOf)).size;
}
