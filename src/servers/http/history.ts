/**
 * The last hour of this node in numbers: what its counters gained in each step. A ring in memory, so that the dashboard has curves without any
 * other program.
 */

import type { RequestMeter } from "../../requests/traffic/request-meter.ts";
import type { AdminApi } from "../admin/admin-api.ts";
import { PROBLEM_KINDS } from "../admin/problems.ts";
import { processMemory } from "../redis/process-memory.ts";
import type { RespStats } from "../redis/resp-stats.ts";
import { DiskUse } from "./disk-use.ts";
import { COUNTED, FIGURES, STEP_MS, Steps, stepOf } from "./history-steps.ts";
import type { ToldHistory } from "./told-history.ts";

const SLOW_TOLD_MAX = 20;

type Counters = Readonly<Record<string, number>>;

export class History {
  readonly #admin: AdminApi;
  readonly #resp: () => RespStats | null;
  readonly #meter: RequestMeter;
  readonly #steps = new Steps();
  readonly #disk: DiskUse;
  #timer: NodeJS.Timeout | undefined;
  #counters: Counters;
  #latencies: readonly number[];

  /** Begins to count. `resp` returns null when the Redis port is closed, `disk` when the node has no data directory. */
  constructor(admin: AdminApi, resp: () => RespStats | null, meter: RequestMeter, disk = new DiskUse()) {
    this.#disk = disk;
    this.#admin = admin;
    this.#resp = resp;
    this.#meter = meter;
    this.#counters = this.#read();
    this.#latencies = [...meter.durations().counts];
    this.#arm();
  }

  close(): void {
    clearTimeout(this.#timer);
  }

  /** Adds what was gained since the last step. */
  step(nowMs = Date.now()): void {
    const slot = Math.round(nowMs / STEP_MS);
    // The timer came a moment early, and now once more; or the clock was set back.
    if (slot <= this.#steps.last) return;
    const [before, latenciesBefore] = [this.#counters, this.#latencies];
    const counters = this.#read();
    const latencies = [...this.#meter.durations().counts];
    this.#counters = counters;
    this.#latencies = latencies;
    const gained = (name: string) => gain(counters[name], before[name]);
    const { gauges } = this.#admin.metrics();
    const counted = Object.fromEntries(
      Object.entries(COUNTED).map(([name, counter]) => [name, gained(counter)]),
    ) as Record<keyof typeof COUNTED, number>;
    const held = {
      dataBytes: gauges.cache_accounted_bytes ?? 0,
      processBytes: processMemory().rss,
      usedShare: gauges.capacity_used_ratio ?? 0,
      diskUsedShare: this.#disk.share ?? 0,
    };
    void this.#disk.look();
    this.#steps.add(
      slot,
      stepOf(
        { ...counted, ...held },
        latencies.map((count, at) => gain(count, latenciesBefore[at])),
      ),
    );
  }

  /** Steps that ended after `after`, in steps since 1970, and all that is not bound to one. */
  tell(after: number): ToldHistory {
    return {
      names: FIGURES,
      steps: this.#steps.after(after).map(([slot, step]) => [slot, ...step]),
      commands: (this.#resp()?.commands ?? []).flatMap(({ name, calls, totalMs }): ToldHistory["commands"] =>
        calls === 0 ? [] : [[name, calls, totalMs]],
      ),
      slow: [...this.#meter.slowLog.commands()].sort((a, b) => b.tookMs - a.tookMs).slice(0, SLOW_TOLD_MAX),
      alarms: [...new Set(this.#admin.problems().map(({ kind }) => PROBLEM_KINDS[kind].alert))],
    };
  }

  #arm(): void {
    const delayMs = STEP_MS - (Date.now() % STEP_MS);
    this.#timer = setTimeout(() => {
      this.step();
      this.#arm();
    }, delayMs);
    this.#timer.unref();
  }

  #read(): Counters {
    return { ...this.#admin.metrics().counters };
  }
}

/** A counter that went back was reset: what it has is all new. */
function gain(now = 0, before = 0): number {
  return now >= before ? now - before : now;
}
