/** Faults that make a member slow but alive: a link with a long delay or little bandwidth, and a process that stalls again and again. */
import type { Fleet } from "../fleet.ts";
import type { FleetLife } from "../machine.ts";
import { drawDurationMs, drawLife, type Fault, type FaultTools } from "./fault.ts";

const TYPICAL_MS = 8_000;
const LONGEST_MS = 30_000;

/** Pauses `life` for `stallMs` every `everyMs`, for as long as `lasts` holds and `later` calls back. */
export function stallRepeatedly(
  fleet: Fleet,
  life: FleetLife,
  { stallMs, everyMs }: { readonly stallMs: number; readonly everyMs: number },
  later: FaultTools["later"],
  lasts: () => boolean,
): void {
  const stall = (): void => {
    if (!lasts()) return;
    fleet.pause(life, stallMs);
    later(everyMs, stall);
  };
  stall();
}

const slowLink: Fault = {
  kind: "slow-link",
  inject(tools) {
    const life = drawLife(tools);
    if (life === null) return null;
    const { network } = tools.fleet;
    const { address } = life;
    const delayMs = tools.random.nextBetween(20, 300);
    const durationMs = drawDurationMs(tools.random, TYPICAL_MS, LONGEST_MS);
    network.slowDown(address, delayMs);
    tools.later(durationMs, () => network.slowDown(address, 0));
    return `${life.name} is ${delayMs} ms away for ${durationMs.toFixed(0)} ms`;
  },
};

const lowBandwidth: Fault = {
  kind: "low-bandwidth",
  inject(tools) {
    const life = drawLife(tools);
    if (life === null) return null;
    const { network } = tools.fleet;
    const { address } = life;
    // From 8 kB/s, which the small requests of a run can fill, to 1 MB/s.
    const bytesPerMs = 2 ** tools.random.nextBetween(3, 10);
    const durationMs = drawDurationMs(tools.random, TYPICAL_MS, LONGEST_MS);
    network.limitBandwidth(address, bytesPerMs);
    tools.later(durationMs, () => network.limitBandwidth(address, Number.POSITIVE_INFINITY));
    return `${life.name} carries ${bytesPerMs} bytes/ms for ${durationMs.toFixed(0)} ms`;
  },
};

const stalls: Fault = {
  kind: "stalls",
  inject(tools) {
    const { fleet, random } = tools;
    const life = drawLife(tools);
    if (life === null) return null;
    const stallMs = random.nextBetween(100, 900);
    const everyMs = stallMs + random.nextBetween(200, 1_500);
    const durationMs = drawDurationMs(random, TYPICAL_MS, LONGEST_MS);
    const untilMs = fleet.nowMs + durationMs;
    stallRepeatedly(fleet, life, { stallMs, everyMs }, tools.later, () => fleet.nowMs < untilMs);
    return `${life.name} for ${stallMs} ms every ${everyMs} ms, for ${durationMs.toFixed(0)} ms`;
  },
};

export const SLOW_FAULTS: readonly Fault[] = Object.freeze([slowLink, stalls, lowBandwidth]);
