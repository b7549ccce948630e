import type { GroupId, NodeId } from "../../foundation/base/ids.ts";
import type { Configuration } from "../raft/configuration.ts";
import type { RaftMessage } from "../raft/messages.ts";
import type { OverruledError } from "../raft/overruled.ts";
import type { Leadership, Ready } from "../raft/ready.ts";
import type { Tombstone } from "../raft/tombstone.ts";
import type { CatchUpEvent } from "./catch-up/lagging-members.ts";
import type { TakenCheckpoint } from "./group-checkpoints.ts";
import type { GroupProbe } from "./observers.ts";
import type { RaftGroup } from "./raft-group.ts";

/** The events that a node's Raft groups report to the rest of the node. */
export interface MultiRaftEvents {
  onLeadership(group: GroupId, leadership: Leadership): void;
  onConfiguration(group: GroupId, configuration: Configuration): void;
  /** `node` needs a snapshot of `group`. */
  onSnapshotWanted(group: GroupId, node: NodeId): void;
  /** A message has arrived for a group without a replica here. Returns true if the listener has opened one. */
  onUnknownGroup(group: GroupId, from: NodeId, message: RaftMessage): boolean;
  /** `node` has been silent for longer than an election timeout, despite pings. The groups have been notified. */
  onSilent(node: NodeId): void;
  /** An invariant broke: the group has stopped on this node. */
  onGroupFailed(group: GroupId, error: unknown): void;
  /** A group's state machine has halted at an entry. `error` is the exception, or null. @see quarantine/entry-guard.ts */
  onHalt?(group: GroupId, error: unknown): void;
  /** The group has lost entries that were committed here, in a power loss of other nodes. The replica was destroyed, and its leader restores it. */
  onOverruled(group: GroupId, error: OverruledError): void;
  /** The replica belonged to a group that a merge has ended, and was destroyed. */
  onOutdated(group: GroupId): void;
  /** The replica was destroyed, and its leader will fill it again. */
  onDiscarded(group: GroupId, reason: string): void;
  /** The catch-up of `node`, in a group that this node leads, slows the writers or was abandoned. */
  onCatchUp(group: GroupId, node: NodeId, event: CatchUpEvent): void;
  onCheckpoint(taken: TakenCheckpoint): void;
  /** A checkpoint has failed, and will be retried. */
  onCheckpointFailed(group: GroupId, error: Error): void;
  /** A write has waited for the store for an election timeout (true), or none has for several timeouts (false). */
  onStoreStalled(stalled: boolean): void;
  /** A durable store has confirmed a write after `tookMs`. Only one write at a time is timed. */
  onWriteTimed?(tookMs: number): void;
  /** The tick timer, which was set for `tickMs`, has fired. */
  onTick?(tickMs: number): void;
}

/**
 * Reports safety-relevant events to the simulator's checkers as they happen. Production has no probe, and pays one check per
 * turn and entry. A probe only records, and must not throw: the host would treat that as a broken invariant of the group.
 */
export interface HostProbe extends GroupProbe<RaftGroup<unknown>> {
  /** A replica was opened on this node: empty, as a founder, or from the store. */
  opened(group: RaftGroup<unknown>): void;
  /** Raft has returned `ready`, and the host has not processed it yet. */
  ready(group: RaftGroup<unknown>, ready: Ready): void;
  /** The replica was destroyed for good; `tombstone` is what stays. */
  removed(group: RaftGroup<unknown>, tombstone: Tombstone): void;
  /** The group has reached a later generation. `replica` was destroyed, and `tombstone` replaces all that was promised. */
  outdated(group: GroupId, replica: RaftGroup<unknown> | undefined, tombstone: Tombstone): void;
  /** The store has lost a replica's data, so the replica restarts as if it had been destroyed. Called before it is opened. */
  buried(group: GroupId, tombstone: Tombstone): void;
  /** The replica is about to become the only voter of its group, whatever the others were promised. */
  forced(group: RaftGroup<unknown>): void;
  /** The group stopped on this node: an invariant broke, or the store failed. */
  failed(group: RaftGroup<unknown>, error: unknown): void;
}
