/**
 * Addresses change under running nodes: one machine gets another, then all do at once, then each gets that of another. The names of the
 * machines follow. And names cannot be looked up for a while, though everything else is well.
 *
 * A node looks at its address every 2 s. Where only one has moved it tells the others at once, and they try their old links for 1 s.
 * Where all have moved each finds the seeds by name, and then whoever these know; the map can change once the system group has a
 * leader again, 1 to 2 s later, twice that when candidates tie.
 */

import { findMember } from "../../fleet/cluster/cluster-map.ts";
import { formatAddress } from "../../foundation/base/address.ts";
import type { Scenario } from "./scenario.ts";
import type { ScenarioWorld } from "./scenario-world.ts";

const ONE_KNOWN_LIMIT_MS = 10_000;
const ALL_KNOWN_LIMIT_MS = 30_000;
const WHOLE_LIMIT_MS = 60_000;
const RESOLVER_DOWN_MS = 40_000;

export const movingMachines: Scenario = {
  name: "moving-machines",
  meaning: "addresses of running nodes change, one or all at once: the nodes reconnect and keep serving",
  storage: "either",
  addresses: "change",
  async run(world) {
    const { fleet, workload, random } = world;
    await world.found(random.nextBetween(3, 7));
    workload.start();
    await world.pass(world.drawMs(3_000));
    const one = world.pick(fleet.lives);
    const movedAtMs = world.nowMs;
    fleet.move(one.host);
    world.measure("one moved, known to all (ms)", await untilKnown(world, ONE_KNOWN_LIMIT_MS));
    world.demandNothingRefused(movedAtMs, "an address change fails no request");
    await world.whole("the cluster is healthy after one address change", WHOLE_LIMIT_MS);
    const machines = fleet.lives.map(({ host }) => host);
    for (const machine of machines) fleet.move(machine);
    world.measure("all moved, known to all (ms)", await untilKnown(world, ALL_KNOWN_LIMIT_MS));
    await world.whole("the cluster is healthy after all addresses change", WHOLE_LIMIT_MS);
    fleet.exchangeAddresses(machines);
    world.measure("addresses exchanged, known to all (ms)", await untilKnown(world, ALL_KNOWN_LIMIT_MS));
    await world.whole("the cluster is healthy after addresses are swapped", WHOLE_LIMIT_MS);
  },
};

/** Until the map of every node has every member where its machine is; how long that took. */
function untilKnown(world: ScenarioWorld, limitMs: number): Promise<number> {
  const { lives } = world.fleet;
  return world.until("every map has the new addresses", limitMs, () => {
    for (const { name, node } of lives) {
      for (const other of lives) {
        const { map } = node.control;
        const member = map === null ? null : findMember(map, other.node.nodeId);
        const known = member === null ? "nowhere" : formatAddress(member.address);
        if (known !== formatAddress(other.address)) return `${name} has ${other.name} at ${known}`;
      }
    }
    return null;
  });
}

export const resolverDown: Scenario = {
  name: "resolver-down",
  meaning: "DNS fails for 40 s while members advertise host names: no member is declared dead",
  storage: "either",
  addresses: "names",
  async run(world) {
    const { fleet, heard, workload, random } = world;
    await world.found(random.nextBetween(3, 7));
    workload.start();
    // Names are known by then, and some are due to be looked up again.
    await world.pass(world.drawMs(15_000));
    const failedAtMs = world.nowMs;
    fleet.resolverFails = true;
    await world.pass(RESOLVER_DOWN_MS);
    const suspected = heard.since(failedAtMs, "member-suspected").length;
    world.measure("suspicions without a resolver", suspected);
    world.demand(suspected === 0, "a resolver failure makes no healthy member suspect");
    fleet.resolverFails = false;
    await world.pass(world.drawMs(15_000));
    world.demandNothingRefused(failedAtMs, "a resolver failure fails no request");
  },
};
