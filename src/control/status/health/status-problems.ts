/**
 * The problems that follow from the states of members and groups. Moving replicas and leaving machines are none. A node adds them to its
 * list of problems.
 */
// @public

import { isMajority } from "../../../fleet/cluster/quorum.ts";
import { type Problem, type ProblemKind, problem } from "../../../servers/admin/problems.ts";
import type {
  ClusterStatus,
  GroupStatus,
  MemberStatus,
  MemberTroubleKind,
} from "../../../servers/admin/status.ts";
import { machinesIn } from "../machine-status.ts";
import { labelsOf } from "../node-labels.ts";

/** The state of a shard that has lost replicas, while no replacement is planned. */
const COPIES = ["one copy", "two copies"];

/** The system group gains further voters as the fleet grows, which is no repair. */
const SYSTEM_COPIES_MIN = 3;

const TROUBLE_WORDS: Readonly<Record<MemberTroubleKind, string>> = {
  "disk-full": "disk full",
  "disk-stalled": "disk stalled",
  "store-failed": "store failed",
  "groups-failed": "groups failed",
  waiting: "waiting",
  barred: "barred",
  removed: "removed",
  stopping: "stopping",
  "hands-over": "handing over",
  "slow-event-loop": "slow event loop",
  "slow-disk": "slow disk",
  "slow-link": "slow link",
};

/** The kind of problem that each trouble of a member is. */
export const TROUBLE_PROBLEMS: Readonly<Record<MemberTroubleKind, ProblemKind>> = {
  "disk-full": "disk-full",
  "disk-stalled": "disk-stalled",
  "store-failed": "store-failed",
  "groups-failed": "groups-failed",
  waiting: "not-ready",
  barred: "cluster-conflict",
  removed: "not-ready",
  stopping: "not-ready",
  "hands-over": "not-ready",
  "slow-event-loop": "member-slow",
  "slow-disk": "member-slow",
  "slow-link": "member-slow",
};

/** Returns a member's state in a word or two. The trouble of a live member takes precedence. */
export function memberState({ state, trouble, slowness }: MemberStatus): string {
  if (trouble === undefined && state === "alive" && slowness?.isRecovering === true) return "recovering";
  if (trouble === undefined || (state !== "alive" && state !== "joining")) return state;
  // A newer node may know more kinds.
  return TROUBLE_WORDS[trouble.kind] ?? trouble.kind;
}

/** Returns a group's state for display: `ok`, or a condition such as `no leader`, `no quorum`, `moving` or `few copies`. */
export function groupState(group: GroupStatus, members: readonly MemberStatus[]): string {
  if (group.quarantined !== undefined) return "quarantined";
  const { leader, voters, wanted, unavailable = [] } = group;
  if (group.splitting === true) return "splitting";
  if (leader === null) return hasQuorum(group, members) ? "no leader" : "no quorum";
  if (unavailable.length > 0 && !isMajority(voters, (node) => !unavailable.includes(node)))
    return "no quorum";
  if (group.joint) return "changing";
  const gone = [...new Set([...voters, ...wanted])].filter(
    (node) => unavailable.includes(node) || isGone(node, members),
  );
  const isReplaced = wanted.some((node) => !voters.includes(node) && !gone.includes(node));
  const copies = voters.filter((node) => !gone.includes(node)).length;
  if (!isReplaced && copies < wanted.length) return COPIES[copies - 1] ?? "few copies";
  return group.learners.length === 0 && sameNodes(group.voters, group.wanted) ? "ok" : "moving";
}

/** Whether the group commits no writes for lack of a leader or a majority. */
export function isDown(group: GroupStatus, members: readonly MemberStatus[]): boolean {
  return ["no leader", "no quorum"].includes(groupState(group, members));
}

/** The part of a status that describes members and groups. */
export type ClusterState = Pick<ClusterStatus, "nodeId" | "members" | "system" | "shards" | "shardCount">;

/** Returns the problems that fail `crema status --check`, as that command prints them. A healthy cluster has none. */
export function troublesIn(status: ClusterStatus): readonly string[] {
  return sentences(
    status,
    status.problemList.filter(({ failsCheck }) => failsCheck),
  );
}

/** Returns the texts of `problems`, with names or short ids in place of node ids. */
export function sentences(status: ClusterStatus, problems: readonly Problem[]): readonly string[] {
  const labels = labelsOf(status);
  return problems.map(({ text, nodes }) =>
    nodes.reduce((named, node) => named.replace(node, () => labels.of(node)), labels.within(text).message),
  );
}

/** Returns the problems of members, then those of groups. */
export function stateProblems(state: ClusterState): readonly Problem[] {
  return [...troubledMembers(state), ...quarantinedShards(state), ...troubledGroups(state)];
}

/** Returns one problem for each shard and log entry at which replicas are quarantined. */
function quarantinedShards({ shards }: ClusterState): readonly Problem[] {
  return shards.flatMap(({ shard, quarantined = [] }) =>
    [...new Set(quarantined.map(({ index }) => index))].map((index) => {
      const replicas = quarantined.filter((replica) => replica.index === index);
      const nodes = replicas.map(({ nodeId }) => nodeId);
      const text = `shard ${shard} is quarantined at log entry ${index} on ${nodes.join(" ")} (${replicas[0]?.reason}); see 'crema recover'`;
      return problem("shard-quarantined", text, nodes);
    }),
  );
}

/** Returns a problem for each member that is down or cannot serve normally. */
export function troubledMembers({ members }: ClusterState): readonly Problem[] {
  return subjectsOf(members).flatMap(([nodeId, { address, state, trouble, weight }]) => {
    const subject = `${nodeId} at ${address}`;
    // The cluster loses nothing with a member of weight 0, and removes it.
    if (weight === 0 && (state === "dead" || state === "suspect")) return [];
    if (state === "dead") return problem("member-down", `${subject} is dead`, [nodeId]);
    if (state === "suspect") return problem("member-down", `${subject} is not responding`, [nodeId]);
    if (trouble === undefined || state === "left" || state === "draining") return [];
    return problem(TROUBLE_PROBLEMS[trouble.kind] ?? "other", `${subject}: ${trouble.reason}`, [nodeId]);
  });
}

/** Returns the members with their ids. A machine whose workers all have the same state appears once, under its own id. */
function subjectsOf(members: readonly MemberStatus[]): readonly (readonly [string, MemberStatus])[] {
  return machinesIn(members).flatMap(({ id, first, workers }) =>
    workers.length > 1 && workers.every((worker) => memberState(worker) === memberState(first))
      ? [[id, first] as const]
      : workers.map((worker) => [worker.nodeId, worker] as const),
  );
}

function troubledGroups({ system, shards, members, shardCount }: ClusterState): readonly Problem[] {
  const counts = new Map<string, number>();
  for (const shard of shards) {
    const state = worstState(shard, members, shard.wanted.length);
    if (isTrouble(state) && state !== "quarantined") counts.set(state, (counts.get(state) ?? 0) + 1);
  }
  const ofShards = [...counts].map(([state, count]) =>
    groupProblem(state, `${count} of ${shardCount} shards`),
  );
  const ofMap =
    shardCount > 0 ? worstState(system, members, Math.min(system.wanted.length, SYSTEM_COPIES_MIN)) : "ok";
  return isTrouble(ofMap) ? [groupProblem(ofMap, "system group"), ...ofShards] : ofShards;
}

/** Returns the state of a group for the list of problems. A replica that is planned, or is still being filled, is no copy yet. */
function worstState(group: GroupStatus, members: readonly MemberStatus[], copiesMin: number): string {
  const state = groupState(group, members);
  if (state !== "moving" && state !== "changing") return state;
  const copies = group.voters.filter(
    (node) => !group.unavailable?.includes(node) && !isGone(node, members),
  ).length;
  return copies < copiesMin
    ? `${COPIES[copies - 1] ?? "few copies"}, until new replicas have caught up`
    : state;
}

function groupProblem(state: string, subject: string): Problem {
  const kind = state === "no quorum" ? "no-quorum" : state === "no leader" ? "no-leader" : "few-copies";
  return problem(kind, `${subject}: ${state}`);
}

/** Whether a group's state is a problem, which means neither normal nor transient. */
function isTrouble(groupState: string): boolean {
  return !["ok", "moving", "changing", "splitting"].includes(groupState);
}

function isGone(node: string, members: readonly MemberStatus[]): boolean {
  const state = members.find(({ nodeId }) => nodeId === node)?.state;
  return state === undefined || state === "dead" || state === "left";
}

/** Whether a majority of the voters can respond. Suspected members count as unresponsive. */
function hasQuorum(
  { voters, wanted, unavailable = [] }: GroupStatus,
  members: readonly MemberStatus[],
): boolean {
  const deciding = voters.length === 0 ? wanted : voters;
  const silent = deciding.filter((voter) => {
    const state = members.find(({ nodeId }) => nodeId === voter)?.state;
    return unavailable.includes(voter) || state === "dead" || state === "suspect" || state === "left";
  });
  return deciding.length === 0 || isMajority(deciding, (voter) => !silent.includes(voter));
}

function sameNodes(left: readonly string[], right: readonly string[]): boolean {
  return left.length === right.length && left.every((node) => right.includes(node));
}
