/**
 * One of three machines in memory dies, and the others are stopped one after the other, as when somebody turns all of them off. The second
 * hands everything to the third as soon as gossip is sure of the death (5 s), for until then the dead one might still hold its place. The
 * third has nobody: it waits 5 s for somebody who is new. Who comes in that time gets everything.
 */
import type { Scenario } from "./scenario.ts";

const STOP_LIMIT_MS = 10_000;
const DEAD_FOR_MS_MAX = 15_000;
const COMES_WITHIN_MS = 2_500;
const WHOLE_LIMIT_MS = 10_000;
/** Suspicion, and then the grace of 10 s. */
const GRACE_LIMIT_MS = 20_000;

export const lastMachines: Scenario = {
  name: "last-machines",
  meaning:
    "one of three nodes dies and the others are stopped in turn: the last node and its successors keep all data",
  storage: "memory",
  async run(world) {
    const { fleet, workload } = world;
    await world.found(3);
    workload.start();
    await world.pass(500 + world.drawMs(3_000));
    world.lose(world.pick(fleet.lives));
    await world.pass(world.drawMs(DEAD_FOR_MS_MAX));
    const second = world.pick(fleet.lives);
    const stopMs = await world.settled(
      world.leave(second),
      "the second node stops gracefully",
      STOP_LIMIT_MS,
    );
    world.measure("the second has stopped (ms)", stopMs);
    await world.until("the last node is the only voter", 0, () => world.view.leaderless(world.view.groups));
    const [last] = fleet.lives;
    if (last === undefined) return world.fail("one machine is left", "none is");
    await world.until("the node is declared dead", GRACE_LIMIT_MS, () => {
      const alive = last.node.control.map?.members.filter(({ state }) => state === "alive") ?? [];
      return alive.length === 1 ? null : `${alive.length} members`;
    });
    await world.pass(world.drawMs(3_000));
    const stoppedAtMs = world.nowMs;
    const stopped = world.leave(last);
    await world.pass(world.drawMs(COMES_WITHIN_MS));
    const newcomer = fleet.boot(fleet.addMachine(), [last.address]);
    world.measure(
      "the last has stopped (ms)",
      await world.settled(stopped, "the last machine stops", STOP_LIMIT_MS),
    );
    world.demandNothingRefused(stoppedAtMs, "replacing the last node fails no request");
    await world.until("the new machine has everything", 0, () => world.view.leaderless(world.view.groups));
    fleet.boot(fleet.addMachine(), [newcomer.address]);
    await world.whole("two new machines have taken over", WHOLE_LIMIT_MS);
  },
};
