/**
 * What the leader of the system group knows when it plans, and how patient it is.
 */

import type { Gossip } from "../../consensus/host/gossip.ts";
import type { Address } from "../../foundation/base/address.ts";
import type { BootNonce, GroupId, NodeId } from "../../foundation/base/ids.ts";
import type { FleetUsage } from "./capacity/fleet-usage.ts";
import type { FleetTrends } from "./capacity/member-usage.ts";
import type { ClusterMap } from "./cluster-map.ts";
import type { GroupReport } from "./group-report.ts";

/** What gossip holds of one node. */
export interface GossipView {
  /** `left`: its process ended gracefully. */
  readonly state: "alive" | "suspect" | "dead" | "left";
  /** When it entered that state, by this node's clock. */
  readonly sinceMs: number;
  readonly boot: BootNonce;
  readonly address: Address;
  /** The newest cluster version that its program speaks. */
  readonly speaks: number;
}

export interface ControlSituation {
  readonly map: ClusterMap;
  /** The leader of the system group. */
  readonly self: NodeId;
  /** Self included. */
  readonly gossip: ReadonlyMap<NodeId, GossipView>;
  /** The newest of each group's leaders; may be missing. Includes the system group. */
  readonly reports: ReadonlyMap<GroupId, GroupReport>;
  /** Sizes and limits. null: they are being polled, and placement waits. Default: every member has room for everything. */
  readonly usage?: FleetUsage | null;
  /** Default: every member has proved stable, none has been slow for long, and the data does not grow. */
  readonly trends?: FleetTrends | undefined;
  /** When the members of the map, their processes or their states last changed; for a new leader, when it began to lead. */
  readonly membersChangedAtMs: number;
  readonly nowMs: number;
}

export interface ControlOptions {
  /**
   * How long gossip must have held a member dead before it is replaced. Default 10,000: longer than most restarts and
   * network hiccups, as copying all its replicas costs more than a while with one less.
   */
  readonly deadGraceMs: number;
  /** Placement waits until members have not changed for so long, so that nodes which start together are planned together. Default 200. */
  readonly debounceMs: number;
  /**
   * Shards whose replicas move at the same time. Default 16: a fresh cluster of the default size grows in one go, and a larger
   * one copies on a few streams per node rather than on hundreds.
   */
  readonly movesMax: number;
}

export const DEFAULT_CONTROL_OPTIONS: ControlOptions = Object.freeze({
  deadGraceMs: 10_000,
  debounceMs: 200,
  movesMax: 16,
});

/** What gossip holds of every node. */
export function gossipView(gossip: Gossip): ReadonlyMap<NodeId, GossipView> {
  const view = new Map<NodeId, GossipView>();
  for (const { id, state, stateChangedAtMs, meta, address } of gossip.members()) {
    const { nonce: boot, protocolMax: speaks } = meta;
    view.set(id, { state, sinceMs: stateChangedAtMs, boot, address, speaks });
  }
  return view;
}
