/**
 * Builds the one list of a cluster's problems, from what its members report of themselves and from the states of members and groups.
 * The status, `crema status --check`, the dashboard, the metrics and the alerts show this list and add nothing to it.
 */

import type { CapacityStatus, LossOutcome } from "../../../fleet/cluster/capacity/capacity-status.ts";
import { sizeText } from "../../../fleet/cluster/loss.ts";
import type { DiscardedWrites } from "../../../fleet/cluster/settings/discard-reports.ts";
import { type Finding, type Problem, type ProblemKind, problem } from "../../../servers/admin/problems.ts";
import type { ClusterStatus, MemberStatus } from "../../../servers/admin/status.ts";
import type { BackupStatus } from "../../../streams/backup/backup-api.ts";
import { describeDiscard } from "../events/event-text.ts";
import type { HealthSurvey } from "../health/health-survey.ts";
import { type ClusterState, isDown, stateProblems, TROUBLE_PROBLEMS } from "../health/status-problems.ts";
import { omissionText } from "../loss-advice.ts";
import { machinesIn } from "../machine-status.ts";
import { overcommittedNodes } from "./shared-memory.ts";

const NODES_NAMED_MAX = 5;

/** The texts of these kinds are written from the view of the node that has the problem, so another node is named after the text. */
const FIRST_PERSON_KINDS: readonly ProblemKind[] = [
  "misconfigured",
  "seeds-gone",
  "client-stalled",
  "port-blocked",
  "link-relayed",
  "workers-missing",
];

/** Everything that the list is built from. */
export interface ProblemFacts extends ClusterState {
  readonly survey: HealthSurvey;
  readonly backup: BackupStatus | null;
  /** null on a node that has no cluster map. */
  readonly capacity: CapacityStatus | null;
  /** The description of a `CLIENT PAUSE` that is in force. */
  readonly pause: string | null;
  /** One sentence for each stalled export. */
  readonly exports: readonly string[];
  readonly discarded: readonly DiscardedWrites[];
}

/** The fields of `ClusterStatus` that hold problems. */
export type ListedProblems = Pick<ClusterStatus, "problemList" | "problems">;

/** Returns all problems of the cluster. Problems that fail `crema status --check` come first. */
export function listProblems(facts: ProblemFacts): ListedProblems {
  const { survey, backup, exports, discarded, pause, capacity } = facts;
  const omitted = [...new Set([...survey.health.values()].flatMap((report) => report.omitted))].sort();
  const reported = [
    ...memberFindings(facts),
    ...(backup?.problem == null ? [] : [problem("backup-failing", backup.problem)]),
    ...exports.map((text) => problem("export-stalled", text)),
    ...memberObstacles(facts),
    ...overcommittedNodes(facts.members, (member) => survey.health.get(member)?.memoryClaim).map((nodes) =>
      problem(
        "memory-overcommitted",
        `${subjectOf(nodes)}: their derived limits together exceed the memory of the machine or container that they share; set --max-memory`,
        nodes,
      ),
    ),
    ...(pause === null ? [] : [problem("clients-paused", pause)]),
    ...(capacity === null ? [] : capacityProblems(capacity, facts.shardCount)),
    ...(omitted.length === 0 ? [] : [problem("misconfigured", omissionText(omitted))]),
    ...discarded.map((each) =>
      problem("writes-discarded", `${describeDiscard(each)}. 'crema recover --acknowledge' clears this`),
    ),
  ];
  return withStateProblems(reported, stateProblems(facts));
}

/** Returns the problem list of a process that is not a member, such as a read replica. */
export function listOwnProblems(found: readonly Finding[]): ListedProblems {
  return withStateProblems(
    found.map(({ kind, text }) => problem(kind, text)),
    [],
  );
}

function withStateProblems(reported: readonly Problem[], ofState: readonly Problem[]): ListedProblems {
  const failing = reported.filter(({ failsCheck }) => failsCheck);
  return {
    problemList: [...failing, ...ofState, ...reported.filter(({ failsCheck }) => !failsCheck)],
    ...(failing.length === 0 ? {} : { problems: failing.map(({ text }) => text) }),
  };
}

/**
 * Returns the problems that members have detected in themselves. For each kind, only one worker per machine is quoted, and
 * machines with the same finding share an entry.
 */
function memberFindings({ survey, members, nodeId: self }: ProblemFacts): readonly Problem[] {
  const entries = new Map<string, Finding & { readonly nodes: string[] }>();
  const add = ({ kind, text }: Finding, node: string): void => {
    const key = `${kind} ${text}`;
    const entry = entries.get(key) ?? { kind, text, nodes: [] };
    entries.set(key, entry);
    entry.nodes.push(node);
  };
  const findingsOf = ({ nodeId }: Pick<MemberStatus, "nodeId">) => survey.health.get(nodeId)?.findings ?? [];
  // A node that has not joined may be missing among the members.
  if (!members.some((member) => member.self))
    for (const finding of findingsOf({ nodeId: self })) add(finding, self);
  const machines = machinesIn(members);
  for (const { id, workers } of machines)
    for (const kind of new Set(workers.flatMap(findingsOf).map((finding) => finding.kind))) {
      const affected = workers.filter((worker) => findingsOf(worker).some((found) => found.kind === kind));
      const speaker = affected.find((worker) => worker.self) ?? affected[0];
      if (speaker === undefined) continue;
      const node = affected.length > 1 ? id : speaker.nodeId;
      for (const finding of findingsOf(speaker)) if (finding.kind === kind) add(finding, node);
    }
  const ownMachine = machines.find(({ workers }) => workers.some((worker) => worker.self))?.id;
  return [...entries.values()].map(({ kind, text, nodes }) => {
    const isOwn = nodes.every((node) => node === self || node === ownMachine);
    if (!FIRST_PERSON_KINDS.includes(kind)) return problem(kind, `${subjectOf(nodes)}: ${text}`, nodes);
    return problem(kind, isOwn ? text : `${text} (reported by ${subjectOf(nodes)})`, nodes);
  });
}

/** Reports the copies that lack memory, and the failures that the cluster could not absorb. */
function capacityProblems(
  { missingCopies: missing, machineLoss, zoneLoss }: CapacityStatus,
  shardCount: number,
): readonly Problem[] {
  const notes = [...lossNotes("machine", machineLoss), ...lossNotes("zone", zoneLoss)];
  if (missing === undefined) return notes;
  const text = `${missing.shards} of ${shardCount} shards lack copies, which need memory for ${sizeText(missing.bytes)} and ${missing.keys} keys`;
  return [problem("few-copies", text), ...notes];
}

function lossNotes(domain: "machine" | "zone", outcome: LossOutcome | null): readonly Problem[] {
  if (outcome === null || outcome === "safe") return [];
  const harm = outcome === "no-room" ? "leave too little memory for all copies" : "cost a group its majority";
  return [problem(`cannot-lose-${domain}`, `the loss of a ${domain} could ${harm}`)];
}

function subjectOf(nodes: readonly string[]): string {
  const more = nodes.length - NODES_NAMED_MAX;
  const named = nodes.slice(0, NODES_NAMED_MAX).join(", ");
  return `${nodes.length === 1 ? "node" : "nodes"} ${named}${more > 0 ? ` and ${more} more` : ""}`;
}

/** Reports members that cannot write or serve although their state does not show it, once per machine. */
function memberObstacles({
  survey: { health, troubles },
  members,
  shards,
}: ProblemFacts): readonly Problem[] {
  // The outage of a shard makes every member unready, so unready members are not listed during one.
  const isServing = !shards.some((shard) => isDown(shard, members));
  return machinesIn(members).flatMap(({ first: { address }, workers }) =>
    workers
      .flatMap(({ nodeId }) => {
        const { unready = null, unwritable = null, hindrance = null } = health.get(nodeId) ?? {};
        if (troubles.has(nodeId)) return [];
        const kind = hindrance === null ? "not-ready" : TROUBLE_PROBLEMS[hindrance];
        if (unwritable !== null) {
          const text = `${address} cannot acknowledge writes: ${unwritable}`;
          return problem(kind === "not-ready" ? "disk-stalled" : kind, text, [nodeId]);
        }
        if (unready === null || (kind === "not-ready" && !isServing)) return [];
        return problem(kind, `${address} is not ready: ${unready}`, [nodeId]);
      })
      .slice(0, 1),
  );
}
