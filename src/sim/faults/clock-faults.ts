/**
 * What happens to clocks. Wall clocks are wrong from the start and jump by up to an hour either way; monotonic clocks start
 * anywhere and run a little fast or slow, but never step: no operating system lets them.
 */
import type { Random } from "../../foundation/base/random.ts";
import type { FleetLife } from "../machine.ts";
import { drawLife, type Fault, isUp } from "./fault.ts";

const HOUR_MS = 3_600_000;
/** Crystals are within 100 ppm; a virtual machine that is moved may be worse. */
export const CLOCK_DRIFT_MAX = 0.001;

const skew: Fault = {
  kind: "clock-skew",
  begin(tools) {
    for (const machine of tools.fleet.machines) {
      machine.clocks = { ...machine.clocks, wallSkewMs: drawHour(tools.random) };
      tools.count("clock-skew");
    }
  },
};

const step: Fault = {
  kind: "clock-step",
  inject(tools) {
    // Downtime is measured by wall clocks, of which one may be wrong. A shard with a single voter has no second clock.
    const hasMajority = tools.nodes >= 5 && tools.replicationFactor >= 3;
    const mayJump = ({ machine }: FleetLife): boolean =>
      !tools.durable || (hasMajority && machine === tools.nodes);
    const life = drawLife(tools, (each) => isUp(each) && mayJump(each));
    if (life === null) return null;
    const byMs = drawHour(tools.random);
    life.process.wallSkewMs += byMs;
    return `the wall clock of ${life.name} jumps by ${(byMs / 1_000).toFixed(0)} s`;
  },
};

const drift: Fault = {
  kind: "clock-drift",
  begin(tools) {
    for (const machine of tools.fleet.machines) {
      const rate = 1 + (tools.random.nextFloat() * 2 - 1) * CLOCK_DRIFT_MAX;
      machine.clocks = { ...machine.clocks, rate, originMs: tools.random.nextFloat() * 10 * HOUR_MS };
      tools.count("clock-drift");
    }
  },
};

function drawHour(random: Random): number {
  return (random.nextFloat() * 2 - 1) * HOUR_MS;
}

const TIMER_LATENESS_MS_MAX = 0.5;

/** With exact timers, the periodic tasks of a node run in the same order for ever, and nothing happens between them. */
const lateTimers: Fault = {
  kind: "late-timers",
  begin(tools) {
    const random = tools.random.fork();
    tools.fleet.clock.drawLatenessMs = () => random.nextFloat() * TIMER_LATENESS_MS_MAX;
    tools.count("late-timers");
  },
};

export const CLOCK_FAULTS: readonly Fault[] = Object.freeze([skew, step, drift, lateTimers]);
