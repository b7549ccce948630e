/**
 * Adds members of weight 0 to a run. Some run from the start, and clients use them like any other node. They are started and
 * killed at any moment, even while the fleet is unhealthy, because they hold no replicas.
 */
import type { Machine } from "../machine.ts";
import { drawMember, type Fault, type FaultTools, isUp } from "./fault.ts";
import { mayShrink, replaceLater } from "./fleet-faults.ts";
import { bootLater } from "./process-faults.ts";

const AT_START = 2;
const MACHINES_MAX = 4;

export const WITHOUT_DATA: Fault = {
  kind: "without-data",
  begin(tools) {
    for (let count = 0; count < AT_START; count++) addMachine(tools);
    tools.count("without-data");
  },
  inject(tools) {
    const machines = tools.fleet.machines.filter(({ isWithoutData, lost }) => isWithoutData && !lost);
    const choice = tools.random.nextBelow(4);
    if (machines.length === 0 || (choice === 0 && machines.length < MACHINES_MAX)) return start(tools);
    return choice === 1 && tools.durable && machines.length < MACHINES_MAX
      ? convert(tools)
      : killAll(tools, machines);
  },
};

function addMachine({ fleet }: FaultTools): Machine {
  const machine = fleet.addMachine();
  machine.isWithoutData = true;
  return machine;
}

function start(tools: FaultTools): string {
  const machine = addMachine(tools);
  return `${tools.fleet.boot(machine, tools.seedsFor(machine)).name} starts`;
}

/** Restarts a member that has replicas on its disk with weight 0. */
function convert(tools: FaultTools): string | null {
  const life = drawMember(tools);
  if (life === null || life.host.isWithoutData || life.host.worker !== undefined || !mayShrink(tools))
    return null;
  if (tools.seedsFor(life.host).length === 0) return null;
  tools.fleet.kill(life, "killed");
  life.host.isWithoutData = true;
  replaceLater(tools);
  return `${life.name} restarts with weight 0, ${bootLater(tools, life.host)}`;
}

function killAll(tools: FaultTools, machines: readonly Machine[]): string | null {
  const manner = tools.random.nextBelow(2) === 0 ? "killed" : "power-lost";
  const lives = machines.flatMap(({ life }) => (life !== null && isUp(life) ? life : []));
  for (const life of lives) tools.fleet.kill(life, manner);
  return lives.map(({ name, host }) => `${name} ${bootLater(tools, host)}`).join(", ") || null;
}
