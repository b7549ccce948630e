/**
 * A small machine joins as the first of its zone, so the zones ask for a copy of every shard on it. Then a large one joins that zone.
 * The checker of evictions fails the run if any key is evicted.
 */
import type { Scenario } from "../scenario.ts";
import type { ScenarioWorld } from "../scenario-world.ts";
import { demandData, storeData } from "./stored-data.ts";

const MIB = 1024 * 1024;
/** The probation of a new machine, and the time for its copies. */
const MOVES_MS = 18_000;

export const unequalMachines: Scenario = {
  name: "unequal-machines",
  meaning: "a small machine joins a new zone: it takes only what fits, and the unmet goal is reported",
  storage: "either",
  shards: [8, 16],
  async run(world) {
    const evictionPolicy = world.pick(["lru", "none"] as const);
    const large = { evictionPolicy, maxMemoryBytes: 4 * MIB };
    let started = 0;
    await world.found(world.pick([2, 3, 4]), () => ({ ...large, zone: started++ % 2 === 0 ? "a" : "b" }));
    await storeData(world, 2 * MIB);
    world.workload.start();
    const { capacity } = world.bootNew({ evictionPolicy, maxMemoryBytes: MIB, zone: "c" }).node;
    await world.pass(MOVES_MS);
    world.workload.stop();
    const fill = capacity.usedShare;
    world.measure("fill of the small machine (%)", fill * 100);
    world.demand(
      fill > 0.5 && fill < 1,
      "the small machine takes what fits",
      () => `it is filled to ${fill}`,
    );
    const before = await statusOf(world);
    world.demand(
      before.unmetGoals.length > 0 && before.zoneLoss === "no-majority",
      "the unmet goal is reported",
      () => JSON.stringify(before),
    );

    world.bootNew({ ...large, zone: "c" });
    await world.pass(MOVES_MS);
    const after = await statusOf(world);
    world.demand(
      after.unmetGoals.length === 0 && after.zoneLoss !== "no-majority",
      "with enough memory, every shard is spread over the zones",
      () => JSON.stringify(after),
    );
    await demandData(world, "adding machines removes no key");
  },
};

async function statusOf(world: ScenarioWorld) {
  const status = world.reader().node.view.status();
  await world.settled(status, "the status is reported", 5_000);
  return (await status).capacity ?? world.fail("the status includes the capacity", "");
}
