/** The other client of `bench overload`. It writes and reads a small value through each node in turn, whatever the load does. */
import { setTimeout as sleep } from "node:timers/promises";
import { CountingClient } from "../load/counting-client.ts";
import { request } from "../load/resp-batches.ts";

const INTERVAL_MS = 20;
/** Latency is normal again from the first of this many consecutive requests that all take less than {@link NORMAL_MS}. */
const NORMAL_REQUESTS = 15;
const NORMAL_MS = 50;

interface Sample {
  readonly sentMs: number;
  /** The latency, which is NaN until the request has ended. */
  tookMs: number;
  error: string | null;
}

export class Bystander {
  readonly #samples: Sample[] = [];
  readonly #connections: CountingClient[] = [];
  readonly #timer: NodeJS.Timeout;

  constructor(ports: readonly number[]) {
    this.#timer = setInterval(() => {
      const number = this.#samples.length;
      const at = number % ports.length;
      if (this.#connections[at]?.isClosed !== false) this.#connections[at] = new CountingClient(ports[at]);
      const key = `bystander:${number % 64}`;
      const sample: Sample = { sentMs: performance.now(), tookMs: Number.NaN, error: null };
      this.#samples.push(sample);
      void this.#connections[at]
        .send({ parts: [request("SET", key, "v") + request("GET", key)], replies: 2 })
        .catch(({ message }) => Object.assign(sample, { error: message }))
        .then(() => Object.assign(sample, { tookMs: performance.now() - sample.sentMs }));
    }, INTERVAL_MS);
  }

  /** Returns the seconds from `sinceMs` until latency is normal, or infinity if that takes more than `limitMs`. */
  async untilNormal(sinceMs: number, limitMs: number): Promise<number> {
    for (; performance.now() < sinceMs + limitMs; await sleep(INTERVAL_MS)) {
      const later = this.#samples.filter(({ sentMs }) => sentMs >= sinceMs);
      let run = 0;
      for (const [at, { tookMs, error }] of later.entries()) {
        run = error === null && tookMs < NORMAL_MS ? run + 1 : 0;
        if (run === NORMAL_REQUESTS) return (later[at + 1 - run].sentMs - sinceMs) / 1_000;
      }
    }
    return Number.POSITIVE_INFINITY;
  }

  /** Waits for the requests that were sent between the two times. Returns the share that has failed, the first error and the longest wait. */
  async outcome(fromMs: number, untilMs: number) {
    const samples = this.#samples.filter(({ sentMs }) => sentMs >= fromMs && sentMs < untilMs);
    while (samples.some(({ tookMs }) => Number.isNaN(tookMs))) await sleep(INTERVAL_MS);
    const failed = samples.filter(({ error }) => error !== null);
    return {
      failedShare: failed.length / samples.length,
      firstError: failed[0]?.error ?? null,
      longestMs: Math.max(...samples.map(({ tookMs }) => tookMs)),
    };
  }

  close(): void {
    clearInterval(this.#timer);
    for (const connection of this.#connections) connection?.close();
  }
}
