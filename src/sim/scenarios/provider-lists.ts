/**
 * Fleets that know only a seed provider, whose lists lag, are partial, differ between machines, and fail. Each scenario goes to the edge
 * of one of the two conditions in docs/decisions/0006-cluster-founding.md, and the checker `one-cluster` demands a single cluster.
 */

import type { Address } from "../../foundation/base/address.ts";
import type { SeedProvider } from "../../foundation/config/seed-provider.ts";
import type { Machine } from "../machine.ts";
import type { Scenario } from "./scenario.ts";
import type { ScenarioWorld } from "./scenario-world.ts";

const STARTS_WITHIN_MS = 4_000;
/** How long lists stay wrong. It is well above the founding delay, so a node that would found without its silent seeds does so. */
const WRONG_LISTS_MS = 12_000;
const LAG_MS = 6_000;
/** Covers a call that hangs (10 s), the longest back-off of a node without a cluster (20 s), the lag, and a founding. */
const JOINED_LIMIT_MS = 60_000;
const WHOLE_LIMIT_MS = 60_000;
/** Members poll every 30 s, and back off after failures. */
const RELISTED_LIMIT_MS = 320_000;
const FAILURE_RATE = 0.1;
const HANG_RATE = 0.02;

export const disjointLists: Scenario = {
  name: "disjoint-lists",
  meaning:
    "2N - 1 nodes that expect N get arbitrary lists from a provider, under partitions: they form one cluster",
  storage: "either",
  shards: [4],
  async run(world) {
    const platform = new Platform(world, world.pick([2, 3, 4]));
    const machines = platform.launch(2 * platform.expected - 1);
    const sides = platform.drawSides(machines);
    const isSplit = world.random.nextBelow(2) === 0;
    platform.shows = (asker, listed) =>
      isSplit ? sides.get(asker) === sides.get(listed) : world.random.nextBelow(3) > 0;
    if (world.random.nextBelow(3) > 0) platform.partition(sides);
    await world.pass(STARTS_WITHIN_MS + world.drawMs(WRONG_LISTS_MS));
    await platform.recover("a fleet with arbitrary lists");
    world.workload.start();
    await world.pass(2_000);
  },
};

export const overlappingLists: Scenario = {
  name: "overlapping-lists",
  meaning:
    "partial lists share one node, while a fleet founds, doubles behind a partition and is replaced: it stays one cluster",
  storage: "either",
  shards: [4],
  async run(world) {
    const { fleet, random } = world;
    const platform = new Platform(world, 2);
    const anchor = fleet.addMachine();
    platform.start(anchor);
    await world.pass(LAG_MS);

    // Either side has enough nodes to found, and a majority of its own list.
    const first = platform.launch(4);
    const sides = new Map(first.map((machine, at) => [machine, at % 2]));
    platform.shows = (asker, listed) => listed === anchor || sides.get(asker) === sides.get(listed);
    platform.partition(new Map([...sides, ...(random.nextBelow(2) === 0 ? [] : [[anchor, 0] as const])]));
    await world.pass(WRONG_LISTS_MS);
    await platform.recover("a fleet with overlapping lists");
    world.workload.start();

    // The newcomers outnumber the one member that they are shown, and cannot reach it.
    const old = [anchor, ...first];
    const newcomers = platform.launch(3);
    platform.shows = (_, listed) => listed === anchor || newcomers.includes(listed);
    platform.partition(
      new Map([...old, ...newcomers].map((machine) => [machine, Number(old.includes(machine))])),
    );
    await world.pass(STARTS_WITHIN_MS + WRONG_LISTS_MS);
    await platform.recover("a fleet that grew behind a partition");

    for (const { life } of old) {
      if (life !== null) await world.settled(world.leave(life), "a node leaves", WHOLE_LIMIT_MS);
      await world.whole("the cluster recovers after a node has left", WHOLE_LIMIT_MS);
    }
    world.workload.stop();
    [platform.unlisted] = platform.launch(1);
    await world.pass(STARTS_WITHIN_MS);
    await platform.recover("a fleet whose first machines are gone");
    await world.until("no member warns of its seeds", RELISTED_LIMIT_MS, () => {
      return fleet.lives.find(({ node }) => node.membership.startCheck.seedFindings.length > 0)?.name ?? null;
    });
  },
};

/** Starts machines with one command line, and answers their providers. */
class Platform {
  readonly expected: number;
  /** Whether the list of `asker` has `listed`, once the lag has passed. */
  shows: (asker: Machine, listed: Machine) => boolean = () => true;
  /** No list has this machine, and its first call fails: only its own retry can lead it to the cluster. */
  unlisted: Machine | undefined;
  readonly #hasAsked = new Set<Machine>();
  readonly #world: ScenarioWorld;
  readonly #listedFromMs = new Map<Machine, number>();
  /** Set when a machine is first seen to be gone. */
  readonly #listedUntilMs = new Map<Machine, number>();

  constructor(world: ScenarioWorld, expected: number) {
    this.#world = world;
    this.expected = expected;
  }

  /** Adds machines that start within the next seconds. */
  launch(count: number): readonly Machine[] {
    const machines = Array.from({ length: count }, () => this.#world.fleet.addMachine());
    for (const machine of machines)
      this.#world.later(this.#world.drawMs(STARTS_WITHIN_MS), () => this.start(machine));
    return machines;
  }

  start(machine: Machine): void {
    const world = this.#world;
    this.#listedFromMs.set(machine, world.nowMs + world.drawMs(LAG_MS));
    const provider: SeedProvider = { name: "platform", list: () => this.#list(machine) };
    world.fleet.boot(machine, [], { provider, bootstrapExpect: this.expected });
  }

  drawSides(machines: readonly Machine[]): ReadonlyMap<Machine, number> {
    return new Map(this.#world.random.shuffle([...machines]).map((machine, at) => [machine, at % 2]));
  }

  /** Cuts the network between machines on different sides. One without a side reaches both. */
  partition(sides: ReadonlyMap<Machine, number>): void {
    for (const [one, side] of sides)
      for (const [other, otherSide] of sides)
        if (side < otherSide) this.#world.fleet.network.partition(one.address, other.address);
  }

  /** Heals the network and completes the lists, and demands that all nodes become members of one healthy cluster. */
  async recover(what: string): Promise<void> {
    const world = this.#world;
    world.fleet.network.heal();
    this.shows = () => true;
    const tookMs = await world.until(`all nodes of ${what} are members`, JOINED_LIMIT_MS, () => {
      const outsider = world.fleet.lives.find(({ node }) => !node.control.isListed);
      return outsider === undefined ? null : `${outsider.name}: ${outsider.node.membership.waitingFor}`;
    });
    world.measure("all joined, after lists and network recovered (ms)", tookMs);
    await world.whole(`${what} becomes healthy`, WHOLE_LIMIT_MS);
  }

  async #list(asker: Machine): Promise<readonly Address[]> {
    const world = this.#world;
    const luck = world.random.nextFloat();
    const mustFail = asker === this.unlisted && !this.#hasAsked.has(asker);
    this.#hasAsked.add(asker);
    if (luck < HANG_RATE) return new Promise(() => {});
    if (luck < FAILURE_RATE || mustFail) throw new Error("the platform is throttling requests");
    return [...this.#listedFromMs].flatMap(([machine, fromMs]) => {
      if (machine === this.unlisted) return [];
      if (machine.lost && !this.#listedUntilMs.has(machine))
        this.#listedUntilMs.set(machine, world.nowMs + world.drawMs(LAG_MS));
      const isCurrent =
        fromMs <= world.nowMs && world.nowMs < (this.#listedUntilMs.get(machine) ?? Number.POSITIVE_INFINITY);
      return isCurrent && (machine === asker || this.shows(asker, machine)) ? machine.address : [];
    });
  }
}
