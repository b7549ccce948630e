/**
 * Which of the wanted replicas vote. All of them, except where two are wanted: two voters are both needed for every decision, so a
 * second machine would make a group weaker. Of two, one votes and decides alone; the other is its standby, a learner that every commit
 * waits for while it keeps up. So the death of the standby stops nothing, and after the death of the voter the standby has
 * what was acknowledged. The preferred leader votes, or while it stops, leaves or is not ready, the other one: the role is handed over
 * in order, by becoming two voters for a moment.
 * @see raft/standby.ts, decisions/0030
 */
import type { NodeId } from "../../../foundation/base/ids.ts";
import type { ShardSituation } from "./shard-situation.ts";
import type { ShardStanding } from "./shard-standing.ts";

/** Whether one of `wanted` votes and the other is its standby. */
export function isPair(wanted: readonly NodeId[]): boolean {
  return wanted.length === 2;
}

/**
 * What is wanted of a group while some of `wanted` are dead and will never return, as in memory: where two are left, these two. Where the
 * dead may return with their disks they keep their votes, and so do more than two that live.
 */
export function withoutLost(wanted: readonly NodeId[], isLost: (node: NodeId) => boolean): readonly NodeId[] {
  const left = wanted.filter((node) => !isLost(node));
  return isPair(left) ? left : wanted;
}

/** Those that shall vote now. While none of a pair is fit to decide alone, whoever votes goes on. */
export function electorate(
  { self, configuration, wanted }: Pick<ShardSituation, "self" | "configuration" | "wanted">,
  standing: ShardStanding,
): readonly NodeId[] {
  if (!isPair(wanted)) return wanted;
  const able = wanted.filter((node) => standing.canDecide(node));
  // The vote passes between two workers of one machine by way of the other machine, so that both machines hold every commit.
  const apartFrom = (nodes: readonly NodeId[]) =>
    able.find((node) => standing.siblingsOf(node, nodes).length === 0);
  const fit = apartFrom(configuration.voters) ?? apartFrom([self]) ?? able[0];
  return fit === undefined ? configuration.voters : [fit];
}

/**
 * Whether `node`, which nobody wants any more, holds the second copy of a pair while the wanted one is not in place. It goes when that
 * is there; or, if it has to leave, when that is known to be dead.
 */
export function stillNeeded(
  node: NodeId,
  { wanted }: Pick<ShardSituation, "wanted">,
  standing: ShardStanding,
): boolean {
  if (!isPair(wanted) || !(standing.isLive(node) || standing.mayRecover(node))) return false;
  // As a learner it could stand in for the standby once the other worker of its machine votes.
  if (standing.siblingsOf(node, wanted).some((sibling) => standing.canDecide(sibling))) return false;
  const missing = wanted.filter((other) => !standing.canDecide(other));
  return missing.some((other) => standing.mayRecover(other) || !standing.isRetiring(node));
}
