/**
 * When this node was slow, for LATENCY: requests of its clients that took long, as the slow log counts them, and turns of the event loop for which all
 * had to wait.
 */
import type { TurnNotes } from "../../foundation/scheduler/turn-watch.ts";

/** Seconds of each event that are remembered. */
const KEPT_MAX = 160;

export interface LatencySample {
  readonly atSeconds: number;
  /** The longest in that second. */
  readonly ms: number;
}

interface Event {
  samples: LatencySample[];
  highestMs: number;
}

export class LatencyEvents {
  /** What takes so long is an event. Infinity: nothing is. */
  thresholdMs: number;
  readonly #events = new Map<string, Event>();
  readonly #wallMs: () => number;

  /** `thresholdMs`: 0 is never. */
  constructor(turns: TurnNotes, wallMs: () => number, thresholdMs = 0) {
    this.#wallMs = wallMs;
    this.thresholdMs = thresholdMs || Number.POSITIVE_INFINITY;
    turns.onLong?.(({ tookMs }) => {
      if (tookMs >= this.thresholdMs) this.note("event-loop", tookMs);
    });
  }

  /** `event` took `tookMs`, until now. */
  note(event: string, tookMs: number): void {
    const ms = Math.round(tookMs);
    const atSeconds = Math.floor(this.#wallMs() / 1_000);
    const { samples, highestMs } = this.#events.get(event) ?? { samples: [], highestMs: 0 };
    const last = samples.at(-1);
    if (last?.atSeconds === atSeconds) samples.pop();
    samples.push({ atSeconds, ms: last?.atSeconds === atSeconds ? Math.max(last.ms, ms) : ms });
    if (samples.length > KEPT_MAX) samples.shift();
    this.#events.set(event, { samples, highestMs: Math.max(highestMs, ms) });
  }

  get names(): readonly string[] {
    return [...this.#events.keys()];
  }

  /** The oldest first. */
  history(event: string): readonly LatencySample[] {
    return this.#events.get(event)?.samples ?? [];
  }

  /** The longest since the event was reset. */
  highestMs(event: string): number {
    return this.#events.get(event)?.highestMs ?? 0;
  }

  /** Whether there was something to forget. */
  reset(event: string): boolean {
    return this.#events.delete(event);
  }
}
