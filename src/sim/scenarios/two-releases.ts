/**
 * Machines go back and forth between two releases, restarted and killed at any moment, while somebody orders the upgrade again and again.
 * It is done once all run the new release, and not before; from then on the old one is refused. The older release is played by the
 * program at hand, told to speak no more than that one did.
 */
import { SPOKEN_VERSIONS, type VersionRange } from "../../foundation/base/cluster-version.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import type { FleetLife, Machine } from "../machine.ts";
import type { Scenario } from "./scenario.ts";
import type { ScenarioWorld } from "./scenario-world.ts";

const ORDER_EVERY_MS = 700;
const ORDER_TIMEOUT_MS = 3_000;
const PAUSE_MS = 2_500;
/** How long a program that is refused has to find a way in after all. */
const STRANGER_MS = 6_000;
const RAISED_LIMIT_MS = 15_000;
const WHOLE_LIMIT_MS = 60_000;

export const twoReleases: Scenario = {
  name: "two-releases",
  meaning:
    "nodes switch between two releases during repeated upgrade attempts: no node receives what it cannot decode",
  storage: "disk",
  async run(world) {
    const { fleet, workload, random } = world;
    const old = { ...SPOKEN_VERSIONS, max: SPOKEN_VERSIONS.min };
    await world.found(random.nextBetween(3, 5), () => ({ speaks: old }));
    workload.start();
    const orders = new Orders(world);
    // Every machine at least once, some several times; the share of the new release grows.
    const steps = random.nextBetween(2, 4) * fleet.machines.length;
    for (let step = 0; step < steps; step++) {
      const isNew = random.nextBelow(steps) <= step;
      await restart(world, world.pick(fleet.machines), isNew ? SPOKEN_VERSIONS : old);
      await world.pass(world.drawMs(PAUSE_MS));
    }
    for (const machine of random.shuffle([...fleet.machines])) {
      if (machine.life?.node.version.speaks.max === SPOKEN_VERSIONS.max) continue;
      await restart(world, machine, SPOKEN_VERSIONS);
      await world.pass(world.drawMs(PAUSE_MS));
    }
    const tookMs = await world.until(
      "the cluster is upgraded once all nodes run the new release",
      RAISED_LIMIT_MS,
      () => (orders.done ? null : orders.refusal),
    );
    world.measure("upgraded (ms)", tookMs);
    await refuseStranger(world, old);
    world.measure(
      "healthy (ms)",
      await world.whole("the cluster is healthy after the upgrade", WHOLE_LIMIT_MS),
    );
  },
};

/** Somebody who asks any machine for the upgrade until it is done. */
class Orders {
  readonly #world: ScenarioWorld;
  done = false;
  refusal = "no upgrade was requested";

  constructor(world: ScenarioWorld) {
    this.#world = world;
    this.#order();
  }

  #order(): void {
    if (this.done) return;
    const { fleet } = this.#world;
    const able = fleet.members.filter(({ node }) => node.version.speaks.max === SPOKEN_VERSIONS.max);
    if (able.length > 0) {
      const { node } = this.#world.pick(able);
      node.control.upgrade.run(ORDER_TIMEOUT_MS).then(
        () => {
          this.done = true;
        },
        (error: unknown) => {
          if (!(error instanceof CremaError)) throw error;
          this.refusal = error.message;
        },
      );
    }
    this.#world.later(ORDER_EVERY_MS, () => this.#order());
  }
}

/** The process on `machine` dies, and the other release is started at once: a disk that it cannot read keeps it away. */
async function restart(world: ScenarioWorld, machine: Machine, speaks: VersionRange): Promise<void> {
  const { fleet } = world;
  if (machine.life !== null) fleet.kill(machine.life, "killed");
  await world.pass(world.drawMs(500));
  const canRead = machine.format <= speaks.max;
  fleet.boot(machine, world.livingSeeds(), { speaks: canRead ? speaks : SPOKEN_VERSIONS });
}

/** A new machine with the old release: it is told what it needs, and neither becomes a member nor founds anything. */
async function refuseStranger(world: ScenarioWorld, speaks: VersionRange): Promise<void> {
  const stranger: FleetLife = world.bootNew({ speaks });
  await world.pass(STRANGER_MS);
  world.demand(
    stranger.node.clusterId === null && stranger.node.membership.waitingFor.includes("need release"),
    "an old release reports which release is required",
    () => `${stranger.node.clusterId}: ${stranger.node.membership.waitingFor}`,
  );
  world.lose(stranger);
}
