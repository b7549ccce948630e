/**
 * The RPC with which nodes of one cluster compare their timelines. Nodes that a recovery has removed can still form a quorum by
 * their old map, and would not notice the recovery. They must therefore query addresses that their map does not list, and members
 * must respond to nodes that they have removed.
 */

import { decodeMap, encodeMap } from "../../../fleet/cluster/cluster-codec.ts";
import { type ClusterMap, findMember } from "../../../fleet/cluster/cluster-map.ts";
import { compareTimelines, timelineOf } from "../../../fleet/cluster/recovery/timeline.ts";
import { type AddressFinding, findingOf, PROBE } from "../../../fleet/cluster/seeds/address-probe.ts";
import { type Address, formatAddress, parseAddress } from "../../../foundation/base/address.ts";
import type { NodeId } from "../../../foundation/base/ids.ts";
import * as wire from "../../../foundation/encoding/wire.ts";
import { defineCall } from "../../../network/transport/call.ts";
import type { Identity } from "../../../network/transport/format/handshake-codec.ts";
import type { Rpc } from "../../../network/transport/rpc.ts";

const REFERRALS_MAX = 8;

/**
 * A node is `starting` if it has no state or has not opened it. It is `led` if it is running and knows a leader of the system
 * group.
 */
const STATES = ["starting", "running", "led"] as const;
export type HistoryState = (typeof STATES)[number];

const MAP = wire.nullable(wire.mapped(wire.bytes, decodeMap, encodeMap));
const HISTORY = defineCall("cluster.history", {
  request: wire.row({
    clusterId: wire.string,
    version: wire.number,
    beganAtMs: wire.number,
    id: wire.nullable(wire.string),
    referrals: wire.strings,
  }),
  response: wire.row({ state: wire.oneOf(STATES, "running"), map: MAP }),
  isRepeatable: true,
});

export interface HistoryServer {
  /** The node's map, or the stored one while it starts. */
  map(): ClusterMap | null;
  state(): HistoryState;
  /** Called when a peer reports that a node on a later timeline is at `address`. */
  referred(address: Address): void;
}

export function serveHistory(calls: Rpc, server: HistoryServer): void {
  calls.handle(HISTORY, ({ clusterId, version, beganAtMs, id, referrals }, from) => {
    const map = server.map();
    if (map === null || map.clusterId !== clusterId)
      return { state: map === null ? "starting" : "running", map: null };
    const order = compareTimelines(timelineOf(map), id !== null ? { beganAtMs, id } : undefined);
    for (const text of order < 0 ? referrals.slice(0, REFERRALS_MAX) : []) {
      const address = parseAddress(text);
      if (address !== null) server.referred(address);
    }
    const isLater = (order || map.version - version) > 0;
    return { state: server.state(), map: isLater ? mapFor(from.node, map) : null };
  });
}

/** What a caller knows of its cluster. */
export interface KnownHistory extends Pick<Identity, "timeline"> {
  readonly clusterId: string;
  readonly version: number;
}

/**
 * Requests the history of the node at `address`, which returns its map only if that is a later one of the same cluster. `referrals`
 * tells that node where to find members of the caller's timeline.
 */
export function askHistory(
  calls: Rpc,
  address: Address,
  { clusterId, version, timeline }: KnownHistory,
  referrals: readonly Address[] = [],
): Promise<AddressFinding<{ readonly state: HistoryState; readonly map: ClusterMap | null }>> {
  const { beganAtMs = 0, id = null } = timeline ?? {};
  const request = { clusterId, version, beganAtMs, id, referrals: referrals.map(formatAddress) };
  return findingOf(calls.callAddress(address, HISTORY, request, PROBE));
}

export function knownHistory(map: ClusterMap): KnownHistory {
  const timeline = timelineOf(map);
  return { clusterId: map.clusterId, version: map.version, ...(timeline === undefined ? {} : { timeline }) };
}

/** Returns the map to send to `caller`. Users and settings are removed unless the caller is a member. */
function mapFor(caller: NodeId, map: ClusterMap): ClusterMap {
  const { shared: _, ...withoutSettings } = map;
  return findMember(map, caller) === null ? withoutSettings : map;
}
