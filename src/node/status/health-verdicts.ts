/** What the members' own reports add to the status and to safe-to-stop, beyond what gossip and the groups' leaders know. */
import type { NodeId } from "../../base/ids.ts";
import { type GroupReport, standbysOf } from "../../cluster/group-report.ts";
import type { MemberStatus, MemberTrouble, MemberTroubleKind } from "../../contracts/status.ts";
import type { HealthReport } from "./health-reports.ts";

/** Such a member acknowledges no write. Its leaders notice that only at the next one. */
const CANNOT_WRITE: readonly MemberTroubleKind[] = ["disk-full", "disk-stalled", "store-failed"];

/** What the members report of themselves. */
export interface FleetHealth {
  readonly health: ReadonlyMap<NodeId, HealthReport>;
  readonly troubles: ReadonlyMap<NodeId, MemberTrouble>;
}

/** Problems that the status would not show otherwise. `isLed`: every shard has a leader, so no outage explains an unready member. */
export function healthProblems(
  { health, troubles }: FleetHealth,
  members: readonly MemberStatus[],
  isLed: boolean,
): readonly string[] {
  return members.flatMap(({ nodeId, address, self }) => {
    const { unready = null, linkProblems = [] } = health.get(nodeId) ?? {};
    const lines = self ? [] : linkProblems.map((problem) => `${address} reports: ${problem}`);
    if (unready !== null && isLed && !troubles.has(nodeId)) lines.push(`${address} is not ready: ${unready}`);
    return lines;
  });
}

/** Why the members `stopping` are needed although all groups look complete; null if they are not. */
export function unsafeByHealth(
  { health, troubles }: FleetHealth,
  groups: readonly GroupReport[],
  stopping: readonly NodeId[],
): string | null {
  const replicas = new Set(groups.flatMap((group) => [...group.voters, ...standbysOf(group)]));
  for (const [member, { kind, reason }] of troubles)
    if (CANNOT_WRITE.includes(kind) && replicas.has(member) && !stopping.includes(member))
      return `node ${member} cannot acknowledge writes: ${reason}`;
  for (const [member, { relays }] of health)
    if (!stopping.includes(member) && stopping.some((node) => relays.includes(node)))
      return `it relays for node ${member}, which cannot reach all members directly`;
  return null;
}
