/**
 * Detects the problems that show only in the recent growth of a node's counters. A problem that fails `crema status --check` has a short
 * window, so that the check passes soon after the cause has ended. How long a problem must last before it pages is left to the alert rules.
 */

import type { RequestMeter } from "../../../requests/traffic/request-meter.ts";
import type { Finding, ProblemKind } from "../../../servers/admin/problems.ts";

const SECOND_MS = 1_000;
const MINUTE_MS = 60_000;
/** The longest window of any rule. */
const KEPT_MS = 15 * MINUTE_MS;
/** A rate is sustained if it holds in this many consecutive periods. The burst of a failover is over sooner. */
const SUSTAINED_PERIODS = 3;
const PERIOD_MS = 15 * SECOND_MS;
/** Eviction is massive if it removes this share of a node's keys in a minute, and at least this many. */
const MASS_SHARE = 0.2;
const MASS_KEYS_MIN = 100;
/**
 * Missing keys are attributed to eviction only if the node is still at least this full. Otherwise deletions or moves explain
 * them.
 */
const AT_LIMIT_SHARE = 0.9;

/** The counters that the rules read. */
export type WatchedCounter =
  | "requests"
  | "requestsFailed"
  | "requestsBusy"
  | "writesRefused"
  | "evictions"
  | "pauses"
  | "longTurns"
  | "handshakesRefused"
  | "framesDropped"
  | "checkpointsFailed"
  | "snapshotsFailed"
  | "clientsRefused";

type Counts = Partial<Record<WatchedCounter, number>>;

/** The state of a node at one moment. */
export interface CounterReading {
  /** The totals since the process started. A process omits the counters that it does not have. */
  readonly counts: Readonly<Counts>;
  /** The keys in all replicas of the node. */
  readonly keys: number;
  /** The used fraction of the node's memory limit or entry limit, whichever is higher. */
  readonly usedShare: number;
}

/** What the counters gained in about one second. */
interface Step {
  readonly atMs: number;
  readonly gains: Counts;
  /** The most keys that the node held within its limit, just before or during the step. */
  keysMax: number;
}

/** Keeps the counters' gains of the last {@link KEPT_MS}. An idle node keeps nothing. */
export class CounterProblems {
  /** The recorded steps, oldest first. */
  readonly #steps: Step[] = [];
  #last: CounterReading = { counts: {}, keys: 0, usedShare: 0 };
  #nowMs = 0;

  /**
   * Records the growth of the counters since the last reading. It must be called at least every ten seconds, and before
   * {@link findings}.
   */
  record(reading: CounterReading, nowMs: number): void {
    const before = this.#last;
    this.#last = reading;
    this.#nowMs = nowMs;
    while ((this.#steps[0]?.atMs ?? nowMs) < nowMs - KEPT_MS) this.#steps.shift();
    // The number of keys before a drop is remembered, because a lowered limit shows in one reading, and the evictions that it
    // causes only in later ones.
    const keysBefore = keysWithinLimit(before);
    if (keysBefore > keysWithinLimit(reading)) {
      const step = this.#currentStep();
      step.keysMax = Math.max(step.keysMax, keysBefore);
    }
    for (const [counter, count] of Object.entries(reading.counts) as [WatchedCounter, number][]) {
      const previous = before.counts[counter] ?? count;
      // A counter that has fallen was reset, as by CONFIG RESETSTAT.
      const gain = count >= previous ? count - previous : count;
      if (gain === 0) continue;
      const step = this.#currentStep();
      step.gains[counter] = (step.gains[counter] ?? 0) + gain;
      step.keysMax = Math.max(step.keysMax, keysWithinLimit(reading));
    }
  }

  /** The problems as of the last reading. */
  findings(): readonly Finding[] {
    const found: Finding[] = [];
    const add = (kind: ProblemKind, isPresent: boolean, text: string): void => {
      if (isPresent) found.push({ kind, text });
    };
    add(
      "writes-refused",
      this.#gain("writesRefused", 20 * SECOND_MS) > 0,
      "writes are refused because a node that holds their shard is full",
    );
    add(
      "requests-fail",
      this.#isSustained(PERIOD_MS, (gain) => gain("requestsFailed") > gain("requests") / 100),
      "more than 1% of requests fail",
    );
    add(
      "busy",
      this.#isSustained(PERIOD_MS, (gain) => gain("requestsBusy") > PERIOD_MS / SECOND_MS),
      "requests are rejected because queues are full",
    );
    add(
      "process-pauses",
      this.#gain("pauses", KEPT_MS) > 3,
      "the process was paused more than 3 times in 15 minutes",
    );
    add(
      "slow-turns",
      this.#isSustained(PERIOD_MS, (gain) => gain("longTurns") > PERIOD_MS / SECOND_MS),
      "long event loop turns delay requests",
    );
    // A joining node may be refused once or twice before all members know it.
    add(
      "handshakes-refused",
      this.#gain("handshakesRefused", 10 * MINUTE_MS) > 5,
      "more than 5 connections with other nodes were refused in 10 minutes",
    );
    add(
      "peer-slow",
      this.#isSustained(PERIOD_MS, (gain) => gain("framesDropped") > 0),
      "messages to a slow peer are dropped",
    );
    add(
      "checkpoints-fail",
      this.#gain("checkpointsFailed", MINUTE_MS) > 0,
      "a checkpoint failed in the last minute",
    );
    add(
      "snapshots-fail",
      this.#isSustained(MINUTE_MS, (gain) => gain("snapshotsFailed") > 0),
      "snapshot transfers fail repeatedly",
    );
    add(
      "clients-refused",
      this.#gain("clientsRefused", 20 * SECOND_MS) > 0,
      "Redis connections are refused at the client limit",
    );
    return [...found, ...this.#evictionFindings()];
  }

  /**
   * Reports eviction that has suddenly shrunk the data or sped up. A cache that replaces its keys at a steady rate has no
   * problem, however high that rate is.
   */
  #evictionFindings(): readonly Finding[] {
    const evicted = this.#gain("evictions", MINUTE_MS);
    const recent = this.#steps.filter(({ atMs }) => atMs > this.#nowMs - MINUTE_MS);
    const keysMax = Math.max(0, ...recent.map((step) => step.keysMax));
    const massKeys = Math.max(MASS_KEYS_MIN, MASS_SHARE * keysMax);
    if (evicted < massKeys) return [];
    const { keys, usedShare } = this.#last;
    if (keysMax - keys >= massKeys && usedShare >= AT_LIMIT_SHARE) {
      const text = `mass eviction has reduced the keys from ${keysMax} to ${keys} within a minute`;
      return [{ kind: "mass-eviction", text }];
    }
    if (evicted <= this.#gain("evictions", 4 * MINUTE_MS, MINUTE_MS)) return [];
    const text = `${evicted} keys were evicted in the last minute, more than in the four minutes before`;
    return [{ kind: "eviction-surge", text }];
  }

  #currentStep(): Step {
    const last = this.#steps.at(-1);
    if (last !== undefined && this.#nowMs - last.atMs < SECOND_MS) return last;
    const step = { atMs: this.#nowMs, gains: {}, keysMax: 0 };
    this.#steps.push(step);
    return step;
  }

  /** Returns what `counter` gained in the `windowMs` that ended `agoMs` ago. */
  #gain(counter: WatchedCounter, windowMs: number, agoMs = 0): number {
    const endMs = this.#nowMs - agoMs;
    let sum = 0;
    for (let at = this.#steps.length - 1; at >= 0; at--) {
      const step = this.#steps[at];
      if (step === undefined || step.atMs <= endMs - windowMs) break;
      if (step.atMs <= endMs) sum += step.gains[counter] ?? 0;
    }
    return sum;
  }

  #isSustained(periodMs: number, holds: (gain: (counter: WatchedCounter) => number) => boolean): boolean {
    for (let period = 0; period < SUSTAINED_PERIODS; period++)
      if (!holds((counter) => this.#gain(counter, periodMs, period * periodMs))) return false;
    return true;
  }
}

/** The counts of requests that the rules read. */
export function requestCounts(meter: RequestMeter): Counts {
  const { reads_total, writes_total, request_failures_total } = meter.counters();
  return {
    requests: reads_total + writes_total,
    requestsFailed: request_failures_total - meter.counts.client.stalled,
  };
}

/**
 * Returns the number of keys, less those that exceed the limit. A burst of writes takes a node above its limit for a moment.
 * Evicting that excess does not shrink the data.
 */
function keysWithinLimit({ keys, usedShare }: CounterReading): number {
  return Math.floor(keys / Math.max(1, usedShare));
}
