/**
 * A fleet grows from 3 to 250 machines, and splits to two shards for each, in virtual time: `node test/bench/fleet-growth.ts`.
 * CREMA_FLEET_MEMBERS ends it at a smaller size. It prints the table of decision 0062. The figures are seeded.
 */
import { setImmediate as turn } from "node:timers/promises";
import { loadKeyHash } from "../../src/foundation/sharding/key-hash.ts";
import { ShardMachine } from "../../src/requests/replica/shard-machine.ts";
import { findImbalance } from "../../src/sim/balance.ts";
import { Fleet } from "../../src/sim/fleet.ts";

const SEED = 2_026n;
const SIZES = [3, 8, 16, 32, 64, 125, 250].filter(
  (size) => size <= Number(process.env.CREMA_FLEET_MEMBERS ?? 250),
);
const KEYS = 50_000;
const KEYS_AT_ONCE = 1_000;
const STARTS_PER_SECOND = 50;
const SHARDS_MIN = 16;
const LOOK_MS = 250;
const QUIET_MS = 4_000;
/** How often stderr says what is still missing, in virtual time. */
const TELL_MS = 2_000;
const LIMIT_MS = 600_000;
const keyHash = await loadKeyHash();

class GrowingFleet {
  readonly #fleet = new Fleet({
    seed: SEED,
    keyHash,
    nodeOptions: { shards: "auto", shardsMin: SHARDS_MIN },
  });

  async found(): Promise<void> {
    const { node } = this.#fleet.boot(this.#fleet.addMachine(), []);
    await this.#until(() => findImbalance(this.#fleet));
    for (let first = 0; first < KEYS; first += KEYS_AT_ONCE) {
      const keys = Array.from({ length: KEYS_AT_ONCE }, (_, at) => `key-${first + at}`);
      await this.#settle(Promise.all(keys.map((key) => node.cache.put(key, key))));
    }
  }

  /** Returns the row of the table. */
  async growTo(size: number): Promise<string> {
    const fleet = this.#fleet;
    const { node, address } = this.#founder;
    const beganMs = fleet.nowMs;
    const growing = this.#messageRate();
    const atMs = new Map<string, number>();
    const stop = node.events.add(({ type }) => void atMs.set(type, fleet.nowMs));
    for (let at = 0; at < size - fleet.lives.length; at++)
      fleet.clock.setTimer((at * 1_000) / STARTS_PER_SECOND, () =>
        fleet.boot(fleet.addMachine(), [address], { shardsMin: Math.max(SHARDS_MIN, 2 * size) }),
      );
    const shards = (): number => node.control.map?.shardCount ?? 0;
    await this.#until(() =>
      fleet.lives.length < size || shards() < 2 * size ? "growing" : findImbalance(fleet),
    );
    stop();
    const settledMs = fleet.nowMs - beganMs;
    const splitMs = (atMs.get("split-completed") ?? Number.NaN) - (atMs.get("split-started") ?? Number.NaN);
    const whileGrowing = growing();
    await this.#pass(QUIET_MS);
    const quiet = this.#messageRate();
    await this.#pass(QUIET_MS);
    const whileQuiet = quiet();
    const held = fleet.lives.map((life) => [...life.node.groups.groups()].filter(({ id }) => id !== 0));
    const keys = held.map((groups) =>
      groups.reduce(
        (sum, { machine }) => sum + (machine instanceof ShardMachine ? machine.cache.entryCount : 0),
        0,
      ),
    );
    const total = keys.reduce((sum, count) => sum + count, 0);
    if (total !== 3 * KEYS) throw new Error(`the replicas hold ${total} keys, not ${3 * KEYS}`);
    const cells = [
      size,
      shards(),
      range(held.map((groups) => groups.filter(({ isLeader }) => isLeader).length)),
      range(held.map(({ length }) => length)),
      `${range(keys.map((count) => Math.round((100 * count * size) / total)))} %`,
      `${whileGrowing.toFixed(0)} / ${whileQuiet.toFixed(1)}`,
      Number.isNaN(splitMs) ? "none" : seconds(splitMs),
      seconds(settledMs),
    ];
    return `| ${cells.join(" | ")} |`;
  }

  get #founder() {
    const [founder] = this.#fleet.lives;
    if (founder === undefined) throw new Error("the fleet has no founder");
    return founder;
  }

  /** Returns a function that gives the datagrams and link frames sent since this call, per node and second. */
  #messageRate(): () => number {
    const fleet = this.#fleet;
    const sent = (): number =>
      fleet.lives.reduce(
        (sum, { node }) => sum + node.gossip.counters.datagramsSent + node.links.counters.framesSent,
        0,
      );
    const [sinceMs, before] = [fleet.nowMs, sent()];
    return () => (sent() - before) / fleet.lives.length / ((fleet.nowMs - sinceMs) / 1_000);
  }

  async #settle(work: Promise<unknown>): Promise<void> {
    let isDone = false;
    const end = (): void => {
      isDone = true;
    };
    work.then(end, end);
    await this.#until(() => (isDone ? null : "writes are pending"));
    await work;
  }

  async #until(missing: () => string | null): Promise<void> {
    const deadlineMs = this.#fleet.nowMs + LIMIT_MS;
    for (let what = missing(); what !== null; what = missing()) {
      if (this.#fleet.nowMs > deadlineMs) throw new Error(`not within ${LIMIT_MS} ms: ${what}`);
      if (this.#fleet.nowMs % TELL_MS === 0) console.error(`${seconds(this.#fleet.nowMs)}: ${what}`);
      await this.#pass(LOOK_MS);
    }
  }

  /** Yields to the real event loop now and then, for the reporter. */
  async #pass(durationMs: number): Promise<void> {
    for (let restMs = durationMs; restMs > 0; restMs -= LOOK_MS) {
      await this.#fleet.clock.runFor(LOOK_MS);
      await turn();
    }
  }
}

function range(values: readonly number[]): string {
  const [least, most] = [Math.min(...values), Math.max(...values)];
  return least === most ? String(least) : `${least} to ${most}`;
}

function seconds(ms: number): string {
  return `${(ms / 1_000).toFixed(1)} s`;
}

const fleet = new GrowingFleet();
await fleet.found();
for (const size of SIZES) console.log(await fleet.growTo(size));
