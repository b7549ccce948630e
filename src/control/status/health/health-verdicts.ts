/**
 * The rule behind the status, its loss tolerance and safe-to-stop: a replica counts only if it can acknowledge a write now. A leader
 * notices most failures only at the next write, so its report is corrected by what the members say of themselves.
 */

import { type GroupReport, standbysOf } from "../../../fleet/cluster/group-report.ts";
import { causeName } from "../../../fleet/cluster/responsiveness/slow-text.ts";
import { type GroupId, type NodeId, SYSTEM_GROUP, shardOfGroup } from "../../../foundation/base/ids.ts";
import type { MemberStatus, MemberTrouble, MemberTroubleKind } from "../../../servers/admin/status.ts";
import type { HealthSurvey } from "./health-survey.ts";

/** A member with one of these troubles may acknowledge a write now, but no majority should depend on it. */
const UNRELIABLE: readonly MemberTroubleKind[] = ["disk-full", "disk-stalled", "store-failed"];

/** Returns why no replica on `member` can acknowledge a write, or null if there is no obstacle. */
function obstacleOf({ silent, health }: HealthSurvey, member: NodeId): string | null {
  if (silent.has(member)) return "it does not respond";
  return health.get(member)?.unwritable ?? null;
}

/** Returns the reports of `survey`, in which `lagging` lists every replica that cannot acknowledge a write. */
export function assessedReports(survey: HealthSurvey): ReadonlyMap<GroupId, GroupReport> {
  const assessed = [...survey.reports].map(([group, report]) => {
    const quarantined = group === SYSTEM_GROUP ? [] : (survey.quarantined.get(shardOfGroup(group)) ?? []);
    const lagging = [...new Set([...report.voters, ...report.votersOutgoing, ...report.learners])].filter(
      (node) =>
        report.lagging.includes(node) ||
        obstacleOf(survey, node) !== null ||
        quarantined.some(({ nodeId }) => nodeId === node),
    );
    return [group, { ...report, lagging }] as const;
  });
  return new Map(assessed);
}

/** Returns `member` with the state and trouble that the survey has found beyond gossip. */
export function assessedMember({ silent, troubles }: HealthSurvey, member: MemberStatus): MemberStatus {
  const trouble = troubles.get(member.nodeId) ?? slowTrouble(member);
  const state = member.state === "alive" && silent.has(member.nodeId) ? "suspect" : member.state;
  return { ...member, state, ...(trouble === undefined ? {} : { trouble }) };
}

/** Returns a member's slowness as a trouble, unless it is recovering, or avoids leadership and so is expected to be slow. */
function slowTrouble({ slowness, avoidsLeadership }: MemberStatus): MemberTrouble | undefined {
  if (slowness === undefined || slowness.isRecovering || avoidsLeadership === true) return undefined;
  const reason = `its ${causeName(slowness.cause)} is slower than that of other members, which lead its shards`;
  return { kind: `slow-${slowness.cause}`, reason };
}

/** Returns why the members in `stopping` are needed although the leaders find their groups complete, or null. */
export function unsafeByHealth(survey: HealthSurvey, stopping: readonly NodeId[]): string | null {
  const replicas = [...survey.reports.values()].flatMap((report) => [
    ...report.voters,
    ...standbysOf(report),
  ]);
  for (const member of new Set(replicas)) {
    const trouble = survey.troubles.get(member);
    const reason =
      trouble !== undefined && UNRELIABLE.includes(trouble.kind)
        ? trouble.reason
        : obstacleOf(survey, member);
    if (reason !== null && !stopping.includes(member))
      return `node ${member} cannot acknowledge writes: ${reason}`;
  }
  for (const [member, { relays }] of survey.health)
    if (!stopping.includes(member) && stopping.some((node) => relays.includes(node)))
      return `it relays for node ${member}, which cannot reach all members directly`;
  return null;
}
