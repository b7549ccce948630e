/** Linearizable reads at the leader. @see Raft §8, Raft dissertation §6.4 */

import type { LogIndex, NodeId } from "../../foundation/base/ids.ts";
import { visibleIndex } from "./follower-commit.ts";
import type { Leading } from "./leading.ts";
import type { ReadResult } from "./outcomes.ts";
import type { RaftState } from "./state.ts";

/**
 * Grants the read at once if no other node needs to be asked (a single voter), or else
 * queues it for the next round. A leader does not know what is committed until it has committed an entry of
 * its own term, so it refuses reads before.
 */
export function askForRead(state: RaftState, leading: Leading, context: number): ReadResult {
  if (state.commit < leading.termStart) return "not-ready";
  leading.idleHeartbeats = 0;
  if (isQuorumWith(state, state.self)) {
    // A follower may have committed offered entries while it was still a voter.
    state.readsGranted.push({ context, index: visibleIndex(state, leading) });
    return "queued";
  }
  leading.reads.ask(context);
  if (leading.reads.startDue) leading.flushDue = true;
  return "queued";
}

/**
 * The read index for reads that had arrived when `voter` was in `term`; null unless that confirms them. If this leader and that voter are a
 * quorum, and both were in this term after a read arrived, no later term can have committed anything before it.
 */
export function readIndexWith(state: RaftState, voter: NodeId, term: number): LogIndex | null {
  const { leading } = state;
  if (leading === null || term !== state.term || state.commit < leading.termStart) return null;
  return isQuorumWith(state, voter) ? visibleIndex(state, leading) : null;
}

/** Whether this replica and `other` together are a majority of the voters, and of the outgoing voters if there are any. */
export function isQuorumWith({ self, configuration }: RaftState, other: NodeId): boolean {
  const { voters, votersOutgoing } = configuration;
  return (
    areMajority(voters, self, other) &&
    (votersOutgoing.length === 0 || areMajority(votersOutgoing, self, other))
  );
}

function areMajority(voters: readonly NodeId[], one: NodeId, other: NodeId): boolean {
  let count = 0;
  for (const voter of voters) if (voter === one || voter === other) count++;
  return 2 * count > voters.length;
}
