/**
 * Majorities. One rule answers every question of consensus: which log index most voters hold, which read
 * round most have answered, when most were last heard, who won the vote. In a joint configuration the answer
 * must hold in both sets of voters. Nothing here allocates memory, because it runs for every acknowledgement.
 */
import type { NodeId } from "../../foundation/base/ids.ts";
import type { Configuration } from "./configuration.ts";

/** A number that every voter is known to have reached: a log index, a read round, a tick. */
export interface QuorumMeasure {
  /** 0 for an unknown voter. */
  of(node: NodeId): number;
}

export type VoteOutcome = "won" | "lost" | "pending";

/** Shared by all calls, which neither nest nor yield while they use it. */
const descending: number[] = [];

/**
 * The largest number that a majority of `voters` has reached; `Infinity` without voters (the identity of
 * `min`).
 */
export function majorityIndex(voters: readonly NodeId[], measure: QuorumMeasure): number {
  const count = voters.length;
  if (count === 0) return Number.POSITIVE_INFINITY;
  for (let sorted = 0; sorted < count; sorted++) {
    const value = measure.of(voters[sorted] as NodeId);
    let at = sorted;
    while (at > 0 && (descending[at - 1] as number) < value) {
      descending[at] = descending[at - 1] as number;
      at--;
    }
    descending[at] = value;
  }
  return descending[count >> 1] as number;
}

/** The largest number that a majority of the voters, and of the outgoing voters if any, has reached. @see Raft §6 */
export function jointIndex(configuration: Configuration, measure: QuorumMeasure): number {
  const incoming = majorityIndex(configuration.voters, measure);
  if (configuration.votersOutgoing.length === 0) return incoming;
  return Math.min(incoming, majorityIndex(configuration.votersOutgoing, measure));
}

/**
 * The state of an election among `voters`. Without voters it is won, so that the empty half of a
 * configuration decides nothing.
 */
export function majorityVote(voters: readonly NodeId[], votes: ReadonlyMap<NodeId, boolean>): VoteOutcome {
  if (voters.length === 0) return "won";
  const needed = (voters.length >> 1) + 1;
  let granted = 0;
  let open = 0;
  for (const voter of voters) {
    const vote = votes.get(voter);
    if (vote === undefined) open++;
    else if (vote) granted++;
  }
  if (granted >= needed) return "won";
  return granted + open >= needed ? "pending" : "lost";
}

/** Won only if both majorities are won, and lost as soon as one is lost. @see Raft §6 */
export function jointVote(configuration: Configuration, votes: ReadonlyMap<NodeId, boolean>): VoteOutcome {
  const incoming = majorityVote(configuration.voters, votes);
  const outgoing = majorityVote(configuration.votersOutgoing, votes);
  if (incoming === outgoing) return incoming;
  return incoming === "lost" || outgoing === "lost" ? "lost" : "pending";
}
