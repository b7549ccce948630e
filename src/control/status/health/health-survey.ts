/**
 * One round of requests to all members, from which the status and safe-to-stop are judged. This file only gathers facts;
 * `health-verdicts.ts` decides what they mean.
 */

import type { GroupReport } from "../../../fleet/cluster/group-report.ts";
import { type Member, otherMembers } from "../../../fleet/member/member.ts";
import type { GroupId, NodeId } from "../../../foundation/base/ids.ts";
import type { Quarantines } from "../../../requests/replica/quarantine/quarantines.ts";
import type { MemberTrouble } from "../../../servers/admin/status.ts";
import type { HealthReport, HealthReports } from "./health-reports.ts";
import type { MemberTroubles } from "./member-health.ts";

/** The delay before a survey is repeated. A new leader has heard from its followers by then. */
const RECHECK_DELAY_MS = 250;

/** The reports of all members at about one moment. */
export interface HealthSurvey {
  /** The best report of each group. */
  readonly reports: ReadonlyMap<GroupId, GroupReport>;
  /** The members that did not respond, whether or not gossip has noticed. */
  readonly silent: ReadonlySet<NodeId>;
  readonly health: ReadonlyMap<NodeId, HealthReport>;
  readonly troubles: ReadonlyMap<NodeId, MemberTrouble>;
  readonly quarantined: Awaited<ReturnType<Quarantines["gather"]>>;
}

/** A member that can ask the others. */
export interface SurveyingMember extends Member {
  readonly health: HealthReports;
  readonly quarantines: Quarantines;
}

/** Gathers the reports of all members, which takes less than a second. */
export async function surveyHealth(
  node: SurveyingMember,
  memberTroubles: MemberTroubles,
): Promise<HealthSurvey> {
  const others = otherMembers(node);
  const [{ reports, answered }, health, troubles, quarantined] = await Promise.all([
    node.control.askMembers(),
    node.health.gather(),
    memberTroubles.gather(),
    node.quarantines.gather(),
  ]);
  return {
    reports,
    silent: new Set(others.filter((member) => !answered.has(member))),
    health,
    troubles,
    quarantined,
  };
}

/** Returns `survey` without lag and unreadiness that pass in a moment, as they do when a leader or a replica moves. */
export async function withoutTransients(node: SurveyingMember, survey: HealthSurvey): Promise<HealthSurvey> {
  const hasLag = ({ voters, lagging }: GroupReport): boolean =>
    voters.some((voter) => lagging.includes(voter));
  const unready = [...survey.health].flatMap(([member, report]) => (report.unready === null ? [] : member));
  const isClean = unready.length === 0 && ![...survey.reports.values()].some(hasLag);
  // With a silent or troubled member, the cluster is unhealthy anyway.
  if (survey.silent.size > 0 || survey.troubles.size > 0 || isClean) return survey;
  if (await node.waitFor(() => node.lifecycle.isClosed, RECHECK_DELAY_MS)) return survey;
  const [later, health] = await Promise.all([node.control.gatherReports(), node.health.gather(unready)]);
  const reports = [...survey.reports].map(([group, report]) => {
    const lasts = (replica: NodeId): boolean =>
      !report.voters.includes(replica) || later.get(group)?.lagging.includes(replica) !== false;
    return [group, { ...report, lagging: report.lagging.filter(lasts) }] as const;
  });
  return { ...survey, reports: new Map(reports), health: new Map([...survey.health, ...health]) };
}
