/**
 * Small fleets, and processes that end in order.
 *
 * `two-machines`: of two machines one decides and the other stands by. The standby dies and comes back; then each is stopped in order
 * and started again. While the standby is silent a commit is held back for an election timeout (1 s), counted from its last answer; handing
 * the decision over takes a few round trips and beats of the driver (100 ms each).
 *
 * `orderly-ends`: programs that hold a node in memory close it, two at a time, with the 5 s that `close` has. Two of three replicas of a
 * shard may be among them.
 */
import { SYSTEM_GROUP } from "../../foundation/base/ids.ts";
import type { FleetLife } from "../machine.ts";
import type { Scenario } from "./scenario.ts";
import type { ScenarioWorld } from "./scenario-world.ts";

const PAUSE_LIMIT_MS = 1_500;
const DOWN_MS_MAX = 20_000;
/** A machine without a disk comes back as another one, while its former self is still being given up. */
const BACK_LIMIT_MS = 30_000;
const STOP_LIMIT_MS = 5_000;
const CLOSE_MS = 5_000;
const ENDING_FLEETS = [4, 5, 6] as const;

export const twoMachines: Scenario = {
  name: "two-machines",
  meaning:
    "two nodes: the standby dies and returns, then either stops gracefully while the other keeps serving",
  storage: "either",
  async run(world) {
    const { fleet, workload } = world;
    await foundPair(world);
    workload.start();
    await world.pass(500 + world.drawMs(3_000));
    const deciding = decider(world);
    const [standby] = fleet.lives.filter((life) => life !== deciding);
    if (standby === undefined)
      return world.fail("two machines run", fleet.lives.map(({ name }) => name).join());
    fleet.kill(standby, world.drawManner());
    world.measure(
      "longest write after the death of the standby (ms)",
      await writeEverywhere(world, deciding),
    );
    await world.pass(world.drawMs(DOWN_MS_MAX));
    const diedAtMs = world.nowMs;
    fleet.boot(standby.host, [deciding.address]);
    const backMs = await world.whole("a returning standby is admitted", BACK_LIMIT_MS);
    world.measure("a standby is back (ms)", backMs);
    world.demandNothingRefused(diedAtMs, "the return of a standby fails no request");
    for (const life of world.random.shuffle([...fleet.lives])) await stopInOrder(world, life);
  },
};

export const orderlyEnds: Scenario = {
  name: "orderly-ends",
  meaning:
    "programs close their in-memory nodes two at a time: no shard loses its majority, no request is refused",
  storage: "memory",
  async run(world) {
    const { fleet, workload, random } = world;
    await world.found(world.pick(ENDING_FLEETS));
    workload.start();
    await world.pass(500 + world.drawMs(3_000));
    const beganMs = world.nowMs;
    while (fleet.lives.length > 2) {
      const ending = random.shuffle([...fleet.lives]).slice(0, 2);
      const gapMs = world.drawMs(300);
      const closed = ending.map(async (life, at) => {
        await life.node.waitFor(() => false, at * gapMs);
        await world.leave(life);
      });
      const tookMs = await world.settled(Promise.all(closed), "programs that end are gone", 2 * CLOSE_MS);
      world.measure("two nodes closed (ms)", tookMs);
      const withoutMs = await world.until("every group has a leader", PAUSE_LIMIT_MS, () =>
        world.view.leaderless(world.view.groups),
      );
      world.measure("a group without a leader afterwards (ms)", withoutMs);
      world.demandNothingRefused(beganMs, "programs that exit gracefully fail no request");
      await world.pass(world.drawMs(2_000));
    }
  },
};

/** Both at once with a list of seeds, or one after the other. */
async function foundPair(world: ScenarioWorld): Promise<void> {
  const { fleet, random } = world;
  if (random.nextBelow(2) === 0) {
    await world.found(2);
    return;
  }
  const first = fleet.boot(fleet.addMachine(), []);
  await world.pass(500 + world.drawMs(2_000));
  fleet.boot(fleet.addMachine(), [first.address]);
  await world.whole("a second machine joins the first", BACK_LIMIT_MS);
}

function decider(world: ScenarioWorld): FleetLife {
  const life = world.view.leaderOf(SYSTEM_GROUP);
  if (life === null) world.fail("the system group has a leader", "the system group has no leader");
  for (const group of world.view.groups)
    world.demand(
      world.view.leaderOf(group) === life,
      "one of two nodes leads every group",
      () => `group ${group} is led by ${world.view.leaderOf(group)?.name}`,
    );
  return life;
}

/** One write to every shard through `life`; how long the slowest took. */
async function writeEverywhere(world: ScenarioWorld, life: FleetLife): Promise<number> {
  const groups = world.view.groups.filter((group) => group !== SYSTEM_GROUP);
  const writes = groups.map((group) => life.node.cache.put(world.view.keyOf(group), "written"));
  return world.settled(Promise.all(writes), "the leading node serves without its standby", PAUSE_LIMIT_MS);
}

async function stopInOrder(world: ScenarioWorld, life: FleetLife): Promise<void> {
  const [other] = world.fleet.lives.filter((each) => each !== life);
  if (other === undefined) return world.fail("two machines run", life.name);
  await world.pass(world.drawMs(2_000));
  const beganMs = world.nowMs;
  const stopped = world.durable ? world.stop(life) : world.leave(life);
  world.measure(
    "stopped gracefully (ms)",
    await world.settled(stopped, "a node stops gracefully", STOP_LIMIT_MS),
  );
  world.measure("longest write after a stop (ms)", await writeEverywhere(world, other));
  world.demandNothingRefused(beganMs, "a graceful stop fails no request");
  await world.pass(world.drawMs(5_000));
  world.fleet.boot(world.durable ? life.host : world.fleet.addMachine(), [other.address]);
  await world.whole("both nodes are healthy again", BACK_LIMIT_MS);
}
