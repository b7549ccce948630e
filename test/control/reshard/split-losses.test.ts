/** Splits and merges under random crashes, after which some machines never return. `CREMA_SPLIT_SEEDS=500` runs more seeds. */
// @tier full-compute
import { expect, test } from "vitest";
import { Random } from "../../../src/foundation/base/random.ts";
import { expectKeys, fleet, KEYS } from "./split-fleet.ts";

const SEEDS = Array.from({ length: Number(process.env.CREMA_SPLIT_SEEDS ?? 2) }, (_, at) => at + 1);
/** Adds seeds that have found faults. */
const seedsWith = (splits, merges) => [
  ...[...new Set([...SEEDS, ...splits])].map((seed) => ["split", seed]),
  ...[...new Set([...SEEDS, ...merges])].map((seed) => ["merge", seed]),
];

/** Starts a split or a merge, then stops and restarts machines while keys are written again. Ends with exactly `lostCount` machines down. */
async function splitUnderCrashes(kind, seed, lostCount) {
  const random = new Random(0, seed);
  const pick = (items) => items[random.nextBelow(items.length)];
  const machines = pick([
    [1, 2, 3],
    [1, 2, 3],
    [1, 2, 3, 4, 5],
  ]);
  const { cluster, node, start } = await fleet(seed, {
    machines: machines.length,
    durable: true,
    options: { deadGraceMs: 3_600_000, shards: kind === "split" ? 2 : 4 },
    host: pick([{}, { logEntriesMax: 20, logBytesMin: 1_000 }]),
  });
  const running = new Map(machines.map((machine) => [machine, cluster.members[machine - 1]]));
  const setDown = async (down) => {
    for (const machine of down) {
      if (running.has(machine)) cluster.kill(running.get(machine));
      running.delete(machine);
    }
    for (const machine of machines)
      if (!down.includes(machine) && !running.has(machine)) running.set(machine, await start(machine));
  };
  const shards = pick(kind === "split" ? [4, 8] : [2, 1]);
  await cluster.settle(node.resharding.run({ shards }, { wait: false }));
  for (let step = random.nextBelow(4); step >= 0; step--) {
    await cluster.run(random.nextBelow(pick([20, 300])));
    await setDown(random.shuffle([...machines]).slice(0, pick([1, 1, 1, 2])));
    const endMs = cluster.clock.nowMs() + random.nextBelow(pick([50, 1_000, 8_000]));
    while (cluster.clock.nowMs() < endMs) {
      const key = pick(KEYS);
      // A node that is starting refuses writes, and a shard without a majority does.
      pick(cluster.living)
        .node.cache.put(key, key)
        .catch(() => undefined);
      await cluster.run(10);
    }
  }
  await setDown(random.shuffle([...machines]).slice(0, lostCount));
  const isSplit = () =>
    cluster.ready && cluster.living.every(({ node }) => node.control.map.split === undefined);
  return { cluster, shards, isSplit };
}

test.each(seedsWith([296, 354], []))(
  "a %s ends with every key although one machine stays down (seed %i)",
  async (kind, seed) => {
    const { cluster, shards, isSplit } = await splitUnderCrashes(kind, seed, 1);
    await cluster.run(20_000);
    expect(await cluster.until(isSplit, 120_000)).toBe(true);
    expect(cluster.living[0].node.control.map.shardCount).toBe(shards);
    await expectKeys(cluster);
  },
);

test.each(seedsWith([34, 48, 92, 109, 862], [3, 255]))(
  "after the loss of two machines in a %s, a forced recovery keeps what is left (seed %i)",
  async (kind, seed) => {
    const { cluster, isSplit } = await splitUnderCrashes(kind, seed, 2);
    await cluster.run(40_000);
    const { control, cache, groups } = cluster.living[0].node;
    const keyspaces = [...groups.groups()].flatMap(({ machine }) => machine.cache ?? []);
    const held = KEYS.filter((key) => keyspaces.some((each) => each.query({ type: "get", key }, 0) !== null));
    // A cluster map that was older than its shards shows their lost children only after the first recovery.
    for (let turn = 0; turn < 2; turn++) {
      await cluster.settle(
        control.recovery.run((await cluster.settle(control.recovery.plan())).lost),
        60_000,
      );
      await cluster.run(20_000);
    }
    expect(await cluster.until(isSplit, 120_000)).toBe(true);
    const values = await cluster.settle(Promise.all(KEYS.map((key) => cache.consistentGet(key))));
    const kept = KEYS.filter((_, at) => values[at] !== null);
    expect(values.filter((value) => value !== null)).toEqual(kept);
    expect(await cluster.settle(cache.entryCount())).toBe(kept.length);
    if (cluster.living.length === 1) expect(kept).toEqual(expect.arrayContaining(held));
    // The recovery may have lost the entry by which a session followed the split.
    const put = (key) =>
      cache.put(key, key).catch((error) => {
        expect(error).toMatchObject({ code: "CREMA_MISPLACED", retryable: true, ambiguous: false });
        return cache.put(key, key);
      });
    await cluster.settle(Promise.all(KEYS.map(put)));
    await expectKeys(cluster);
  },
);
