/**
 * Problems in a cluster with members before release 0.6.0. Their health reports have only texts about links, and their other problems are
 * the alarms of their metrics history.
 */
import { CremaError } from "../../../foundation/base/errors.ts";
import type { NodeId } from "../../../foundation/base/ids.ts";
import { type Finding, PROBLEM_KINDS, type ProblemKind } from "../../../requests/contracts/problems.ts";
import type { MemberMetrics } from "../member-metrics.ts";

/** With the health report before it, the call stays within the time of a status. */
const CALL_TIMEOUT_MS = 200;

/** The other alarms last for up to half an hour after their cause, and would fail `crema status --check` during a rolling upgrade. */
const ADOPTED_KINDS: readonly ProblemKind[] = [
  "writes-refused",
  "process-pauses",
  "slow-turns",
  "handshakes-refused",
];

/** The field `linkProblems` of a health report, which such members read. */
export function linkProblemsFor(found: readonly Finding[]): readonly string[] {
  return found.flatMap(({ kind, text }) => (kind === "port-blocked" || kind === "link-relayed" ? text : []));
}

/** The findings of such a member. Has only those about links if it has no HTTP port, or does not respond in time. */
export async function findingsOfOldMember(
  member: NodeId,
  linkProblems: readonly string[],
  figures: MemberMetrics,
): Promise<readonly Finding[]> {
  const alarms = await alarmsOf(member, figures);
  const raised = ADOPTED_KINDS.filter((kind) => alarms.includes(PROBLEM_KINDS[kind].alert));
  return [
    ...linkProblems.map(
      (text): Finding => ({
        kind: /\b(?:UDP|TCP) port\b/.test(text) ? "port-blocked" : "link-relayed",
        text,
      }),
    ),
    ...raised.map((kind) => ({ kind, text: PROBLEM_KINDS[kind].meaning.toLowerCase() })),
  ];
}

async function alarmsOf(member: NodeId, figures: MemberMetrics): Promise<readonly unknown[]> {
  try {
    // The question is the last step that the caller knows, so this one asks for no steps.
    const history = await figures.ask(member, Number.MAX_SAFE_INTEGER, CALL_TIMEOUT_MS);
    const { alarms } = (history ?? {}) as Record<string, unknown>;
    return Array.isArray(alarms) ? alarms : [];
  } catch (error) {
    if (error instanceof CremaError) return [];
    throw error;
  }
}
