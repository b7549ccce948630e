/**
 * Eventual writes without options. Each writer's process is killed the moment that its write is acknowledged, and the others must have
 * the value. A member that is cut off from all others must still take writes.
 */

import { LocalKeyspaces } from "../../../library/eventual-api/local-keyspaces.ts";
import type { FleetLife } from "../../machine.ts";
import type { Scenario } from "../scenario.ts";
import type { ScenarioWorld } from "../scenario-world.ts";

const KEYSPACE = "profiles";
const ROUNDS = 3;
const WHOLE_LIMIT_MS = 60_000;
/** The first write in a partition waits 500 ms for timestamps, and 2 s for a confirmation. */
const FIRST_WRITE_LIMIT_MS = 3_000;
const LATER_WRITE_LIMIT_MS = 100;

export const eventualDefault: Scenario = {
  name: "eventual-default",
  meaning: "an eventual write without options survives its node, and a partitioned node stays writable",
  storage: "memory",
  shards: [1],
  async run(world) {
    const { fleet, random } = world;
    await world.found(random.nextBetween(3, 5));
    for (let round = 0; round < ROUNDS; round++) {
      const writer = world.pick(fleet.lives);
      // The first write of a process also asks the holders for their clocks.
      await world.settled(put(writer, "first"), "a write is acknowledged", FIRST_WRITE_LIMIT_MS);
      const key = `last words ${round}`;
      const killed = put(writer, key).then(() => world.lose(writer));
      await world.settled(killed, "a write is acknowledged", FIRST_WRITE_LIMIT_MS);
      world.bootNew();
      await world.whole("the writer is replaced", WHOLE_LIMIT_MS);
      await demandKept(world, key);
    }
    const alone = world.pick(fleet.lives);
    for (const other of fleet.lives)
      if (other !== alone) fleet.network.partition(alone.address, other.address);
    const waitedMs = await world.settled(
      put(alone, "first"),
      "a partition takes a write",
      FIRST_WRITE_LIMIT_MS,
    );
    world.measure("first write in a partition (ms)", waitedMs);
    await world.settled(put(alone, "cut off"), "later writes do not wait", LATER_WRITE_LIMIT_MS);
    fleet.network.heal();
    await world.whole("the partition heals", WHOLE_LIMIT_MS);
    world.workload.start();
    await world.pass(10_000);
    await demandKept(world, "cut off");
  },
};

function put({ node }: FleetLife, key: string): Promise<void> {
  return new LocalKeyspaces(() => node).put(KEYSPACE, key, "kept", 0, {});
}

async function demandKept(world: ScenarioWorld, key: string): Promise<void> {
  const { node } = world.reader();
  const reading = new LocalKeyspaces(() => node).get(KEYSPACE, key, { consistency: "all" });
  await world.settled(reading, "a key is read", WHOLE_LIMIT_MS);
  world.demand((await reading) === "kept", "an acknowledged eventual write stays", () => key);
}
