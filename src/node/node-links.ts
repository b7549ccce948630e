/** Where a node is to be found, and how it speaks to others. */
import { type Address, formatAddress } from "../base/address.ts";
import type { ClusterVersion } from "../base/cluster-version.ts";
import type { BootNonce, ClusterId, NodeId } from "../base/ids.ts";
import type { Random } from "../base/random.ts";
import type { MemberIdentity } from "../cluster/cluster-map.ts";
import type { NodeOptions } from "../config/options.ts";
import type { LogLevel } from "../contracts/node-events.ts";
import type { Clock } from "../ports/clock.ts";
import { PeerLinks } from "../transport/peer-links.ts";
import { Rpc } from "../transport/rpc.ts";
import type { Identity } from "../wire/handshake-codec.ts";
import { advertisedAddress, OwnAddress } from "./membership/own-address.ts";
import type { NodePorts } from "./node-ports.ts";

/** What these need of the node that they are of. */
export interface ReachableMember {
  readonly nodeId: NodeId;
  readonly boot: BootNonce;
  readonly address: Address;
  /** Not there before the node is whole. */
  readonly control?: { readonly clusterId: ClusterId | null };
  readonly options: NodeOptions;
  readonly clock: Clock;
  readonly version: ClusterVersion;
  readonly log: (level: LogLevel, message: string) => void;
}

/** As the cluster map lists it. */
export function memberIdentity(
  { nodeId, boot, address, options }: ReachableMember,
  respPort: number,
  httpPort: number,
): MemberIdentity {
  const { name, zone, weight } = options;
  return {
    nodeId,
    boot,
    address,
    name: name === "" ? formatAddress(address) : name,
    zone,
    weight,
    respPort,
    httpPort,
  };
}

export function openOwnAddress(
  { options, clock, log }: ReachableMember,
  ports: NodePorts,
  onMoved: (previous: Address) => void,
): OwnAddress {
  const whereabouts = options.advertise === null ? (ports.whereabouts ?? null) : null;
  const address = advertisedAddress(options, ports.streams.local, whereabouts);
  return new OwnAddress({ clock, address, whereabouts, onMoved, log });
}

export function openLinks(
  member: ReachableMember,
  { streams, release }: NodePorts,
  random: Random,
): { readonly links: PeerLinks; readonly calls: Rpc } {
  const { clock, version, log } = member;
  const links = new PeerLinks({
    clock,
    streams,
    random,
    identity: () => linkIdentity(member),
    version,
    ...(release === undefined ? {} : { release }),
  });
  const calls = new Rpc(links);
  calls.onHandlerFailure = (method, error) => log("error", `call ${method} failed: ${String(error)}`);
  return { links, calls };
}

/** Who `member` is at this end of its links. */
export function linkIdentity({ nodeId, boot, address, control }: ReachableMember): Identity {
  return { node: nodeId, boot, clusterId: control?.clusterId ?? null, address };
}
