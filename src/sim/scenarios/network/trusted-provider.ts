/**
 * `--trust-seed-provider`. A fleet that loses most of its machines must recover without a command, and a partition must never look like
 * that loss, whichever of the tolerated faults the provider has. @see docs/decisions/0015-forced-recovery.md
 */

import { findMember } from "../../../fleet/cluster/cluster-map.ts";
import { ballotOf } from "../../../fleet/cluster/recovery/recovery.ts";
import { randomNodeId } from "../../../foundation/base/ids.ts";
import type { FleetLife, Machine } from "../../machine.ts";
import { call, demandNothingReused, usePast } from "../automatic-recovery.ts";
import type { Scenario } from "../scenario.ts";
import type { ScenarioWorld } from "../scenario-world.ts";

const PERIOD_MS = 10_000;
/** Dead nodes stay members, so that every partition affects the same fleet. */
const OPTIONS = { autoRecoverMs: PERIOD_MS, trustSeedProvider: true, deadGraceMs: 600_000 } as const;
/** Covers suspicion, the period, and some rounds of votes. */
const DECIDED_MS = PERIOD_MS + 30_000;
const HEALED_LIMIT_MS = 120_000;

export const majorityUnlisted: Scenario = {
  name: "majority-unlisted",
  meaning:
    "most machines vanish, and a trusted provider drops them: the cluster recovers after the period, without a command",
  storage: "either",
  shards: [4],
  losesHistory: true,
  async run(world) {
    const platform = new Platform(world);
    const machines = await platform.found(world.pick([2, 3, 3, 5]));
    const pasts = await usePast(world);
    const lost =
      machines.length === 2
        ? machines.filter((machine) =>
            platform.livesOn([machine]).some(({ node }) => node.control.system.isLeader),
          )
        : machines.slice(machines.length >> 1);
    const victims = platform.livesOn(lost);
    const survivors = world.fleet.lives.filter((life) => !victims.includes(life));
    // The provider may be wrong: the machines run on behind a partition, and return after the recovery.
    const areRunning = machines.length === 3 && world.random.nextBelow(3) === 0;
    if (!areRunning) for (const victim of victims) world.lose(victim);
    for (const _ of lost) platform.launch();
    if (areRunning) platform.isolate(lost);
    await world.pass(world.drawMs(DECIDED_MS));
    const droppedAtMs = world.nowMs;
    platform.lists = () => platform.without(lost);
    await world.pass(PERIOD_MS);
    demandNoRecovery(world, "no recovery begins before the machines have been unlisted for the period");
    await world.until("the listed machines lead every shard", HEALED_LIMIT_MS, () =>
      world.view.leaderless(world.view.groups, platform.livesOn(platform.without(lost))),
    );
    world.measure("led again, after the provider dropped the machines (ms)", world.nowMs - droppedAtMs);
    world.fleet.network.heal();
    await world.pass(5_000);
    await world.whole("the replacements join one healthy cluster", HEALED_LIMIT_MS);
    for (const { key } of pasts.filter(({ holders }) => holders.some((life) => survivors.includes(life)))) {
      const value = await call(world, world.reader().node.cache.consistentGet(key));
      world.demand(value === "before", "a surviving replica keeps its data", () => `${key}: ${value}`);
    }
    await demandNothingReused(world, pasts);
    world.workload.start();
    await world.pass(1_000);
  },
};

export const providerInPartition: Scenario = {
  name: "provider-in-partition",
  meaning:
    "a minority is cut off while its trusted provider fails, flickers or misleads one node: it never recovers",
  storage: "either",
  shards: [4],
  async run(world) {
    const platform = new Platform(world);
    const [alone, ...majority] = await platform.found(3);
    for (const _ of majority) platform.launch();
    platform.isolate(majority);
    const all = platform.without([]);
    const near = platform.without(majority);
    const faultyFromMs = world.nowMs + 2 * PERIOD_MS + PERIOD_MS / 3;
    const failure = (): never => {
      throw new Error("the zone is unavailable");
    };
    const faults: readonly (readonly [string, Listing])[] = [
      ["lists all machines", () => all],
      [
        "lists the other side now and then",
        () => ((world.nowMs - faultyFromMs) % PERIOD_MS < PERIOD_MS / 3 ? all : near),
      ],
      ["fails after a partial list", failure],
      ["hangs after a partial list", () => new Promise(() => {})],
      ["lists nothing", () => []],
      ["misleads only the member", (asker) => (asker === alone ? near : all)],
    ];
    const [fault, listing] = world.pick(faults);
    await world.pass(2 * PERIOD_MS);
    platform.lists = () => near;
    await world.pass(PERIOD_MS / 3);
    world.say(`the provider ${fault}`);
    platform.lists = listing;
    await world.pass(3 * PERIOD_MS);
    demandNoRecovery(world, `a minority does not recover while its provider ${fault}`);
    platform.lists = () => all;
    world.workload.start();
    await world.pass(1_000);
    world.workload.stop();
    world.fleet.network.heal();
    world.measure(
      "healthy (ms)",
      await world.whole("both sides form one healthy cluster again", HEALED_LIMIT_MS),
    );
  },
};

function demandNoRecovery(world: ScenarioWorld, promise: string): void {
  for (const { name, node } of world.fleet.lives)
    world.demand(ballotOf(node.control.map?.version ?? 0) === 0, promise, () => name);
}

type Listing = (asker: Machine) => readonly Machine[] | Promise<never>;

/** Starts machines with one or two workers, and answers their providers. A machine is known by the place of its first worker. */
class Platform {
  lists: Listing = () => this.#machines;
  readonly #world: ScenarioWorld;
  readonly #machines: Machine[] = [];
  readonly #hasWorkers: boolean;

  constructor(world: ScenarioWorld) {
    this.#world = world;
    this.#hasWorkers = world.random.nextBelow(2) === 0;
  }

  /** Resolves with the machines of a healthy cluster, in random order. */
  async found(count: number): Promise<readonly Machine[]> {
    const world = this.#world;
    for (let started = 0; started < count; started++) this.launch(count);
    await world.whole("the machines form a cluster", HEALED_LIMIT_MS);
    for (const { address, node } of world.fleet.lives) {
      const { worker, control, nodeId } = node;
      if (worker === undefined) continue;
      await world.until("the map names the machine", HEALED_LIMIT_MS, () =>
        control.map !== null && findMember(control.map, nodeId)?.worker !== undefined ? null : nodeId,
      );
      world.fleet.boot(world.fleet.addMachine(), [address], {
        ...OPTIONS,
        bootstrap: "never",
        worker: { ...worker, number: 2 },
      });
    }
    await world.pass(5_000);
    await world.whole("all workers join", HEALED_LIMIT_MS);
    return world.random.shuffle([...this.#machines]);
  }

  launch(bootstrapExpect = 0): void {
    const { fleet, random } = this.#world;
    const machine = fleet.addMachine();
    this.#machines.push(machine);
    const list = async () => (await this.lists(machine)).map(({ address }) => address);
    const worker = { machine: randomNodeId(random), number: 1, count: 2, together: async () => {} };
    fleet.boot(machine, [], {
      ...OPTIONS,
      bootstrapExpect,
      provider: { name: "platform", list },
      ...(this.#hasWorkers && { worker }),
    });
  }

  without(machines: readonly Machine[]): readonly Machine[] {
    return this.#machines.filter((machine) => !machines.includes(machine));
  }

  livesOn(machines: readonly Machine[]): readonly FleetLife[] {
    const ids = machines.map((machine) => machine.worker?.machine ?? machine);
    return this.#world.fleet.lives.filter(({ host }) => ids.includes(host.worker?.machine ?? host));
  }

  isolate(machines: readonly Machine[]): void {
    for (const one of this.livesOn(machines))
      for (const other of this.livesOn(this.without(machines)))
        this.#world.fleet.network.partition(one.address, other.address);
  }
}
