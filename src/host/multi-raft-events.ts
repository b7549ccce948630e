/** What the groups of a node report to the rest of it. */
import type { GroupId, NodeId } from "../base/ids.ts";
import type { Configuration } from "../raft/configuration.ts";
import type { RaftMessage } from "../raft/messages.ts";
import type { OverruledError } from "../raft/overruled.ts";
import type { Leadership } from "../raft/ready.ts";
import type { TakenCheckpoint } from "./group-checkpoints.ts";

export interface MultiRaftEvents {
  onLeadership(group: GroupId, leadership: Leadership): void;
  onConfiguration(group: GroupId, configuration: Configuration): void;
  /** `node` needs a snapshot of `group`. */
  onSnapshotWanted(group: GroupId, node: NodeId): void;
  /** A message for a group that is not here. Whoever knows may open the group and return true. */
  onUnknownGroup(group: GroupId, from: NodeId, message: RaftMessage): boolean;
  /** Nothing came from `node`, asked or unasked, for longer than an election timeout. The groups know already. */
  onSilent(node: NodeId): void;
  /** An invariant broke: the group has stopped on this node. */
  onGroupFailed(group: GroupId, error: unknown): void;
  /** The machine of a group has halted at an entry; `error`: what was thrown, or null. @see quarantine/entry-guard.ts */
  onHalt?(group: GroupId, error: unknown): void;
  /** The group lost, with the power of others, what was committed here. Its replica was destroyed, to be filled again. */
  onOverruled(group: GroupId, error: OverruledError): void;
  onCheckpoint(taken: TakenCheckpoint): void;
  /** It will be tried again. */
  onCheckpointFailed(group: GroupId, error: Error): void;
  /** Writes wait for the store for an election timeout; or again none did for several. */
  onStoreStalled(stalled: boolean): void;
}
