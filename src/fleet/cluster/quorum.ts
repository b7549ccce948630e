/**
 * The rule by which a Raft group decides, for all code outside Raft. Callers differ only in which members they count on. Questions
 * about the groups of a whole fleet go to `fleet-snapshot.ts`, which applies this rule.
 */

/** The voters of a group. `votersOutgoing` is empty unless the group is in a joint configuration. */
export interface VoterSets<Node> {
  readonly voters: readonly Node[];
  readonly votersOutgoing: readonly Node[];
}

/** Whether `counts` holds for more than half of `voters`. An empty list has no majority. */
export function isMajority<Node>(voters: readonly Node[], counts: (node: Node) => boolean): boolean {
  let counted = 0;
  for (const voter of voters) if (counts(voter)) counted++;
  return counted * 2 > voters.length;
}

/** Whether the members for which `counts` holds can commit an entry. A joint configuration needs a majority of both sets. */
export function hasQuorum<Node>(
  { voters, votersOutgoing }: VoterSets<Node>,
  counts: (node: Node) => boolean,
): boolean {
  return [voters, votersOutgoing].every((set) => set.length === 0 || isMajority(set, counts));
}
