/**
 * These scenarios run members of weight 0 before the first member with data starts, beside such members, and after the last one
 * has gone.
 */

import { keyspacesOf } from "../../control/node/node-keyspaces.ts";
import type { Address } from "../../foundation/base/address.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import type { FleetLife, Machine } from "../machine.ts";
import type { Scenario } from "./scenario.ts";
import type { ScenarioWorld } from "./scenario-world.ts";

const WHOLE_LIMIT_MS = 30_000;
/**
 * With most members gone, the system group's leader may miss the gossip about a death. It then waits out a suspicion that nobody confirms,
 * which takes 24 s, and the 10 s before a removal.
 */
const REMOVAL_LIMIT_MS = 60_000;
const ANSWER_LIMIT_MS = 10_000;
/** A leave takes only as long as gossip needs to spread its message. */
const LEAVE_LIMIT_MS = 2_000;
/** This limit exceeds the two minutes for which a member of weight 0 waits for silent members with data. */
const SILENT_LIMIT_MS = 160_000;

export const membersWithoutData: Scenario = {
  name: "members-without-data",
  meaning:
    "members of weight 0 start first, serve without replicas, and go at once; a member hands over to become one",
  storage: "either",
  shards: [4],
  async run(world) {
    const { fleet, workload } = world;
    const holders = addMachines(world, 3, false);
    const others = addMachines(world, 4, true);
    const seeds = fleet.machines.map(({ address }) => address);
    for (const machine of others) fleet.boot(machine, seeds);
    await world.pass(3_000);
    await demandWaiting(world, others);
    for (const machine of holders) world.later(world.drawMs(2_000), () => fleet.boot(machine, seeds));
    await world.pass(2_000);
    await world.whole("three of seven seeds found a cluster if the others have weight 0", WHOLE_LIMIT_MS);
    workload.start();

    const [leaver, ...victims] = livesOn(others);
    if (leaver === undefined) return;
    const keyspaces = keyspacesOf(() => leaver.node);
    await answer(world, keyspaces.put("flags", "a", "1", 0, {}));
    world.demand(
      (await answer(world, keyspaces.get("flags", "a", {}))) === "1",
      "an eventual write is read back",
    );
    await world.pass(6_000);
    const keys = fleet.lives.map(({ node }) => node.eventual.replica.keys).join();
    world.demand(keys === "1,1,1,0,0,0,0", "only members with data hold eventual keyspaces", () => keys);

    const terms = world.view.terms();
    const killedAtMs = world.nowMs;
    for (const life of victims) world.lose(life);
    world.demand((await answer(world, leaver.node.view.unsafeToStopReason())) === null, "it is safe to stop");
    const leaveMs = await world.settled(
      world.leave(leaver),
      "a member without data leaves at once",
      LEAVE_LIMIT_MS,
    );
    world.measure("leave (ms)", leaveMs);
    await world.whole("the cluster removes them", REMOVAL_LIMIT_MS);
    world.demand(world.electionsSince(killedAtMs, terms).size === 0, "their loss causes no election");
    const refused = world.refusedSince(killedAtMs).filter(({ error }) => error !== null);
    world.demand(refused.length === 0, "their loss fails no request of another node");
    if (!world.durable) return;

    const converted = world.pick(fleet.lives);
    await world.settled(world.stop(converted), "a member stops", WHOLE_LIMIT_MS);
    converted.host.isWithoutData = true;
    const { node } = fleet.boot(converted.host, seeds);
    await world.whole("a member that restarts with weight 0 hands over its replicas", WHOLE_LIMIT_MS);
    world.demand(node.control.isListed && node.nodeId === converted.node.nodeId, "it stays a member");
  },
};

export const dataMembersReplaced: Scenario = {
  name: "data-members-replaced",
  meaning:
    "all members with data end while members of weight 0 run: those follow the new cluster, and prevent no founding",
  storage: "memory",
  shards: [4],
  oneCluster: false,
  async run(world) {
    const { fleet, random } = world;
    const holders = addMachines(world, world.pick([1, 3]), false);
    const others = addMachines(world, 3, true);
    const seeds = (random.nextBelow(2) === 0 ? holders : fleet.machines).map(({ address }) => address);
    const seedsOf = (machine: Machine): readonly Address[] =>
      holders.length === 1 && machine === holders[0] ? [] : seeds;
    for (const machine of fleet.machines) fleet.boot(machine, seedsOf(machine));
    await world.whole("the fleet starts", WHOLE_LIMIT_MS);
    await answer(world, world.pick(livesOn(others)).node.cache.put("old", "value"));

    const end = world.pick(["leave", "killed", "power-lost", "unnoticed"] as const);
    if (end === "unnoticed") for (const life of livesOn(others)) fleet.pause(life, 4_000);
    if (end === "leave")
      await world.settled(
        Promise.all(livesOn(holders).map((life) => world.leave(life))),
        "the cluster stops",
        ANSWER_LIMIT_MS,
      );
    for (const life of livesOn(holders)) fleet.kill(life, end === "power-lost" ? end : "killed");
    if (end !== "unnoticed" && random.nextBelow(2) === 0) {
      await world.pass(20_000);
      await demandWaiting(world, others);
    }
    world.watchAnew();
    for (const machine of holders) {
      machine.lost = false;
      fleet.boot(machine, seedsOf(machine));
    }
    world.measure("new cluster (ms)", await world.whole("all nodes form one new cluster", WHOLE_LIMIT_MS));
    for (const { node } of livesOn(others))
      world.demand(
        (await answer(world, node.cache.get("old"))) === null,
        "nothing of the old cluster is read",
      );

    // A partition looks like machines that are gone, and must not end the cluster early.
    const [lone] = livesOn(others);
    if (lone === undefined) return;
    const { clusterId } = lone.node;
    for (const { address } of holders) fleet.network.partition(lone.address, address);
    for (const life of livesOn(others).slice(1)) world.lose(life);
    const newcomer = fleet.addMachine();
    for (const { address } of holders) fleet.network.partition(newcomer.address, address);
    fleet.boot(newcomer, [lone.address, newcomer.address]);
    await world.pass(30_000);
    world.demand(
      newcomer.life?.node.clusterId === null,
      "nothing is founded beside silent members with data",
    );
    world.demand(lone.host.life?.node.clusterId === clusterId, "a member that is cut off keeps its cluster");
    for (const life of livesOn(holders)) world.lose(life, "power-lost");
    world.watchAnew();
    await world.whole("silence ends a cluster after a long time", SILENT_LIMIT_MS);
    world.workload.start();
    await world.pass(1_000);
  },
};

function addMachines({ fleet }: ScenarioWorld, count: number, isWithoutData: boolean): readonly Machine[] {
  return Array.from({ length: count }, () => Object.assign(fleet.addMachine(), { isWithoutData }));
}

function livesOn(machines: readonly Machine[]): readonly FleetLife[] {
  return machines.flatMap(({ life }) => life ?? []);
}

async function demandWaiting(world: ScenarioWorld, machines: readonly Machine[]): Promise<void> {
  for (const { node } of livesOn(machines)) {
    const reason = node.notReadyReason() ?? "";
    world.demand(
      reason.includes("no member that holds data"),
      "readiness says what is missing",
      () => reason,
    );
    const error = await answer(
      world,
      node.cache.put("key", "value").catch((failure: unknown) => failure),
    );
    const isClear =
      error instanceof CremaError && !error.ambiguous && /holds data|none is reachable/.test(error.message);
    world.demand(isClear, "a request says what is missing", () => String(error));
  }
}

async function answer<Value>(world: ScenarioWorld, work: Promise<Value>): Promise<Value> {
  await world.settled(work, "a call is answered", ANSWER_LIMIT_MS);
  return work;
}
