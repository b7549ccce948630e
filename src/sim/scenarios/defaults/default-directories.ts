/**
 * One founder has a data directory, and all other machines are started without one: as further founders, through any member, or in
 * place of the founder. No vote may be held in memory, so a power cut of the whole fleet loses no acknowledged write.
 */

import { durabilityOf } from "../../../fleet/cluster/settings/durability.ts";
import type { Address } from "../../../foundation/base/address.ts";
import type { FleetLife, Machine } from "../../machine.ts";
import { Diary } from "../diary.ts";
import type { Scenario } from "../scenario.ts";
import type { ScenarioWorld } from "../scenario-world.ts";

const WHOLE_LIMIT_MS = 60_000;
/** All founders start within the founding delay, so that none is left out. */
const STARTS_WITHIN_MS = 1_000;

export const defaultDirectories: Scenario = {
  name: "default-directories",
  meaning: "machines without a data directory join a founder with one: no vote moves to memory",
  storage: "disk",
  shards: [1, 4],
  async run(world) {
    const { fleet, random } = world;
    fleet.onEvent = chain(fleet.onEvent, (life) => checkVotes(world, life));
    const founder = fleet.addMachine();
    const others = [withoutDirectory(world), withoutDirectory(world)];
    const hasSeedList = random.nextBelow(2) === 0;
    const seeds = (hasSeedList ? [founder, ...others] : [founder]).map(({ address }) => address);
    const start = (machine: Machine, own: readonly Address[]): void =>
      world.later(world.drawMs(STARTS_WITHIN_MS), () => void fleet.boot(machine, own));
    start(founder, hasSeedList ? seeds : []);
    for (const machine of others) start(machine, seeds);
    await world.pass(STARTS_WITHIN_MS);
    await world.whole("nodes without a directory join", WHOLE_LIMIT_MS);
    const diary = new Diary(world);
    diary.start();

    // Afterwards only the setting says that the cluster is durable.
    fleet.boot(withoutDirectory(world), world.livingSeeds());
    await world.whole("a further node joins", WHOLE_LIMIT_MS);
    if (founder.life !== null)
      await world.settled(world.leave(founder.life), "the founder leaves", WHOLE_LIMIT_MS);
    for (let count = random.nextBetween(1, 3); count > 0; count--)
      fleet.boot(withoutDirectory(world), world.livingSeeds());
    await world.whole("nodes join after the founder has left", WHOLE_LIMIT_MS);
    for (const { node, name } of fleet.lives)
      world.demand(durabilityOf(node.control.map) === "disk", "the cluster has the setting", () => name);
    await world.pass(world.drawMs(15_000));

    diary.stop();
    const cutAtMs = world.nowMs;
    const machines = fleet.lives.map(({ host }) => host);
    for (const life of [...fleet.lives]) fleet.kill(life, "power-lost", { loses: true, tears: true });
    const addresses = machines.map(({ address }) => address);
    for (const machine of machines) fleet.boot(machine, addresses);
    const healedMs = await world.whole("the cluster recovers from a power loss unaided", WHOLE_LIMIT_MS);
    world.measure("healthy, after the power cut (ms)", healedMs);
    await diary.compare(cutAtMs);
    world.workload.start();
    await world.pass(2_000);
  },
};

function withoutDirectory({ fleet }: ScenarioWorld): Machine {
  return Object.assign(fleet.addMachine(), { hasNoDirectory: true });
}

/** Fails the run if `life` has a replica although it runs in memory mode. */
function checkVotes({ judge }: ScenarioWorld, { name, node }: FleetLife): void {
  const [group] = node.groups.groups();
  if (group !== undefined && !node.durable)
    judge.fail("durable-votes", "a durable cluster has no replica in memory", `group ${group.id}`, [name]);
}

function chain<Args extends unknown[]>(
  ...listeners: readonly ((...args: Args) => void)[]
): (...args: Args) => void {
  return (...args) => {
    for (const listener of listeners) listener(...args);
  };
}
