/** Redis clients that write new keys all the time, and check that no acknowledged write is lost. */
import assert from "node:assert/strict";
import { setTimeout as delay } from "node:timers/promises";
import { Redis } from "ioredis";
import { until } from "./site.mjs";

const WRITERS = 3;
const PAUSE_MS = 100;
const KEYS_PER_READ = 1_000;

export class WriteLoad {
  #acknowledged = [];
  #failures = 0;
  #written = 0;
  #isStopped = false;
  #clients;

  /** The writers are spread over `hosts`. */
  constructor(hosts, password) {
    const options = {
      port: 6380,
      password,
      connectTimeout: 2_000,
      socketTimeout: 10_000,
      commandTimeout: 15_000,
    };
    this.#clients = Array.from({ length: WRITERS }, (_, at) =>
      // Lost connections are expected. The commands report them.
      new Redis({ ...options, host: hosts[at % hosts.length] }).on("error", () => {}),
    );
    for (const client of this.#clients) void this.#write(client);
  }

  /** Waits for further acknowledged writes, then reads all of them back. Returns a summary. */
  async verify() {
    const wanted = this.#acknowledged.length + 20;
    await until("writes succeed", () => this.#acknowledged.length >= wanted, PAUSE_MS);
    const keys = [...this.#acknowledged];
    const lost = [];
    for (let at = 0; at < keys.length; at += KEYS_PER_READ) {
      const part = keys.slice(at, at + KEYS_PER_READ);
      const read = () => Promise.any(this.#clients.map((client) => client.mget(part)));
      const values = await until("the keys can be read", read);
      lost.push(...part.filter((key, index) => values[index] !== `value of ${key}`));
    }
    assert.equal(
      lost.length,
      0,
      `${lost.length} of ${keys.length} acknowledged writes are lost, first ${lost[0]}`,
    );
    const summary = `${keys.length} writes verified, ${this.#failures} more failed`;
    this.#failures = 0;
    return summary;
  }

  /** The settings that decide what Redis clients see, and what happens to the data when a node is full. */
  async settings() {
    const [client] = this.#clients;
    const read = (name) => client.config("GET", name);
    return Promise.all(["maxmemory", "maxmemory-policy", "cluster-enabled"].map(read));
  }

  stop() {
    this.#isStopped = true;
    for (const client of this.#clients) client.disconnect();
  }

  async #write(client) {
    while (!this.#isStopped) {
      const key = `key-${this.#written++}`;
      await client.set(key, `value of ${key}`).then(
        () => this.#acknowledged.push(key),
        () => this.#failures++,
      );
      await delay(PAUSE_MS);
    }
  }
}
