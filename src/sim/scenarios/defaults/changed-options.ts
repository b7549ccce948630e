/**
 * Nodes restart with other options, beside the default directories that earlier runs have left. A store that was tried on one machine is
 * started at another port, and then on clones of that machine. Later the first node of a fleet founds a new cluster, and the others
 * return with their old directories. No step may hide stored data, or leave two clusters that serve.
 */

import type { Address } from "../../../foundation/base/address.ts";
import { VolatileNoteFile } from "../../../foundation/ports/note-file.ts";
import type { FleetLife, Machine } from "../../machine.ts";
import type { Scenario } from "../scenario.ts";
import type { ScenarioWorld } from "../scenario-world.ts";

const WHOLE_LIMIT_MS = 60_000;
const DECIDED_LIMIT_MS = 10_000;
const WATCH_MS = 8_000;
const LOOK_MS = 20;

export const changedOptions: Scenario = {
  name: "changed-options",
  meaning:
    "nodes restart with other options, or cloned, beside old directories: no data is hidden, and one cluster serves",
  storage: "disk",
  shards: [1, 4],
  oneCluster: false,
  async run(world) {
    const { fleet, random } = world;
    const builder = addMachine(world);
    fleet.kill(await foundAndWrite(world, builder), "killed");
    builder.lost = true;

    const atOtherPort = Object.assign(addMachine(world), { unusedDirectories: ["node-7946"] });
    const founder = fleet.boot(atOtherPort, []);
    await demandNoService(world, [founder], "no empty store is founded beside an unused directory");
    world.demand(atOtherPort.life === null, "a founder beside an unused directory exits");

    const first = addMachine(world);
    const others = Array.from({ length: random.nextBetween(2, 4) }, () => cloneOf(world, builder));
    const clones = others.map((machine) => fleet.boot(machine, [first.name]));
    await demandNoService(world, clones, "a clone serves nothing before it has met its seed");
    for (const { node, name } of clones)
      world.demand(node.clusterId === null, "a clone does not vote", () => name);
    await joinWithEmptyDisks(world, first, others);

    for (const life of [...fleet.lives]) fleet.kill(life, world.drawManner());
    fleet.replaceDisk(first);
    world.watchAnew();
    await foundAndWrite(world, first);
    const returned: FleetLife[] = [];
    for (const machine of others)
      world.later(world.drawMs(2_000), () => void returned.push(fleet.boot(machine, [first.name])));
    await demandNoService(world, returned, "nodes whose seed belongs to another cluster serve neither");
    for (const { node, name } of returned)
      world.demand(node.otherClusters.givesWay, "each of them says so", () => name);
    await joinWithEmptyDisks(world, first, others);
    world.workload.start();
    await world.pass(2_000);
  },
};

/** Adds a machine whose nodes use a default directory. */
function addMachine({ fleet }: ScenarioWorld): Machine {
  const machine = fleet.addMachine();
  return Object.assign(machine, { machineId: `machine-${machine.number}` });
}

function cloneOf(world: ScenarioWorld, { disk, notes }: Machine): Machine {
  const copy = Object.assign(new VolatileNoteFile(), { text: notes.text });
  return Object.assign(addMachine(world), { disk: disk?.clone() ?? null, notes: copy });
}

async function foundAndWrite(world: ScenarioWorld, machine: Machine): Promise<FleetLife> {
  const life = world.fleet.boot(machine, []);
  await world.until("a node without seeds serves", DECIDED_LIMIT_MS, () => life.node.notReadyReason());
  await world.settled(life.node.cache.put("tried", "value"), "it takes a write", DECIDED_LIMIT_MS);
  return life;
}

/** Fails the run if one of `lives` would serve a client in the next seconds. */
async function demandNoService(
  world: ScenarioWorld,
  lives: readonly FleetLife[],
  promise: string,
): Promise<void> {
  for (const endMs = world.nowMs + WATCH_MS; world.nowMs < endMs; await world.pass(LOOK_MS))
    for (const { node, name } of lives)
      world.demand(node.clusterId === null || node.otherClusters.refusal !== null, promise, () => name);
}

/** Follows the advice in the log: deletes the directories of `others`, and starts the fleet again. */
async function joinWithEmptyDisks(
  world: ScenarioWorld,
  first: Machine,
  others: readonly Machine[],
): Promise<void> {
  const { fleet } = world;
  for (const life of [...fleet.lives]) fleet.kill(life, "killed");
  for (const machine of others) fleet.replaceDisk(machine);
  world.watchAnew();
  const seeds: readonly Address[] = [first.name];
  fleet.boot(first, []);
  for (const machine of others) fleet.boot(machine, seeds);
  const tookMs = await world.whole("nodes with empty directories join their seed", WHOLE_LIMIT_MS);
  world.measure("healthy (ms)", tookMs);
}
