/** The plain Redis traffic of the soak test: bank transfers, a cache with TTLs, and a ledger of acknowledged writes. */
import { expect } from "vitest";
import { RespError } from "../../support/resp-client.ts";
import { Bank } from "../chaos/bank.ts";
import { LoopingClients } from "../chaos/looping-clients.ts";
import { waitUntil } from "../wait-until.ts";
import { sendBatch } from "./dataset.ts";
import { APP_LOGIN } from "./fleet.ts";

const CACHE_KEYS = 500;
const CACHE_PIPELINE = 10;
const TTL_MS = 5_000;
/** A request takes effect within its timeout, and the clock of a shard may pause while it has no leader. */
const EXPIRY_DELAY_MS_MAX = 60_000;
const VERIFY_BATCH = 1_000;

export class Traffic {
  readonly #clients;
  readonly #bank;
  readonly #ledger = [];
  readonly #wrong = [];
  #attempts = 0;
  #hits = 0;
  #failures = 0;
  #acknowledgedAtMs = performance.now();
  #longestPauseMs = 0;

  constructor(fleet, random, pauseMs) {
    this.#clients = new LoopingClients(() => fleet.respAddresses, APP_LOGIN);
    this.#bank = new Bank(this.#clients, 10 * pauseMs);
    for (let count = 0; count < 2; count++) this.#clients.add(2 * pauseMs, (client) => this.#append(client));
    this.#clients.add(4 * pauseMs, async (client) => {
      const keys = Array.from({ length: CACHE_PIPELINE }, () => `cache:${random.nextBelow(CACHE_KEYS)}`);
      await Promise.all(keys.map((key) => this.#readThrough(client, key)));
    });
  }

  get totals() {
    const { transfers, audits } = this.#bank;
    return { writes: this.#ledger.length, transfers, audits, cacheHits: this.#hits };
  }

  /** Describes how the ledger's writes fared since the last call. */
  takeAvailability() {
    const text = `${this.#failures} writes failed, longest pause ${Math.round(this.#longestPauseMs)} ms`;
    this.#failures = 0;
    this.#longestPauseMs = 0;
    return text;
  }

  /** Checks that every kind of traffic makes progress, and that no reply so far was wrong. */
  async verifyReplies() {
    const before = this.totals;
    await waitUntil("all traffic makes progress", 30_000, () => {
      for (const [kind, total] of Object.entries(this.totals))
        expect(total, kind).toBeGreaterThan(before[kind]);
      return true;
    });
    expect([...this.#bank.wrong, ...this.#wrong].slice(0, 5)).toEqual([]);
  }

  /** The keys of the writes that were acknowledged so far. */
  acknowledged() {
    return [...this.#ledger];
  }

  stop() {
    return this.#clients.stop();
  }

  async #append(client) {
    const key = `ledger:${this.#attempts++}`;
    const reply = await client.send("INCR", key);
    if (reply instanceof RespError) {
      this.#failures++;
      return;
    }
    this.#ledger.push(key);
    this.#longestPauseMs = Math.max(this.#longestPauseMs, performance.now() - this.#acknowledgedAtMs);
    this.#acknowledgedAtMs = performance.now();
  }

  async #readThrough(client, key) {
    const askedAtMs = Date.now();
    const reply = await client.send("GET", key);
    if (reply === null)
      await client.send("SET", key, `${key} ${Date.now()} `.padEnd(500, "."), "PX", `${TTL_MS}`);
    if (typeof reply !== "string") return;
    this.#hits++;
    const [owner, storedAtMs] = reply.split(" ");
    const ageMs = askedAtMs - Number(storedAtMs);
    if (owner !== key || ageMs > TTL_MS + EXPIRY_DELAY_MS_MAX)
      this.#wrong.push(`${key} has the value of ${owner}, ${ageMs} ms old`);
  }
}

/** Checks that each of the ledger's `keys` was incremented exactly once. */
export async function verifyLedger(client, keys) {
  for (let first = 0; first < keys.length; first += VERIFY_BATCH) {
    const reads = keys.slice(first, first + VERIFY_BATCH).map((key) => ["GET", key]);
    const replies = await waitUntil("the ledger is read", 10_000, () => sendBatch(client, reads));
    expect(reads.flatMap(([, key], at) => (replies[at] === "1" ? [] : [`${key} is ${replies[at]}`]))).toEqual(
      [],
    );
  }
}
