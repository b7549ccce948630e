/**
 * What is kept of a step of ten seconds, and what is read off it. All figures of a step add up over machines, so that a whole fleet is shown
 * as one machine is. Steps begin at the same moments everywhere, as far as the clocks agree.
 */
import { LATENCY_BOUNDS_MS } from "../../requests/traffic/latency-buckets.ts";
import type { HistorySeries } from "./history-answer.ts";

export const STEP_MS = 10_000;
/** An hour. */
export const STEPS_MAX = 360;

/** Figures that grow, by the counters of the node that they are read from. */
export const COUNTED = Object.freeze({
  reads: "reads_total",
  writes: "writes_total",
  failures: "request_failures_total",
  hits: "cache_hits_total",
  misses: "cache_misses_total",
  evictions: "cache_evictions_total",
  refusedWrites: "capacity_writes_refused_total",
  diskBytes: "store_written_bytes_total",
  diskSyncs: "store_syncs_total",
  diskSyncSeconds: "store_sync_seconds_total",
});

type Figure = keyof typeof COUNTED | "dataBytes" | "processBytes" | "usedShare" | "diskUsedShare";

/** How many requests took how long, by the upper end of each range. */
const LATENCIES = [...LATENCY_BOUNDS_MS.map((bound) => `to ${bound} ms`), "longer"];
/** The order of the numbers in a {@link Step}. */
export const FIGURES: readonly string[] = Object.freeze([
  ...Object.keys(COUNTED),
  "dataBytes",
  "processBytes",
  "usedShare",
  "diskUsedShare",
  ...LATENCIES,
]);
const LATENCIES_AT = FIGURES.length - LATENCIES.length;
/** Of several machines the fullest one counts. */
const SHARES = ["usedShare", "diskUsedShare"].map((name) => FIGURES.indexOf(name));

/** A number for each of {@link FIGURES}. */
export type Step = readonly number[];

export function stepOf(figures: Readonly<Record<Figure, number>>, latencies: readonly number[]): Step {
  const known: Readonly<Record<string, number>> = figures;
  return [...FIGURES.slice(0, LATENCIES_AT).map((name) => known[name] ?? 0), ...latencies];
}

type SeriesOf = (step: Step) => number | null;

export const READINGS: Readonly<Record<keyof HistorySeries, SeriesOf>> = Object.freeze({
  reads: perSecond("reads"),
  writes: perSecond("writes"),
  failures: perSecond("failures"),
  latencyMedianMs: (step) => quantile(step.slice(LATENCIES_AT), 0.5),
  latencyP99Ms: (step) => quantile(step.slice(LATENCIES_AT), 0.99),
  dataBytes: figure("dataBytes"),
  processBytes: figure("processBytes"),
  usedShare: figure("usedShare"),
  hitRatio: (step) => ratio(figure("hits")(step), figure("hits")(step) + figure("misses")(step)),
  evictions: perSecond("evictions"),
  refusedWrites: perSecond("refusedWrites"),
  diskUsedShare: (step) => figure("diskUsedShare")(step) || null,
  diskBytes: perSecond("diskBytes"),
  diskSyncMs: (step) => ratio(figure("diskSyncSeconds")(step) * 1_000, figure("diskSyncs")(step)),
});

/** Steps by the moment of their end, added up where several machines tell of the same one. */
export class Steps {
  /** By the end of the step, in steps since 1970. */
  readonly #steps = new Map<number, number[]>();
  #last = 0;

  /** The end of the youngest step; 0: there is none. */
  get last(): number {
    return this.#last;
  }

  add(slot: number, step: Step): void {
    const sum = this.#steps.get(slot);
    if (sum === undefined) this.#steps.set(slot, [...step]);
    else
      for (const [at, value] of step.entries())
        sum[at] = SHARES.includes(at) ? Math.max(sum[at] ?? 0, value) : (sum[at] ?? 0) + value;
    if (slot <= this.#last) return;
    this.#last = slot;
    for (const old of this.#steps.keys()) if (old <= slot - STEPS_MAX) this.#steps.delete(old);
  }

  /** With their ends. */
  after(slot: number): readonly (readonly [number, Step])[] {
    return [...this.#steps].filter(([each]) => each > slot);
  }

  /** Up to the step that ended at `until`; missing steps are gaps. */
  series(until = this.#last): HistorySeries {
    const first = Math.min(until + 1, ...this.#steps.keys());
    const steps = Array.from({ length: until + 1 - first }, (_, at) => this.#steps.get(first + at));
    const series = Object.entries(READINGS).map(([name, read]) => [
      name,
      steps.map((step) => (step === undefined ? null : read(step))),
    ]);
    return Object.fromEntries(series) as HistorySeries;
  }
}

/** The time within which `share` of the observations lie, estimated inside its range; null without any. */
export function quantile(counts: readonly number[], share: number): number | null {
  const total = counts.reduce((sum, count) => sum + count, 0);
  if (total === 0) return null;
  let below = 0;
  for (const [bucket, count] of counts.entries()) {
    const [from, to] = [LATENCY_BOUNDS_MS[bucket - 1] ?? 0, LATENCY_BOUNDS_MS[bucket]];
    if (to === undefined) return from;
    if (below + count >= total * share)
      return rounded(from + ((to - from) * (total * share - below)) / count);
    below += count;
  }
  return null;
}

export function rounded(value: number): number {
  return Number(value.toPrecision(4));
}

function figure(name: Figure): (step: Step) => number {
  const at = FIGURES.indexOf(name);
  return (step) => step[at] ?? 0;
}

function perSecond(name: Figure): (step: Step) => number {
  const read = figure(name);
  return (step) => rounded((read(step) * 1_000) / STEP_MS);
}

function ratio(part: number, whole: number): number | null {
  return whole === 0 ? null : rounded(part / whole);
}
