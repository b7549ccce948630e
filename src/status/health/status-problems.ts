/**
 * What is wrong in a cluster, read off its status. Replicas on their way and machines that leave are no trouble. `crema status` and
 * the dashboard run this on the status of a node of any release.
 */
import type { ClusterStatus, GroupStatus, MemberStatus, MemberTroubleKind } from "../../contracts/status.ts";
import { machinesIn } from "../machine-status.ts";
import { labelsOf } from "../node-labels.ts";

/** The state of a shard that has lost replicas, while no replacement is planned. */
const COPIES = ["one copy", "two copies"];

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

/** How a member is, in a word or two: what keeps it from its part says more than that it lives. */
export function memberState({ state, trouble, slowness }: MemberStatus): string {
  if (trouble === undefined && state === "alive" && slowness?.isRecovering === true) return "recovering";
  if (trouble === undefined || (state !== "alive" && state !== "joining")) return state;
  // A newer node may know more kinds.
  return TROUBLE_WORDS[trouble.kind] ?? trouble.kind;
}

/** `ok`, or what is going on: no leader or nobody to elect one, a joint change, replicas on their way, too few of them. */
export function groupState(group: GroupStatus, members: readonly MemberStatus[]): string {
  if (group.quarantined !== undefined) return "quarantined";
  const { leader, voters, wanted, unavailable = [] } = group;
  if (group.splitting === true) return "splitting";
  if (leader === null) return hasQuorum(group, members) ? "no leader" : "no quorum";
  if (unavailable.length > 0 && unavailable.length * 2 >= voters.length) return "no quorum";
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

export interface Trouble {
  /** Of a member or a group its state, as above: remedies go by it. `problem`: what the asked node finds wrong with itself. */
  readonly state: string;
  /** A sentence without a full stop. */
  readonly text: string;
}

/** What a node is called, in place of the beginning of its id. */
type NameOf = (nodeId: string) => string;

/** The asked node's own problems first. Empty: the fleet is healthy. */
export function troublesOf(status: ClusterStatus, nameOf?: NameOf): readonly Trouble[] {
  const own = (status.problems ?? []).map((text) => ({ state: "problem", text }));
  if (status.replica !== undefined) return own;
  return [
    ...own,
    ...troubledMembers(status, nameOf),
    ...quarantinedShards(status, nameOf),
    ...troubledGroups(status),
  ];
}

/** The same in sentences alone. */
export function troublesIn(status: ClusterStatus): readonly string[] {
  return sentences(status, troublesOf(status));
}

export function memberTroubles(status: ClusterStatus): readonly string[] {
  return sentences(status, troubledMembers(status));
}

function sentences(status: ClusterStatus, troubles: readonly Trouble[]): readonly string[] {
  const labels = labelsOf(status);
  return troubles.map(({ text }) => labels.within(text).message);
}

/** One sentence for each shard and log entry at which replicas are quarantined. */
export function quarantinedShards(status: ClusterStatus, nameOf?: NameOf): readonly Trouble[] {
  const labels = labelsOf(status);
  return status.shards.flatMap(({ shard, quarantined = [] }) =>
    [...new Set(quarantined.map(({ index }) => index))].map((index) => {
      const replicas = quarantined.filter((replica) => replica.index === index);
      const nodes = replicas.map(({ nodeId }) => nameOf?.(nodeId) ?? labels.of(nodeId)).join(" ");
      const text = `shard ${shard} is quarantined at log entry ${index} on ${nodes} (${replicas[0]?.reason}); see 'crema recover'`;
      return { state: "quarantined", text };
    }),
  );
}

/** Members that are gone, or do not do their part. */
function troubledMembers(status: ClusterStatus, nameOf?: NameOf): readonly Trouble[] {
  const labels = labelsOf(status);
  return subjectsOf(status.members).flatMap(([nodeId, member]) => {
    const { name, address, state, trouble } = member;
    const hasName = name !== "" && name !== address;
    const who =
      nameOf === undefined
        ? `${labels.of(nodeId)} at ${address}`
        : `${nameOf(nodeId)}${hasName ? ` at ${address}` : ""}`;
    // The cluster loses nothing with such a member, and removes it.
    if (member.weight === 0 && (state === "dead" || state === "suspect")) return [];
    if (state === "dead") return { state, text: `${who} is dead` };
    if (state === "suspect") return { state, text: `${who} is not responding` };
    if (trouble === undefined || state === "left" || state === "draining") return [];
    return { state: memberState(member), text: `${who}: ${trouble.reason}` };
  });
}

/** A machine whose workers all fare alike appears once, under its own id. */
function subjectsOf(members: readonly MemberStatus[]): readonly (readonly [string, MemberStatus])[] {
  return machinesIn(members).flatMap(({ id, first, workers }) =>
    workers.length > 1 && workers.every((worker) => memberState(worker) === memberState(first))
      ? [[id, first] as const]
      : workers.map((worker) => [worker.nodeId, worker] as const),
  );
}

function troubledGroups({ system, shards, members, shardCount }: ClusterStatus): readonly Trouble[] {
  const counts = new Map<string, number>();
  for (const shard of shards) {
    const state = groupState(shard, members);
    if (isTrouble(state) && state !== "quarantined") counts.set(state, (counts.get(state) ?? 0) + 1);
  }
  const ofShards = [...counts].map(([state, count]) => ({
    state,
    text: `${count} of ${shardCount} shards: ${state}`,
  }));
  const ofMap = shardCount > 0 ? groupState(system, members) : "ok";
  return isTrouble(ofMap) ? [{ state: ofMap, text: `system group: ${ofMap}` }, ...ofShards] : ofShards;
}

/** It passes by itself, or is as it should be. */
function isTrouble(groupState: string): boolean {
  return !["ok", "moving", "changing", "splitting"].includes(groupState);
}

function isGone(node: string, members: readonly MemberStatus[]): boolean {
  const state = members.find(({ nodeId }) => nodeId === node)?.state;
  return state === undefined || state === "dead" || state === "left";
}

/** Whether a majority of the voters may answer: who is suspected may not. */
function hasQuorum(
  { voters, wanted, unavailable = [] }: GroupStatus,
  members: readonly MemberStatus[],
): boolean {
  const deciding = voters.length === 0 ? wanted : voters;
  const silent = deciding.filter((voter) => {
    const state = members.find(({ nodeId }) => nodeId === voter)?.state;
    return unavailable.includes(voter) || state === "dead" || state === "suspect" || state === "left";
  });
  return deciding.length === 0 || silent.length * 2 < deciding.length;
}

function sameNodes(left: readonly string[], right: readonly string[]): boolean {
  return left.length === right.length && left.every((node) => right.includes(node));
}
