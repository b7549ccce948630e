/**
 * Whether a group is on its way to its wanted replicas, there, or unable to go anywhere.
 */

import type { NodeId } from "../../../foundation/base/ids.ts";
import type { ClusterMap } from "../cluster-map.ts";
import { type GroupReport, standbysOf } from "../group-report.ts";
import { holdersIn } from "../holders.ts";
import { isPair, withoutLost } from "./electorate.ts";
import type { MemberFacts } from "./member-facts.ts";

/** `settled`: nothing that could be done is left. `stuck`: without a majority no change can be committed. */
export type GroupMovement = "settled" | "moving" | "stuck";

/** A group nobody has reported yet counts as moving: who knows what its leader is about. */
export function groupMovement(
  report: GroupReport | undefined,
  wanted: readonly NodeId[],
  facts: MemberFacts,
): GroupMovement {
  if (report === undefined) return mayDecide(wanted, facts) ? "moving" : "stuck";
  const { voters, votersOutgoing, learners } = report;
  if (!facts.hasLiveMajority(voters)) return "stuck";
  if (votersOutgoing.length > 0) return "moving";
  const inPlace = replicasInPlace(report, wanted, (node) => facts.isDead(node));
  const absent = wanted.filter((node) => !inPlace.includes(node));
  if (absent.some((node) => !facts.isDead(node))) return "moving";
  if (learners.some((node) => !wanted.includes(node))) return "moving";
  // What remains absent is dead. In place of each an unwanted voter has to stay: `shard-steps.ts` never shrinks a group.
  const unwanted = voters.filter((node) => !wanted.includes(node));
  return unwanted.length > absent.length ? "moving" : "settled";
}

/** The voters, and of a pair the standby. `isDead`: by the cluster map. */
export function replicasInPlace(
  report: GroupReport,
  wanted: readonly NodeId[],
  isDead: (node: NodeId) => boolean,
): readonly NodeId[] {
  return isPair(withoutLost(wanted, isDead)) ? [...report.voters, ...standbysOf(report)] : report.voters;
}

/** Whether `wanted`, if they are as they should be, can decide anything. Of a pair nobody knows from afar which one votes. */
function mayDecide(wanted: readonly NodeId[], facts: MemberFacts): boolean {
  return isPair(wanted) ? wanted.some((node) => facts.isLive(node)) : facts.hasLiveMajority(wanted);
}

/** Whether a copy to `receiver` is a repair or part of a drain: without it, too few of `voters` stay. */
export function lacksCopy(map: ClusterMap | null, voters: readonly NodeId[], receiver: NodeId): boolean {
  if (map === null) return false;
  const alive = holdersIn(map).filter(({ state }) => state === "alive");
  const staying = alive.filter(({ nodeId }) => nodeId !== receiver && voters.includes(nodeId));
  // The standby of a pair is not among the voters.
  const factor = map.raisedFrom ?? map.replicationFactor;
  if (factor === 2 && alive.length === holdersIn(map).length) return false;
  return staying.length < factor;
}
