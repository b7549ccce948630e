/**
 * Collects the problems of members before release 0.6.0. Their health reports have only texts about links, and their other
 * problems are the alarms of their metrics history.
 */
import { CremaError } from "../../../foundation/base/errors.ts";
import type { NodeId } from "../../../foundation/base/ids.ts";
import { type Finding, PROBLEM_KINDS, type ProblemKind } from "../../../servers/admin/problems.ts";
import type { MemberMetrics } from "../member-metrics.ts";

/** The timeout is short, because this call and the health report before it must both fit into one status request. */
const CALL_TIMEOUT_MS = 200;

/**
 * Only these alarms become problems. The other alarms last for up to half an hour after their cause, and would fail
 * `crema status --check` during a rolling upgrade.
 */
const ADOPTED_KINDS: readonly ProblemKind[] = [
  "writes-refused",
  "process-pauses",
  "slow-turns",
  "handshakes-refused",
];

/** Returns the field `linkProblems` of a health report, which members before 0.6.0 read. */
export function linkProblemsFor(found: readonly Finding[]): readonly string[] {
  return found.flatMap(({ kind, text }) => (kind === "port-blocked" || kind === "link-relayed" ? text : []));
}

/**
 * Returns the findings of a member before 0.6.0. If the member has no HTTP port or does not respond in time, they cover only its
 * links.
 */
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
    // The argument is the last step of the history that the caller already has. The largest number therefore fetches the alarms
    // without any steps.
    const history = await figures.ask(member, Number.MAX_SAFE_INTEGER, CALL_TIMEOUT_MS);
    const { alarms } = (history ?? {}) as Record<string, unknown>;
    return Array.isArray(alarms) ? alarms : [];
  } catch (error) {
    if (error instanceof CremaError) return [];
    throw error;
  }
}
