/**
 * What happens to addresses and names: a machine is given another address while its node runs, as by DHCP or after it was resumed
 * elsewhere, or all machines are; and names cannot be looked up for a while.
 */
import { formatAddress } from "../../foundation/base/address.ts";
import type { Fleet } from "../fleet.ts";
import type { FleetLife } from "../machine.ts";
import { drawDurationMs, drawLife, type Fault } from "./fault.ts";

const RESOLVER_TYPICAL_MS = 4_000;
const RESOLVER_LONGEST_MS = 20_000;

const addressChange: Fault = {
  kind: "address-change",
  inject(tools) {
    const { fleet, random } = tools;
    // One after the other they may all have moved before anybody was told: the names of the seeds must do then.
    if (!findEachOther(fleet)) return null;
    const all = fleet.lives.map(({ host }) => host);
    const one = drawLife(tools, () => true);
    // Seeds that take each other's place during a founding may stop it: then people are asked to start them again.
    switch (fleet.isFounded ? random.nextBelow(8) : null) {
      case 0:
        for (const machine of all) fleet.move(machine);
        return "all machines have new addresses";
      case 1:
        fleet.exchangeAddresses(all);
        return "each machine has the address of another";
      default: {
        if (one === null) return null;
        fleet.move(one.host);
        return one.name;
      }
    }
  },
};

const resolverFailure: Fault = {
  kind: "resolver-failure",
  inject(tools) {
    const { fleet } = tools;
    if (fleet.resolverFails) return null;
    fleet.resolverFails = true;
    const durationMs = drawDurationMs(tools.random, RESOLVER_TYPICAL_MS, RESOLVER_LONGEST_MS);
    tools.later(durationMs, () => {
      fleet.resolverFails = false;
    });
    return `no name can be looked up for ${durationMs.toFixed(0)} ms`;
  },
};

/** Whether the seeds of all lives connect them, directly or through each other. */
function findEachOther(fleet: Fleet): boolean {
  const { lives } = fleet;
  const [first] = lives;
  const found = new Set<FleetLife>(first === undefined ? [] : [first]);
  for (const life of found) {
    for (const other of lives) if (knows(life, other) || knows(other, life)) found.add(other);
  }
  return found.size === lives.length;
}

function knows(life: FleetLife, other: FleetLife): boolean {
  return life.node.options.seeds.includes(formatAddress(other.host.name));
}

export const ADDRESS_FAULTS: readonly Fault[] = Object.freeze([addressChange, resolverFailure]);
