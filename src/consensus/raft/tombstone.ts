/**
 * What a replica remembers of its former life on the same node. A node may leave a group, destroy its
 * replica, and be added again with an empty log. An empty log would let it vote for anyone, and that is
 * dangerous. Suppose its former replica had acknowledged committed entries, and a lagging voter campaigns,
 * whose old configuration still contains this node. With the emptied replica's vote it could win, lead
 * without those entries, and overwrite them.
 *
 * So the node remembers how far its log reached and how it voted, and votes as if it still had that log. For
 * the same reason it does not campaign before it has caught up: the log that it receives again passes old
 * configurations, in one of which it may have been the only voter.
 */
// @public
import type { LogIndex, NodeId, Term } from "../../foundation/base/ids.ts";
import { isAtLeast } from "./log.ts";
import type { HardState } from "./ready.ts";

/** The position of the former replica when it was destroyed. */
export interface Tombstone {
  readonly term: Term;
  readonly vote: NodeId | null;
  readonly lastIndex: LogIndex;
  readonly lastTerm: Term;
}

/** The first term and vote: the later term of the two lives, with the vote that was given in it. */
export function startingVote(
  hardState: HardState,
  tombstone: Tombstone | null,
): { readonly term: Term; readonly vote: NodeId | null } {
  if (tombstone === null || tombstone.term < hardState.term) return hardState;
  if (tombstone.term > hardState.term) return tombstone;
  return { term: hardState.term, vote: hardState.vote ?? tombstone.vote };
}

/**
 * Whether a candidate whose log ends at (`lastTerm`, `lastIndex`) may hold everything that the former replica
 * acknowledged.
 */
export function satisfiesTombstone(
  tombstone: Tombstone | null,
  lastIndex: LogIndex,
  lastTerm: Term,
): boolean {
  return tombstone === null || isAtLeast(lastTerm, lastIndex, tombstone.lastTerm, tombstone.lastIndex);
}
