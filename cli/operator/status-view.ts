/**
 * The cluster in tables of 80 columns: who is a member, and who holds, leads and votes in which shard.
 */

import { machineLossText, zoneLossText } from "../../src/control/status/health/loss-tolerance.ts";
import {
  groupState,
  memberState,
  sentences,
  troubledMembers,
} from "../../src/control/status/health/status-problems.ts";
import { type MachineStatus, machinesIn } from "../../src/control/status/machine-status.ts";
import { labelsOf, type NodeLabels } from "../../src/control/status/node-labels.ts";
import type { ClusterStatus, GroupStatus, MemberStatus, Problem } from "../../src/index.ts";
import { bytesText } from "../backup/transfer-view.ts";
import type { Colours } from "../terminal/colours.ts";
import { type Cell, textTable } from "../terminal/text-table.ts";
import { replicaLines } from "./promote.ts";

const NODES_NAMED_MAX = 5;

const CAPACITY_COLUMNS = [
  { title: "NODE" },
  { title: "KEYS", align: "right" },
  { title: "MEMORY", align: "right" },
  { title: "LIMIT", align: "right" },
  { title: "FULL", align: "right" },
] as const;

/** The verdict, what is wrong, members, shards and memory. */
export function statusLines(status: ClusterStatus, colours: Colours): readonly string[] {
  if (status.replica !== undefined)
    return [
      verdictLine(status, colours),
      ...problemLines(status, colours),
      "",
      ...replicaLines(status.replica),
    ];
  return [
    verdictLine(status, colours),
    ...problemLines(status, colours),
    ...backupLines(status),
    ...splitLines(status),
    ...mergeLines(status),
    ...differenceLines(status),
    ...suggestionLines(status),
    "",
    ...summaryLines(status, colours),
    "",
    ...memberTable(status, colours),
    // Who belongs to no cluster knows of no shards.
    ...(status.shardCount === 0 ? [] : ["", ...shardLines(status, colours)]),
    ...capacityLines(status, colours),
  ];
}

export function memberLines(status: ClusterStatus, colours: Colours): readonly string[] {
  const troubles = troubleLines(status, troubledMembers(status), colours);
  return [...memberTable(status, colours), ...(troubles.length === 0 ? [] : ["", ...troubles])];
}

function memberTable(status: ClusterStatus, colours: Colours): readonly string[] {
  const labels = labelsOf(status);
  const hasZones = status.members.some(({ zone }) => zone !== "");
  const hasMachines = status.members.some(({ machineName }) => machineName !== undefined);
  const hasWorkers = status.members.some(({ worker }) => worker !== undefined);
  const hasWeights = status.members.some(({ weight }) => weight === 0);
  const columns = [
    { title: "NODE" },
    { title: "NAME" },
    { title: "STATE" },
    ...(hasWorkers ? [{ title: "WORKERS" }] : []),
    { title: "RELEASE" },
    ...(hasZones ? [{ title: "ZONE" }] : []),
    ...(hasMachines ? [{ title: "MACHINE" }] : []),
    ...(hasWeights ? [{ title: "WEIGHT" }] : []),
    { title: "CLUSTER" },
    { title: "REDIS", align: "right" },
    { title: "HTTP", align: "right" },
    { title: "LEADS", align: "right" },
    { title: "HOLDS", align: "right" },
  ] as const;
  const rows = machinesIn(status.members).map(({ id, first: member, workers }): readonly Cell[] => [
    labels.shortId(id),
    member.name === "" || member.name === member.address ? "-" : member.name,
    { text: memberState(member), paint: statePaint(member, colours) },
    ...(hasWorkers ? [workersText(workers)] : []),
    member.release ?? "-",
    ...(hasZones ? [member.zone === "" ? "-" : member.zone] : []),
    ...(hasMachines ? [member.machineName ?? "-"] : []),
    ...(hasWeights ? [member.weight === 0 ? "0 (no data)" : String(member.weight)] : []),
    member.address,
    portText(member.respPort),
    portText(member.httpPort),
    String(status.shards.filter((shard) => workers.some(({ nodeId }) => shard.leader === nodeId)).length),
    String(status.shards.filter((shard) => workers.some(({ nodeId }) => holds(shard, nodeId))).length),
  ]);
  return textTable(columns, rows, colours.dim);
}

/** How full each machine is, and which failures the cluster can take. Empty if the responding node reports no capacity. */
function capacityLines(status: ClusterStatus, colours: Colours): readonly string[] {
  if (status.capacity === undefined) return [];
  const { machines, machineLossExcess: excess, unmetGoals } = status.capacity;
  const zoneLoss = zoneLossText(status.capacity);
  const labels = labelsOf(status);
  const rows = machinesIn(status.members).flatMap(({ id, first }) => {
    const usage = machines.find(({ machine }) => machine === (first.worker?.machine ?? first.nodeId));
    if (usage === undefined) return first.weight === 0 ? [] : [[labels.of(id), "-", "-", "-", "-"]];
    const { bytes, bytesMax, keys, keysMax } = usage;
    const fill = Math.max(bytesMax ? bytes / bytesMax : 0, keysMax ? keys / keysMax : 0);
    const limit = bytesMax === null ? "none" : bytesText(bytesMax);
    return [[labels.of(id), String(keys), bytesText(bytes), limit, `${Math.round(fill * 100)}%`]];
  });
  return [
    "",
    ...textTable(CAPACITY_COLUMNS, rows, colours.dim),
    `can lose a machine: ${machineLossText(status.capacity)}`,
    ...(excess === undefined
      ? []
      : [`  up to ${bytesText(excess.bytes)} (about ${excess.keys} keys) would not fit on the others`]),
    ...(zoneLoss === null ? [] : [`can lose a zone: ${zoneLoss}`]),
    ...unmetGoals.map((goal) => colours.yellow(`note: ${goal}`)),
  ];
}

function mergeLines({ shardCount, merge }: ClusterStatus): readonly string[] {
  if (merge === undefined) return [];
  const what = `note: a merge from ${shardCount} shards to ${merge.target}`;
  if (merge.paused) return [`${what} is paused; 'crema reshard --resume' continues it`];
  if (merge.waitingFor.length > 0) return merge.waitingFor.map((reason) => `${what} waits because ${reason}`);
  return [`${what} is in progress; 'crema reshard' shows how far it is`];
}

function splitLines({ shardCount, split }: ClusterStatus): readonly string[] {
  if (split === undefined) return [];
  const reached = `${shardCount} of ${split.target} shards`;
  return split.paused
    ? [`note: a split is paused at ${reached}; 'crema reshard --resume' continues it`]
    : [`note: a split has reached ${reached}; 'crema reshard' shows its progress`];
}

/** Their number, or "1/2" if only some are alive. A replaced worker and its successor count once. */
function workersText(workers: MachineStatus["workers"]): string {
  const count = (some: readonly MemberStatus[]): number =>
    new Set(some.map(({ worker }) => worker?.number)).size;
  const alive = count(workers.filter(({ state }) => state === "alive"));
  return alive === count(workers) ? String(alive) : `${alive}/${count(workers)}`;
}

/** Differences may be intended, so they are no warnings and do not fail `--check`. */
function differenceLines(status: ClusterStatus): readonly string[] {
  const labels = labelsOf(status);
  return (status.differences ?? []).map(({ name, values }) => {
    const parts = values.map(({ value, nodes }) => {
      const where = nodes.length > NODES_NAMED_MAX ? `${nodes.length} nodes` : labels.all(nodes);
      return `${value === "" ? '""' : value} on ${where}`;
    });
    return `note: ${name} differs: ${parts.join("; ")}`;
  });
}

function suggestionLines({ suggestedRules = [], suggestedSplit }: ClusterStatus): readonly string[] {
  const rules = suggestedRules.map(({ pattern, operations }) => {
    const quoted = `'${pattern.replaceAll("'", "'\\''")}'`;
    return `note: ${operations} recent operations crossed shards; to keep their keys together: crema placement add ${quoted}`;
  });
  if (suggestedSplit === undefined) return rules;
  return [...rules, `note: ${suggestedSplit}; to use it: crema reshard --shards auto`];
}

/** A problem with the backups is among the warnings. */
function backupLines({ backup }: ClusterStatus): readonly string[] {
  if (backup === undefined || backup.problem !== null) return [];
  return [
    backup.ageMs === null
      ? "backup: none is complete yet"
      : `backup: ${(backup.ageMs / 1_000).toFixed(1)} s old`,
  ];
}

/** Sums up the problems that fail `--check` in one line. */
function verdictLine(status: ClusterStatus, colours: Colours): string {
  const failing = status.problemList.filter(({ failsCheck }) => failsCheck);
  const critical = failing.filter(isCritical).length;
  const counts = [counted(critical, "critical problem"), counted(failing.length - critical, "warning")]
    .flat()
    .join(", ");
  if (critical > 0) return colours.bold(colours.red(`CRITICAL: ${counts}`));
  if (status.replica === undefined && status.shardCount === 0)
    return colours.bold(colours.yellow("WAITING: this node has not joined a cluster yet"));
  if (failing.length > 0) return colours.bold(colours.yellow(`DEGRADED: ${counts}`));
  return colours.bold(colours.green("HEALTHY"));
}

function counted(count: number, noun: string): readonly string[] {
  return count === 0 ? [] : [`${count} ${noun}${count === 1 ? "" : "s"}`];
}

function isCritical({ severity }: Problem): boolean {
  return severity === "critical";
}

/** The list of problems. A `critical` one or a `warning` fails `--check`, and a `note` does not. */
function problemLines(status: ClusterStatus, colours: Colours): readonly string[] {
  const notes = status.problemList.filter(({ failsCheck }) => !failsCheck);
  return [
    ...troubleLines(
      status,
      status.problemList.filter(({ failsCheck }) => failsCheck),
      colours,
    ),
    ...sentences(status, notes).map((note) => `note: ${note}`),
  ];
}

/** One line for each problem, the critical ones first. */
function troubleLines(
  status: ClusterStatus,
  problems: readonly Problem[],
  colours: Colours,
): readonly string[] {
  const others = problems.filter((problem) => !isCritical(problem));
  return [
    ...sentences(status, problems.filter(isCritical)).map((text) => colours.red(`critical: ${text}`)),
    ...sentences(status, others).map((text) => colours.yellow(`warning: ${text}`)),
  ];
}

export function shardLines(status: ClusterStatus, colours: Colours): readonly string[] {
  const labels = labelsOf(status);
  const columns = [
    { title: "SHARD", align: "right" },
    { title: "LEADER" },
    { title: "TERM", align: "right" },
    { title: "COMMIT", align: "right" },
    { title: "APPLY", align: "right" },
    { title: "VOTERS" },
    { title: "LEARNERS" },
    { title: "STATE" },
  ] as const;
  const groups: readonly (readonly [string, GroupStatus])[] = [
    ["system", status.system],
    ...status.shards.map((shard) => [String(shard.shard), shard] as const),
  ];
  const rows = groups.map(([name, group]): readonly Cell[] => [
    name,
    group.leader === null
      ? { text: "none", paint: colours.red }
      : { text: labels.of(group.leader), paint: colours.green },
    String(group.term),
    String(group.commitIndex),
    String(group.applyIndex),
    votersText(group, labels),
    labels.all(group.learners),
    groupCell(group, status.members, colours),
  ]);
  return textTable(columns, rows, colours.dim);
}

function summaryLines(status: ClusterStatus, colours: Colours): readonly string[] {
  const led = status.shards.filter((shard) => shard.leader !== null).length;
  const machines = machinesIn(status.members);
  const alive = machines.filter(({ first }) => first.state === "alive").length;
  const paint = led === status.shardCount ? colours.green : colours.yellow;
  const cluster = `cluster ${status.clusterId ?? "none yet"} at version ${status.clusterVersion}`;
  return [
    `${alive} of ${machines.length} members alive   ${paint(`${led} of ${status.shardCount} shards led`)}`,
    colours.dim(
      `${cluster}   map version ${status.mapVersion}   as seen by ${labelsOf(status).of(status.nodeId)}`,
    ),
  ];
}

/** The standby of a pair in brackets: it has no vote. */
function votersText({ voters, standby }: GroupStatus, labels: NodeLabels): string {
  if (standby === undefined) return labels.all(voters);
  return `${labels.all(voters.filter((node) => node !== standby))} (${labels.of(standby)})`;
}

function groupCell(group: GroupStatus, members: readonly MemberStatus[], colours: Colours): Cell {
  const text = groupState(group, members);
  if (text === "ok") return { text, paint: colours.dim };
  return { text, paint: group.leader === null && group.splitting !== true ? colours.red : colours.yellow };
}

export function holds(group: GroupStatus, nodeId: string): boolean {
  return [...group.voters, ...group.learners].some((holder) => holder === nodeId);
}

export function statePaint(member: MemberStatus, colours: Colours): (text: string) => string {
  switch (member.state) {
    case "alive":
      return member.trouble === undefined ? colours.green : colours.yellow;
    case "dead":
      return colours.red;
    case "left":
      return colours.dim;
    default:
      return colours.yellow;
  }
}

function portText(port: number): string {
  return port === 0 ? "-" : String(port);
}
