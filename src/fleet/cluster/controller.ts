import type { NodeId } from "../../foundation/base/ids.ts";
import { shardsOf } from "../../foundation/sharding/shard-map.ts";
import { isWantedAnywhere } from "./cluster-map.ts";
import type { ControlOptions, ControlSituation } from "./control-situation.ts";
import type { MapCommand, RemoveMember } from "./map-command.ts";
import { memberVerdicts } from "./member-verdicts.ts";
import { planPlacement } from "./rebalancing/placement-moves.ts";

/**
 * The commands to propose, in order; empty when content. Ask again when the map, gossip or a report changed, and now
 * and then in between, for time passes. Verdicts come alone: what follows from them is planned on the map they make.
 */
export function planControl(situation: ControlSituation, options: ControlOptions): readonly MapCommand[] {
  const verdicts = memberVerdicts(situation, options.deadGraceMs);
  if (verdicts.length > 0) return verdicts;
  const commands: MapCommand[] = [];
  if (situation.usage !== null && situation.nowMs - situation.membersChangedAtMs >= options.debounceMs) {
    const placement = planPlacement(situation, options.movesMax);
    if (placement !== null) commands.push(placement);
  }
  commands.push(...removals(situation));
  return commands;
}

/**
 * Members that are dead or draining and of whom no trace is left: neither wanted anywhere nor part of any group. A leader that
 * spoke before it knew that they are not wanted any more proves nothing: it may have made them voters since, and would be
 * left with voters that are gone.
 */
function removals({ map, reports }: ControlSituation): readonly RemoveMember[] {
  const leaving = map.members.filter(
    ({ nodeId, state }) => state !== "alive" && !isWantedAnywhere(map, nodeId),
  );
  if (leaving.length === 0) return [];
  const named = new Set<NodeId>();
  for (const group of shardsOf(map).allGroups) {
    const report = reports.get(group);
    if (report === undefined || report.mapVersion < map.placementVersion) return [];
    for (const nodes of [report.voters, report.votersOutgoing, report.learners]) {
      for (const node of nodes) named.add(node);
    }
  }
  return leaving
    .filter(({ nodeId }) => !named.has(nodeId))
    .map(({ nodeId }): RemoveMember => ({ type: "remove-member", nodeId }));
}
