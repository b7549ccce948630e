/** A BullMQ producer and worker that connect through Sentinel and know one address at their start. */
import { setTimeout as delay } from "node:timers/promises";
import { Queue, Worker } from "bullmq";
import { expect, onTestFinished } from "vitest";
import { waitUntil } from "../wait-until.ts";
import { APP_LOGIN, SENTINEL_PORT } from "./fleet.ts";

/** A job whose worker lost the reply is handed out again when its lock has expired. */
const WORKER_OPTIONS = { concurrency: 4, lockDuration: 5_000, stalledInterval: 2_000, maxStalledCount: 100 };
/** Every other job is delayed, so that jobs are waiting in the store at every transition. */
const DELAY_MS = 2_000;

export class JobQueue {
  readonly #added = [];
  readonly #processed = new Set();
  readonly #pauseMs;
  #attempts = 0;
  #lastError = "none";
  #application = null;

  constructor(pauseMs) {
    this.#pauseMs = pauseMs;
    onTestFinished(() => {
      this.#application?.abort.abort();
      // Not awaited: without a node, these never resolve.
      void this.#application?.worker.close(true);
      void this.#application?.queue.disconnect();
    });
  }

  get total() {
    return this.#added.length;
  }

  start(host) {
    const [username, password] = APP_LOGIN;
    const connection = {
      sentinels: [{ host, port: SENTINEL_PORT }],
      name: "mymaster",
      username,
      password,
      sentinelUsername: username,
      sentinelPassword: password,
    };
    const queue = new Queue("soak", { connection });
    const worker = new Worker("soak", async ({ data }) => void this.#processed.add(data.number), {
      connection,
      ...WORKER_OPTIONS,
    });
    for (const emitter of [queue, worker]) emitter.on("error", (error) => this.#note(error));
    const abort = new AbortController();
    this.#application = { queue, worker, abort, producing: this.#produce(queue, abort.signal) };
  }

  /** Stops the worker first, which leaves jobs in the queue. */
  async stop() {
    const { queue, worker, abort, producing } = this.#application;
    await worker.close();
    abort.abort();
    await producing;
    await queue.close();
    this.#application = null;
  }

  /** Checks that one more job is added, and that it and all earlier ones are processed. */
  async verify() {
    const count = this.#added.length + 1;
    await waitUntil("every job is processed", 45_000, () => {
      const hint = `last error: ${this.#lastError}`;
      expect(this.#added.length, hint).toBeGreaterThanOrEqual(count);
      expect(
        this.#added.slice(0, count).filter((number) => !this.#processed.has(number)),
        hint,
      ).toEqual([]);
      return true;
    });
  }

  async #produce(queue, signal) {
    while (!signal.aborted) {
      const number = this.#attempts++;
      await queue.add("job", { number }, { delay: (number % 2) * DELAY_MS, removeOnComplete: 100 }).then(
        () => this.#added.push(number),
        (error) => this.#note(error),
      );
      await delay(this.#pauseMs);
    }
  }

  #note(error) {
    this.#lastError = error.message;
  }
}
