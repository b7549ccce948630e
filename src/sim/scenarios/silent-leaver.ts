/**
 * A leaving node is cut off for longer than it takes to be declared dead, together with another voter, so its replicas cannot be
 * replaced meanwhile. When both are reachable again, it must still finish leaving.
 */
import type { Scenario } from "./scenario.ts";

const OPTIONS = { deadGraceMs: 1_000, drainTimeoutMs: 120_000 } as const;
const SILENT_MS = 12_000;
const LEFT_LIMIT_MS = 30_000;

export const silentLeaver: Scenario = {
  name: "silent-leaver",
  meaning: "a node is cut off while it leaves: it finishes leaving once it is reachable again",
  storage: "either",
  shards: [8],
  async run(world) {
    const { fleet } = world;
    await world.found(5, () => OPTIONS);
    world.workload.start();
    await world.pass(1_000 + world.drawMs(2_000));
    const voters = world.view.votersOf(world.pick(world.view.groups.slice(1)));
    const silent = world.random
      .shuffle(fleet.lives.filter(({ node }) => voters.includes(node.nodeId)))
      .slice(0, 2);
    const leaver = world.pick(silent);
    const left = world.leave(leaver);
    const knowsOfDrain = (): boolean =>
      leaver.node.control.map?.members.some(({ state }) => state === "draining") === true;
    await fleet.clock.runUntil(knowsOfDrain, LEFT_LIMIT_MS);
    await world.pass(world.drawMs(20));
    for (const one of silent)
      for (const other of fleet.lives) if (other !== one) fleet.network.partition(one.address, other.address);
    await world.pass(SILENT_MS);
    fleet.network.heal();
    world.measure("left after healing (ms)", await world.settled(left, "the node leaves", LEFT_LIMIT_MS));
  },
};
