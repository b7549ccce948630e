/**
 * Programs page through a prefix and count it, while others create and delete its keys, the shards split or merge, or a node is lost.
 * Each result is checked against the times at which the writes began and were acknowledged. @see library/api/key-ranges.ts
 */
import { CremaError } from "../../../foundation/base/errors.ts";
import { sleep } from "../../../foundation/ports/clock.ts";
import type { DataSource } from "../../../library/api/data-source.ts";
import { countKeys, type KeyRangeEntry, readRange } from "../../../library/api/key-ranges.ts";
import type { FleetLife } from "../../machine.ts";
import { ENTRY } from "../../virtual-process.ts";
import type { Scenario } from "../scenario.ts";
import type { ScenarioWorld } from "../scenario-world.ts";
import { reshard } from "./reshard.ts";

const PREFIX = "range:";
const FIRST_KEYS = 30;
const PAUSE_MS_MAX = 60;
const LIMIT_MS = 60_000;
const NEVER = Number.POSITIVE_INFINITY;

/** The moments at which a key's creation was acknowledged, and its deletion began and was acknowledged. Each key is created once. */
interface Life {
  created: number;
  deleting: number;
  deleted: number;
}

export const keyRanges: Scenario = {
  name: "key-ranges",
  meaning:
    "programs page through a range during writes and transactions, and a split, a merge or a failover: no key that stays is missed or repeated",
  storage: "memory",
  shards: [2],
  async run(world) {
    await world.found(3);
    const [lost, ...callers] = world.random.shuffle([...world.fleet.lives]) as [FleetLife, ...FleetLife[]];
    const ranges = new RangeWorkload(world);
    const operator = world.pick(callers);
    const shards = operator.node.router.shardMap.count;
    const event = world.pick(["split", "split", "merge", "failover"] as const);
    if (event === "merge") await reshard(world, operator, 2 * shards);
    await world.settled(ranges.create(operator, FIRST_KEYS), "the first keys are stored", LIMIT_MS);
    const running = Promise.all(callers.map((life) => ranges.run(life)));
    world.say(`a ${event} begins`);
    if (event === "failover") {
      await world.pass(world.drawMs(500));
      world.lose(lost);
      world.bootNew();
    } else await reshard(world, operator, event === "split" ? 2 * shards : shards);
    await world.pass(500);
    ranges.isRunning = false;
    await world.settled(running, "every call ends", LIMIT_MS);
    world.workload.start();
    await world.pass(500);
    await world.whole("the cluster recovers", LIMIT_MS);
    world.demand(ranges.faults.length === 0, "ranges hold the keys that stay", () => `${ranges.faults[0]}`);
    world.demand(ranges.listings > 0, "some listings succeed");
    world.measure("checked listings", ranges.listings);
  },
};

class RangeWorkload {
  isRunning = true;
  listings = 0;
  readonly faults: string[] = [];
  readonly #world: ScenarioWorld;
  readonly #keys = new Map<string, Life>();
  /** Counts events, because many happen in one virtual millisecond. */
  #moment = 0;

  constructor(world: ScenarioWorld) {
    this.#world = world;
  }

  /** Each read follows a write at once, when a transaction may still hold its keys on some shard. */
  async run(life: FleetLife): Promise<void> {
    const world = this.#world;
    while (this.isRunning) {
      const size = world.pick([1, 3]);
      try {
        await (world.pick([true, false]) ? this.create(life, size) : this.#delete(life, size));
        await (world.pick([true, false]) ? this.#list(life) : this.#count(life));
      } catch (error) {
        if (!(error instanceof CremaError)) throw error;
      }
      await sleep(world.fleet.clock, world.drawMs(PAUSE_MS_MAX));
    }
  }

  async create(life: FleetLife, size: number): Promise<void> {
    const added = Array.from({ length: size }, () => {
      const key = `${PREFIX}${Math.floor(this.#world.drawMs(1_000))}.${this.#keys.size}`;
      const times = { created: NEVER, deleting: NEVER, deleted: NEVER };
      this.#keys.set(key, times);
      return { key, times };
    });
    await call(life, ({ cache }) =>
      cache.transaction(added.map(({ key }) => ({ type: "put", key, value: key }))),
    );
    for (const { times } of added) times.created = ++this.#moment;
  }

  async #delete(life: FleetLife, size: number): Promise<void> {
    const present = [...this.#keys].filter(
      ([, { created, deleting }]) => created < NEVER && deleting === NEVER,
    );
    const removed = this.#world.random.shuffle(present).slice(0, size);
    for (const [, times] of removed) times.deleting = ++this.#moment;
    await call(life, ({ cache }) => cache.transaction(removed.map(([key]) => ({ type: "delete", key }))));
    for (const [, times] of removed) times.deleted = ++this.#moment;
  }

  async #list(life: FleetLife): Promise<void> {
    const [limit, reverse] = [this.#world.pick([7, 20, NEVER]), this.#world.pick([true, false])];
    const began = ++this.#moment;
    const entries: KeyRangeEntry<string>[] = [];
    for (let size = limit; size === limit;) {
      const options = { prefix: PREFIX, after: entries.at(-1)?.key, limit, reverse };
      const page = await call(life, (source) => readRange(source, "", (_key, stored) => stored, options));
      size = page.entries.length;
      entries.push(...page.entries);
    }
    const { certain, possible } = this.#keysSince(began);
    const keys = entries.map(({ key }) => key);
    const ordered = reverse ? keys.toReversed() : keys;
    for (const [at, key] of ordered.entries())
      if (key <= (ordered[at - 1] ?? "")) this.faults.push(`${key} is repeated or out of order`);
    for (const key of certain) if (!keys.includes(key)) this.faults.push(`${key} is missed`);
    for (const { key, value } of entries)
      if (!possible.includes(key) || value !== key) this.faults.push(`${key} is listed with ${value}`);
    this.listings++;
  }

  async #count(life: FleetLife): Promise<void> {
    const began = ++this.#moment;
    const count = await call(life, (source) => countKeys(source, "", PREFIX));
    const { certain, possible } = this.#keysSince(began);
    if (count < certain.length || count > possible.length)
      this.faults.push(`${count} keys are counted, not ${certain.length} to ${possible.length}`);
  }

  /** Returns the keys that have existed all the time since `began`, and those that may have existed at some moment of it. */
  #keysSince(began: number): { certain: string[]; possible: string[] } {
    const keysWith = (test: (times: Life) => boolean): string[] =>
      [...this.#keys].filter(([, times]) => test(times)).map(([key]) => key);
    return {
      certain: keysWith(({ created, deleting }) => created < began && deleting === NEVER),
      possible: keysWith(({ deleted }) => deleted > began),
    };
  }
}

function call<Result>(life: FleetLife, work: (source: DataSource) => Promise<Result>): Promise<Result> {
  return new Promise((resolve) => life.process.enter(ENTRY.client, 0, () => resolve(work(life.node))));
}
