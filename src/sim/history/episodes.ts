/** Plays the episodes that a seed has enabled. They come last in a run, because they discard writes and found further clusters. */

import type { FaultKind } from "../fault-kind.ts";
import { DRILL_KINDS, playDrills } from "./drills.ts";
import type { Episode } from "./episode.ts";
import { playJoiningPrograms } from "./joining-programs.ts";
import { OneHistory, RunOver } from "./one-history.ts";
import { playRecoveries } from "./recoveries.ts";
import { playRestartingJoiner } from "./restarting-joiner.ts";
import { playSlowMember } from "./slow-member.ts";
import { playTurnover } from "./turnover.ts";
import { playUnequalFleet } from "./unequal-fleet.ts";
import { playWatchedDeployment } from "./watched-deployment.ts";

const EPISODES = [
  ["slow-member", playSlowMember],
  ["restarting-joiner", playRestartingJoiner],
  ["watched-deployment", playWatchedDeployment],
  ["turnover", playTurnover],
  ["unequal-fleet", playUnequalFleet],
  ["recoveries", playRecoveries],
  ["joining-programs", playJoiningPrograms],
] as const;

/** Plays the `enabled` episodes in order. The fleet must be healthy, and must not evict keys. */
export async function playEpisodes(
  deps: Omit<Episode, "history">,
  enabled: readonly FaultKind[],
): Promise<void> {
  const episode = { ...deps, history: new OneHistory(deps.fleet, deps.judge, deps.random) };
  try {
    for (const [kind, play] of EPISODES) if (enabled.includes(kind)) await play(episode);
    const drills = DRILL_KINDS.filter((kind) => enabled.includes(kind));
    if (drills.length > 0) await playDrills(episode, drills);
  } catch (error) {
    if (!(error instanceof RunOver)) throw error;
  }
}
