/**
 * Finds the zone of a client that names none: the zone whose members respond clearly faster than those of all others.
 * It sends nothing to a cluster with fewer than two zones. A wrong result costs time and traffic, never correctness.
 */

import type { ClusterMap } from "../../fleet/cluster/cluster-map.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import type { NodeId } from "../../foundation/base/ids.ts";
import type { Random } from "../../foundation/base/random.ts";
import type { Clock, Timer } from "../../foundation/ports/clock.ts";

const REPEAT_MS = 60_000;
const MEMBERS_PER_ZONE = 2;
/** The number of round trips that are measured to each member. Only the shortest counts, because the first includes connecting. */
const ROUND_TRIPS = 5;
/** Every other zone must be further away by both this factor and this time. */
const MARGIN = Object.freeze({ factor: 1.3, ms: 0.15 });

export interface ZoneFinderDeps {
  readonly clock: Clock;
  readonly random: Random;
  /** Makes one small call to `member`. */
  readonly call: (member: NodeId) => Promise<unknown>;
}

export class ZoneFinder {
  /** The nearest zone, or an empty string while no zone is clearly the nearest. */
  zone = "";
  readonly #deps: ZoneFinderDeps;
  #members = new Map<string, NodeId[]>();
  #timer: Timer | null = null;
  /** Counts measurements, so that only the latest sets the result. */
  #measurement = 0;

  constructor(deps: ZoneFinderDeps) {
    this.#deps = deps;
  }

  /** Measures at once if the set of zones has changed. */
  follow(map: ClusterMap): void {
    const previous = this.#members;
    this.#members = new Map();
    for (const { nodeId, zone, state } of map.members)
      if (state === "alive" && zone !== "")
        this.#members.set(zone, [...(this.#members.get(zone) ?? []), nodeId]);
    const zones = [...this.#members.keys()];
    if (zones.length !== previous.size || zones.some((zone) => !previous.has(zone))) void this.#measure();
  }

  close(): void {
    this.#measurement++;
    this.#timer?.cancel();
  }

  async #measure(): Promise<void> {
    const { clock, random } = this.#deps;
    this.close();
    const measurement = this.#measurement;
    if (this.#members.size < 2) {
      this.zone = "";
      return;
    }
    this.#timer = clock.setTimer(REPEAT_MS, () => void this.#measure());
    const distances = await Promise.all(
      [...this.#members].map(async ([zone, members]) => {
        const sample = random.shuffle([...members]).slice(0, MEMBERS_PER_ZONE);
        // The first member to finish is the nearest, and a dead one must not delay the result.
        const ms = await firstFinite(sample.map((member) => this.#roundTripMs(member, measurement)));
        return { zone, ms };
      }),
    );
    if (measurement === this.#measurement) this.zone = nearestZone(distances);
  }

  /** Returns the shortest of several round trips to `member`, or `Infinity` if it does not respond. */
  async #roundTripMs(member: NodeId, measurement: number): Promise<number> {
    const { clock, call } = this.#deps;
    let shortestMs = Number.POSITIVE_INFINITY;
    try {
      for (let trip = 0; trip < ROUND_TRIPS && measurement === this.#measurement; trip++) {
        const startMs = clock.nowMs();
        await call(member);
        shortestMs = Math.min(shortestMs, clock.nowMs() - startMs);
      }
    } catch (error) {
      if (!(error instanceof CremaError)) throw error;
    }
    return shortestMs;
  }
}

/** The first finite result, or `Infinity` if there is none. */
function firstFinite(results: readonly Promise<number>[]): Promise<number> {
  return new Promise((resolve, reject) => {
    const each = results.map((result) => result.then((ms) => Number.isFinite(ms) && resolve(ms)));
    Promise.all(each).then(() => resolve(Number.POSITIVE_INFINITY), reject);
  });
}

/** Returns the nearest zone, or an empty string unless it is clearly nearer than the next one. */
export function nearestZone(distances: readonly { readonly zone: string; readonly ms: number }[]): string {
  const [first, second] = distances.filter(({ ms }) => Number.isFinite(ms)).sort((a, b) => a.ms - b.ms);
  if (first === undefined) return "";
  const isClear =
    second === undefined || second.ms >= Math.max(first.ms * MARGIN.factor, first.ms + MARGIN.ms);
  return isClear ? first.zone : "";
}
