/**
 * Ways to two clusters for one fleet: the first machine is started again by its command, which names no seed, and a machine is started with
 * the disk of another cluster. Only one may answer.
 *
 * A founder that remembers its cluster waits for it. One that has lost its state folder listens for a second, and then joins as any other
 * does. Where it was cut off it founds anew, and somebody has to start it again; the members reach it within a moment of the healing.
 */
import type { Address } from "../../foundation/base/address.ts";
import { VolatileNoteFile } from "../../foundation/ports/note-file.ts";
import type { FleetLife, Machine } from "../machine.ts";
import { StrayClusters } from "../stray-clusters.ts";
import type { Scenario } from "./scenario.ts";
import type { ScenarioWorld } from "./scenario-world.ts";

const WHOLE_LIMIT_MS = 60_000;
const JOINED_LIMIT_MS = 15_000;
const REFUSES_LIMIT_MS = 2_000;
const DOWN_MS_MAX = 30_000;
const CUT_MS_MAX = 20_000;
const QUIET_MS = 120_000;
/** The first meeting of each member with a foreign cluster. */
const LINES_EACH_MAX = 1;

/** One founder without seeds, and others that were given its address. */
async function foundAlone(world: ScenarioWorld): Promise<FleetLife> {
  const { fleet, random } = world;
  const machines = Array.from({ length: random.nextBetween(3, 5) }, () => fleet.addMachine());
  const [first, ...others] = machines;
  if (first === undefined) throw new Error("no machine");
  const founder = fleet.boot(first, []);
  for (const machine of others) fleet.boot(machine, [first.name]);
  await world.whole("a founder and the nodes that join it are healthy", WHOLE_LIMIT_MS);
  return founder;
}

function watchStrays({ fleet, judge }: ScenarioWorld): void {
  new StrayClusters(fleet, (message, details, { name }) =>
    judge.fail("one-answer", message, details, [name]),
  ).start();
}

export const founderReturns: Scenario = {
  name: "founder-returns",
  meaning:
    "the founder dies and restarts without a seed, possibly partitioned: only one cluster serves clients",
  storage: "memory",
  oneCluster: false,
  async run(world) {
    const { fleet, workload, random } = world;
    const founder = await foundAlone(world);
    const { clusterId } = founder.node;
    watchStrays(world);
    workload.start();
    await world.pass(1_000 + world.drawMs(3_000));
    fleet.kill(founder, world.drawManner());
    await world.pass(world.drawMs(DOWN_MS_MAX) * random.nextFloat());
    const isCutOff = random.nextBelow(2) === 0;
    const others: readonly Address[] = fleet.lives.map(({ address }) => address);
    if (isCutOff) for (const other of others) fleet.network.partition(founder.address, other);
    const again = fleet.boot(founder.host, []);
    if (isCutOff) {
      await world.pass(1_500 + world.drawMs(CUT_MS_MAX));
      world.demand(fleet.isStray(again), "a partitioned founder founds a new cluster");
      fleet.network.heal();
      const givesWay = (): boolean => founder.host.life !== again || again.node.otherClusters.givesWay;
      const refusedMs = await world.until("it stops serving", REFUSES_LIMIT_MS, () =>
        givesWay() ? null : "it serves",
      );
      world.measure("stopped serving, after healing (ms)", refusedMs);
      await world.pass(world.drawMs(REFUSES_LIMIT_MS));
      if (founder.host.life === again) {
        fleet.kill(again, "killed");
        fleet.boot(founder.host, []);
      }
    }
    const joinedMs = await world.until("the founder is a member of its old cluster", JOINED_LIMIT_MS, () => {
      const { life } = founder.host;
      return life !== null && fleet.members.includes(life)
        ? null
        : (life?.node.membership.waitingFor ?? "it does not run");
    });
    world.measure(isCutOff ? "joined, when started again (ms)" : "joined (ms)", joinedMs);
    for (const { node, name } of fleet.lives)
      world.demand(node.clusterId === clusterId, "there is one cluster", () => name);
    await world.whole("the cluster is healthy after its founder returns", WHOLE_LIMIT_MS);
  },
};

export const founderRemembers: Scenario = {
  name: "founder-remembers",
  meaning: "founders in memory mode restart while the others are unreachable: they found no second cluster",
  storage: "memory",
  oneCluster: false,
  async run(world) {
    const { fleet, random } = world;
    const machines = Array.from({ length: random.nextBetween(3, 5) }, () =>
      Object.assign(fleet.addMachine(), { formerCluster: new VolatileNoteFile() }),
    );
    // Two seeds of three could found a cluster. With five machines, the other three keep the old one running.
    const hasSeedList = machines.length === 5;
    const seeds = machines.slice(0, hasSeedList ? 3 : 1).map(({ name }) => name);
    const namesItself = hasSeedList || random.nextBelow(2) === 0;
    const boot = (machine: Machine): FleetLife =>
      fleet.boot(machine, !namesItself && machine === machines[0] ? [] : seeds, { replicationFactor: 5 });
    for (const machine of machines) boot(machine);
    await world.whole("the nodes form a healthy cluster", WHOLE_LIMIT_MS);
    const restarted = fleet.lives.slice(0, hasSeedList ? 2 : 1);
    for (const life of restarted) fleet.kill(life, world.drawManner());
    for (const { address } of restarted)
      for (const other of fleet.lives) fleet.network.partition(address, other.address);
    const again = restarted.map(({ host }) => boot(host));
    await world.pass(5_000 + world.drawMs(CUT_MS_MAX));
    for (const { node, name } of again)
      world.demand(node.clusterId === null, "a restarted founder waits for its cluster", () => name);
    fleet.network.heal();
    const rejoinedMs = await world.whole("the founder rejoins its cluster", WHOLE_LIMIT_MS);
    world.measure("healthy, after healing (ms)", rejoinedMs);
    for (const life of fleet.lives)
      world.demand(!fleet.isStray(life), "there is one cluster", () => life.name);

    for (const life of [...fleet.lives]) fleet.kill(life, "killed");
    world.watchAnew();
    for (const machine of machines) boot(machine);
    await world.whole("a fleet that has restarted as a whole founds a new cluster", WHOLE_LIMIT_MS);
    world.workload.start();
    await world.pass(2_000);
  },
};

export const foreignDisk: Scenario = {
  name: "foreign-disk",
  meaning: "a node starts with the disk of another cluster: it refuses requests and does not flood any log",
  storage: "disk",
  oneCluster: false,
  async run(world) {
    const { fleet, workload } = world;
    const founder = await foundAlone(world);
    // It has a cluster of its own until it is moved to this fleet.
    const machine = fleet.addMachine();
    const before = fleet.boot(machine, [], { bootstrap: "force" });
    await world.until("a node without others serves", JOINED_LIMIT_MS, () => before.node.notReadyReason());
    const written = before.node.cache.put("key", "of another cluster");
    await world.settled(written, "a node without others takes a write", JOINED_LIMIT_MS);
    fleet.kill(before, world.drawManner());
    workload.start();
    await world.pass(world.drawMs(2_000));
    watchStrays(world);
    const again = fleet.boot(machine, [founder.host.name]);
    world.demand(again.node.nodeId === before.node.nodeId, "it has its old disk");
    const refusedMs = await world.until("it stops serving", REFUSES_LIMIT_MS, () =>
      again.node.otherClusters.givesWay ? null : "it serves",
    );
    world.measure("stopped serving (ms)", refusedMs);
    let conflicts = 0;
    const members = fleet.members;
    for (const { node } of members)
      node.events.add(({ type }) => {
        if (type === "cluster-conflict") conflicts++;
      });
    const endMs = world.nowMs + QUIET_MS;
    while (world.nowMs < endMs) {
      await world.pass(1_000);
      world.demand(again.node.notReadyReason() !== null, "it is never ready");
    }
    world.demand(
      conflicts <= members.length * LINES_EACH_MAX,
      "no log is flooded",
      () => `${conflicts} conflicts were logged`,
    );
    fleet.kill(again, "killed");
    fleet.replaceDisk(machine);
    fleet.boot(machine, [founder.host.name]);
    await world.whole("with an empty disk it joins", WHOLE_LIMIT_MS);
  },
};
