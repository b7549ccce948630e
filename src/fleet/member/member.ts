/**
 * A node as a member of its cluster: what most questions about it need to know, and the little they do. Each question names what it needs
 * beyond this; `ClusterNode` has it all.
 */

import type { Gossip } from "../../consensus/host/gossip.ts";
import type { MultiRaft } from "../../consensus/host/multi-raft.ts";
import type { MapMember, Slowness } from "../../fleet/cluster/cluster-map.ts";
import type { ControlPlane } from "../../fleet/cluster/control-plane.ts";
import type { LeaderTable } from "../../fleet/cluster/leader-table.ts";
import type { BootNonce, GroupId, NodeId } from "../../foundation/base/ids.ts";
import type { NodeOptions } from "../../foundation/config/options.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import type { WorkerContext } from "../../foundation/ports/worker.ts";
import type { Tasks } from "../../foundation/scheduler/tasks.ts";
import type { PeerLinks } from "../../network/transport/peer-links.ts";
import type { Rpc } from "../../network/transport/rpc.ts";
import type { LogLevel, NodeEvents } from "./node-events.ts";

/** What the parts of a node may know of its lifecycle. @see node/lifecycle/lifecycle.ts */
export interface LifecycleView {
  readonly isClosed: boolean;
  /** Draining, stopping or closed. */
  readonly isEnding: boolean;
  /** Draining, or closed after draining. */
  readonly leavesForGood: boolean;
}

/** What the parts of a node may know of its conditions beside the lifecycle. @see node/lifecycle/standing.ts */
export interface StandingView {
  /** Why the disk has too little space, for people; null when it has enough. */
  readonly diskFull: string | null;
  /** A disk with too little space can still be written, so commands that free space are accepted. */
  readonly takesRemovals: boolean;
  /** Writes wait for the disk for longer than followers wait for a leader. */
  readonly diskStalled: boolean;
  /** The log store failed, and writes are refused until a restart. */
  readonly storeFailure: Error | null;
  /** The cluster map no longer lists the node, although it did not leave. */
  readonly isRemoved: boolean;
  /** undefined unless the node has been slower than its peers. */
  readonly slowness: Slowness | undefined;
}

export type PresumedState = "alive" | "suspect" | "dead";

export interface Member {
  readonly nodeId: NodeId;
  /** This life of it. */
  readonly boot: BootNonce;
  readonly options: NodeOptions;
  readonly clock: Clock;
  readonly tasks: Tasks;
  readonly groups: MultiRaft;
  readonly control: ControlPlane;
  readonly gossip: Gossip;
  readonly links: PeerLinks;
  readonly calls: Rpc;
  readonly leaders: LeaderTable;
  readonly events: NodeEvents;
  /** What it is told outlives the process. */
  readonly durable: boolean;
  /** Absent: it is alone on its machine. */
  readonly worker?: WorkerContext | undefined;
  readonly lifecycle: LifecycleView;
  /** For people. */
  readonly log: (level: LogLevel, message: string) => void;
  /** The leader of `group` as far as this node knows. */
  leaderOf(group: GroupId): NodeId | null;
  /** The state of a member that gossip does not know. @see UnheardMembers */
  presumedState(member: NodeId): PresumedState;
  /** Resolves when `condition` holds; false when time ran out. */
  waitFor(condition: () => boolean, timeoutMs: number): Promise<boolean>;
}

/** The members of the cluster but this node, as its map tells: all, or those that are `wanted`. */
export function otherMembers(
  { control, nodeId }: Pick<Member, "control" | "nodeId">,
  wanted: (member: MapMember) => boolean = () => true,
): readonly NodeId[] {
  const members = control.map?.members ?? [];
  return members.flatMap((member) => (member.nodeId === nodeId || !wanted(member) ? [] : [member.nodeId]));
}
