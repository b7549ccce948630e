/**
 * A new node dies as soon as the cluster map assigns replicas to it. The voters that it was to replace must stay: without them, the
 * next loss would take a majority.
 */
import { SYSTEM_GROUP } from "../../foundation/base/ids.ts";
import type { Scenario } from "./scenario.ts";

const VOTERS = 3;
/** This limit covers the probation of 10 s and the time to plan. */
const PLANNED_LIMIT_MS = 20_000;
/** Within this limit, gossip confirms the death, the grace of 10 s passes, and the plan is reverted. */
const WHOLE_LIMIT_MS = 40_000;

export const newcomerDies: Scenario = {
  name: "newcomer-dies",
  meaning: "a new node dies before it has caught up: the voters that it was to replace stay",
  storage: "either",
  shards: [8],
  async run(world) {
    await world.found(world.pick([3, 4, 5] as const));
    world.workload.start();
    await world.pass(1_000 + world.drawMs(2_000));
    const { control } = world.reader().node;
    const beganMs = world.nowMs;
    const newcomer = world.bootNew();
    const isPlanned = (): boolean =>
      control.map?.shards.some(({ wanted }) => wanted.includes(newcomer.node.nodeId)) === true;
    const wasPlanned = await world.fleet.clock.runUntil(isPlanned, PLANNED_LIMIT_MS);
    world.demand(wasPlanned, "a new node is assigned replicas");
    world.lose(newcomer);
    world.measure("whole again (ms)", await world.whole("the dead node leaves the plan", WHOLE_LIMIT_MS));
    for (const { event, atMs } of world.heard.since(beganMs, "configuration-changed"))
      world.demand(
        event.group === SYSTEM_GROUP || event.voters.length >= VOTERS,
        "a voter stays until its replacement has caught up",
        () => `group ${event.group} has voters ${event.voters.join(" ")} at ${atMs.toFixed(0)} ms`,
      );
  },
};
