/**
 * The clock by which a simulated node times its read leases. Leases tolerate a hundred times the drift that the checkers of
 * expiry and locks do, so this clock drifts apart from the other clocks of its process. Its wall clock drifts at the same rate,
 * as if both used one oscillator.
 */
import { CLOCK_RATIO_MAX, type LeaseClock } from "../consensus/raft/leases/lease-host.ts";
import type { VirtualClock } from "./virtual-clock.ts";
import type { VirtualProcess } from "./virtual-process.ts";

/** These rates are as far apart as leases allow. Machine time, which runs at about the real rate, lies between them. */
export const SLOWEST_RATE = 0.945;
export const FASTEST_RATE = SLOWEST_RATE * CLOCK_RATIO_MAX - 1e-6;

export class DriftingClock implements LeaseClock {
  readonly #world: VirtualClock;
  readonly #process: VirtualProcess;
  #rate: number;
  #originMs: number;
  /** The total duration of all suspends before the latest one, which is in `#suspend`. */
  #suspendedMs = 0;
  #suspend = { fromMs: 0, forMs: 0 };

  constructor(world: VirtualClock, process: VirtualProcess, rate: number) {
    this.#world = world;
    this.#process = process;
    this.#rate = rate;
    this.#originMs = process.nowMs();
  }

  nowMs(): number {
    const { fromMs, forMs } = this.#suspend;
    return this.#runningMs - this.#suspendedMs - Math.min(forMs, this.#runningMs - fromMs);
  }

  wallMs(): number {
    return this.#runningMs + this.#process.wallSkewMs;
  }

  setRate(rate: number): void {
    this.#originMs += this.#world.nowMs() * (this.#rate - rate);
    this.#rate = rate;
  }

  /** Stops the monotonic clock for `durationMs` of virtual time, while the wall clock runs on. */
  suspend(durationMs: number): void {
    this.#suspendedMs = this.#runningMs - this.nowMs();
    this.#suspend = { fromMs: this.#runningMs, forMs: durationMs * this.#rate };
  }

  get #runningMs(): number {
    return this.#originMs + this.#world.nowMs() * this.#rate;
  }
}

/** Returns the lease clock of `node`. Throws if the fleet was started without `drawLeaseRate`. */
export function driftingClockOf(node: {
  readonly groups: { readonly leases: { readonly clock: LeaseClock } };
}): DriftingClock {
  const { clock } = node.groups.leases;
  if (clock instanceof DriftingClock) return clock;
  throw new Error("the node was started without a drifting clock");
}
