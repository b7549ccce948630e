/**
 * Machines with several workers. Each worker has a place of its own in the fleet, and the script does what their parent process does.
 * Workers are added, retired and killed under load. Of three or more machines one is lost as a whole, at a moment when replicas are moving
 * between workers: every group must have a leader again within an election timeout (1 .. 2 s) and a few rounds of votes.
 */

import { handOverReplicas } from "../../control/node/lifecycle/retirement.ts";
import { findMember } from "../../fleet/cluster/cluster-map.ts";
import { placementPlan } from "../../fleet/cluster/rebalancing/placement-plan.ts";
import { type NodeId, randomNodeId, SYSTEM_GROUP, shardOfGroup } from "../../foundation/base/ids.ts";
import type { BootOptions } from "../fleet-options.ts";
import type { FleetLife } from "../machine.ts";
import type { Scenario } from "./scenario.ts";
import type { ScenarioWorld } from "./scenario-world.ts";

const MACHINES = [1, 2, 2, 3, 3, 4] as const;
const WORKERS_MAX = 3;
const ROUNDS = 3;
const WHOLE_LIMIT_MS = 60_000;
const LEADERS_LIMIT_MS = 6_000;

export const workers: Scenario = {
  name: "workers",
  meaning:
    "machines change their number of workers, and one is lost meanwhile: no shard depends on one machine",
  storage: "either",
  async run(world) {
    const machines = Array.from({ length: world.pick(MACHINES) }, () => new WorkerMachine(world));
    await world.found(machines.length, ({ number }) => machines[number - 1]?.optionsOf(1) ?? {});
    world.workload.start();
    for (const machine of machines) await machine.resize(2);
    await settle(world);
    for (let round = 0; round < ROUNDS; round++) {
      const beganMs = world.nowMs;
      for (const machine of machines) await machine.resize(world.random.nextBetween(1, WORKERS_MAX));
      world.measure("workers changed (ms)", await settle(world));
      world.demandNothingRefused(beganMs, "a change of workers fails no request");
    }
    // Without a disk, the only voter of a group does not come back.
    if (world.durable || machines.length >= 3) {
      world.pick(machines).restartOne();
      await settle(world);
    }
    if (machines.length >= 3) await loseMachine(world, machines);
  },
};

async function loseMachine(world: ScenarioWorld, machines: readonly WorkerMachine[]): Promise<void> {
  const lost = world.pick(machines);
  for (const machine of machines) await machine.resize(machine.count + 1);
  await world.pass(world.drawMs(1_500));
  const manner = world.drawManner();
  for (const life of lost.lives) world.lose(life, manner);
  const leadersMs = await world.until("every group survives the loss of a machine", LEADERS_LIMIT_MS, () =>
    world.view.leaderless(world.view.groups),
  );
  world.measure("new leaders after the loss of a machine (ms)", leadersMs);
  const replacement = new WorkerMachine(world);
  world.bootNew(replacement.optionsOf(1));
  await replacement.resize(2);
  await settle(world);
}

/** Waits until the fleet is whole, and every group is where the plan wants it. */
async function settle(world: ScenarioWorld): Promise<number> {
  const movedMs = await world.until("replicas reach their workers", WHOLE_LIMIT_MS, () => {
    const { map } = world.fleet.lives[0]?.node.control ?? {};
    if (map == null || map.members.length !== world.fleet.lives.length)
      return "members are joining or leaving";
    const plan = placementPlan(map);
    const away = world.view.groups.find((group) => {
      const [leader] = group === SYSTEM_GROUP ? plan.systemVoters : (plan.shards[shardOfGroup(group)] ?? []);
      return world.view.leaderOf(group)?.node.nodeId !== leader;
    });
    return away === undefined ? null : `group ${away} is not led by the planned worker`;
  });
  return movedMs + (await world.whole("the cluster is healthy with its workers", WHOLE_LIMIT_MS));
}

class WorkerMachine {
  count = 1;
  readonly #world: ScenarioWorld;
  readonly #id: NodeId;

  constructor(world: ScenarioWorld) {
    this.#world = world;
    this.#id = randomNodeId(world.random);
  }

  get lives(): readonly FleetLife[] {
    return this.#world.fleet.lives.filter(({ node }) => node.worker?.machine === this.#id);
  }

  optionsOf(number: number): Pick<BootOptions, "worker"> {
    const machine = this;
    return {
      worker: {
        machine: this.#id,
        number,
        get count() {
          return machine.count;
        },
        together: async () => {},
      },
    };
  }

  /** Starts the missing workers and lets the surplus ones leave, once the map names the machine. */
  async resize(count: number): Promise<void> {
    const world = this.#world;
    const isNamed = ({ node: { control, nodeId } }: FleetLife): boolean =>
      control.map !== null && findMember(control.map, nodeId)?.worker !== undefined;
    await world.until("the map names the machine", WHOLE_LIMIT_MS, () =>
      this.lives.every(isNamed) ? null : "a worker is listed without its machine",
    );
    const seeds = this.lives.map(({ address }) => address);
    for (let number = this.count + 1; number <= count; number++)
      world.fleet.boot(world.fleet.addMachine(), seeds, { ...this.optionsOf(number), bootstrap: "never" });
    this.count = count;
    for (const life of this.lives)
      if ((life.node.worker?.number ?? 0) > count) {
        life.node.hooks.onDrainAsked = () => {};
        void handOverReplicas(life.node).then(() => world.leave(life, { policy: "until-safe" }));
      }
  }

  restartOne(): void {
    const world = this.#world;
    const life = world.pick(this.lives);
    world.fleet.kill(life, "killed");
    const options = this.optionsOf(life.node.worker?.number ?? 1);
    world.fleet.boot(life.host, world.livingSeeds(), { ...options, bootstrap: "never" });
  }
}
