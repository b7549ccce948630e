/**
 * What `/metrics` tells of the process and of its node. The registry is this page's own, so that several nodes in one process do
 * not meet in a global one.
 */
import { setTimeout as delay } from "node:timers/promises";
import { Counter, collectDefaultMetrics, Gauge, Registry } from "prom-client";
import type { AdminApi } from "../admin/admin-api.ts";
import { metricText } from "./metric-texts.ts";

/** How often the event loop's delay is measured. */
const SAMPLE_MS = 10;

/** Begins to measure the process; resolves once there is something to tell of its event loop. */
export async function openNodeMetrics(prefix: string): Promise<NodeMetrics> {
  const metrics = new NodeMetrics(prefix);
  // Delays lie between two samples, and timers fire in their order.
  await delay(3 * SAMPLE_MS);
  return metrics;
}

export class NodeMetrics {
  readonly #prefix: string;
  readonly #registry = new Registry();
  readonly #counters = new Map<string, Counter>();
  readonly #gauges = new Map<string, Gauge>();

  constructor(prefix: string) {
    this.#prefix = prefix;
    collectDefaultMetrics({ register: this.#registry, prefix, eventLoopMonitoringPrecision: SAMPLE_MS });
  }

  /** The page, with the node's own figures as they are now. */
  async text({ counters, gauges }: ReturnType<AdminApi["metrics"]>): Promise<string> {
    for (const [name, value] of Object.entries(counters)) {
      const counter = this.#counterOf(name);
      counter.reset();
      counter.inc(value);
    }
    for (const [name, value] of Object.entries(gauges)) this.#gaugeOf(name).set(value);
    return this.#registry.metrics();
  }

  #counterOf(name: string): Counter {
    let counter = this.#counters.get(name);
    if (counter === undefined) {
      const exported = `${snakeCase(name).replace(/_total$/, "")}_total`;
      counter = new Counter({
        name: `${this.#prefix}${exported}`,
        help: metricText(exported),
        registers: [this.#registry],
      });
      this.#counters.set(name, counter);
    }
    return counter;
  }

  #gaugeOf(name: string): Gauge {
    let gauge = this.#gauges.get(name);
    if (gauge === undefined) {
      const exported = snakeCase(name);
      gauge = new Gauge({
        name: `${this.#prefix}${exported}`,
        help: metricText(exported),
        registers: [this.#registry],
      });
      this.#gauges.set(name, gauge);
    }
    return gauge;
  }
}

/** `bytesSent`, `bytes-sent` and `bytes sent` are all bytes_sent. */
function snakeCase(name: string): string {
  return name
    .replace(/([a-z0-9])([A-Z])/g, "$1_$2")
    .replace(/[^a-zA-Z0-9]+/g, "_")
    .toLowerCase();
}
