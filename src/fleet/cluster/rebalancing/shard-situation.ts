/**
 * What the leader of a group knows when it looks for its next step.
 */

import type { Configuration } from "../../../consensus/raft/configuration.ts";
import type { MemberProgress } from "../../../consensus/raft/status.ts";
import type { LogIndex, NodeId } from "../../../foundation/base/ids.ts";

/** A member as the map has it, overlaid with what gossip knows. `reluctant`: it lives, and should not lead. */
export type ShardMemberState = "alive" | "reluctant" | "suspect" | "dead" | "draining" | "removed";

/** A group as its leader sees it. */
export interface ShardSituation {
  /** The group's leader. */
  readonly self: NodeId;
  readonly configuration: Configuration;
  /** Of the others. */
  readonly progress: ReadonlyMap<NodeId, MemberProgress>;
  readonly lastIndex: LogIndex;
  readonly commit: LogIndex;
  /** The successor while leadership is handed over. */
  readonly transferee: NodeId | null;
  /** Where the replicas should be, the preferred leader first. Empty: nobody knows, so nothing is done. */
  readonly wanted: readonly NodeId[];
  /** An unknown id counts as removed. */
  readonly memberStates: Pick<ReadonlyMap<NodeId, ShardMemberState>, "get">;
  /** Draining members that cannot wait for their replacements. Default: none. */
  readonly exiting?: Pick<ReadonlySet<NodeId>, "has">;
  /** Whether a replica is catching up, and would need a large snapshot from a new leader. Default false. */
  readonly hasLongCopy?: boolean;
  /** Higher for a member that is slow or avoids leadership. `wanted` is sorted by it. Default: 0. */
  readonly leaderRank?: (node: NodeId) => number;
  /** Equal for the workers of one machine. Default: each member is a machine. */
  readonly machineOf?: (node: NodeId) => string;
}
