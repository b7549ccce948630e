/**
 * An ear for whoever watches a node from inside, told of everything that decides safety at the moment it happens: the
 * checkers of the simulator listen here. In production nobody does, and it costs one look at an absent listener per
 * turn and entry. A probe hears and records. It never answers, never changes anything, and must not throw: the host would
 * take that for a broken invariant of the group.
 */
import type { GroupId } from "../base/ids.ts";
import type { Ready } from "../raft/ready.ts";
import type { Tombstone } from "../raft/tombstone.ts";
import type { GroupProbe } from "./group-observer.ts";
import type { RaftGroup } from "./raft-group.ts";

export interface HostProbe extends GroupProbe<RaftGroup<unknown>> {
  /** A replica began on this node, empty, founding or from the store. */
  opened(group: RaftGroup<unknown>): void;
  /** What the core handed out, before anything of it is done. */
  ready(group: RaftGroup<unknown>, ready: Ready): void;
  /** The replica was destroyed for good; `tombstone` is what stays. */
  removed(group: RaftGroup<unknown>, tombstone: Tombstone): void;
  /** The store had lost a replica's data: it begins anew, as if it had been destroyed. Before it is opened. */
  buried(group: GroupId, tombstone: Tombstone): void;
  /** The replica is about to become the only voter of its group, whatever the others were promised. */
  forced(group: RaftGroup<unknown>): void;
  /** The group stopped on this node: an invariant broke, or the store failed. */
  failed(group: RaftGroup<unknown>, error: unknown): void;
}
