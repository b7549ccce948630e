import { expect } from "vitest";
import { VolatileLogStore } from "../../../src/consensus/host/volatile-log-store.ts";
import { VirtualCluster } from "../../support/virtual-cluster.ts";

export const KEYS = Array.from({ length: 200 }, (_, at) => `key-${at}`);

/** A fleet in virtual time with {@link KEYS}, each with its name as its value. */
export async function fleet(seed, { machines = 3, options = {}, durable = false, host = {}, speaks } = {}) {
  const cluster = new VirtualCluster(seed);
  const given = { shards: 2, deadGraceMs: 60_000, ...options };
  const start = (machine) =>
    durable
      ? cluster.startDurable(machine, machine === 1 ? [] : [1], given, { host })
      : cluster.start(machine, machine === 1 ? [] : [1], given, {
          store: new VolatileLogStore(),
          ...(speaks && { speaks }),
        });
  for (let machine = 1; machine <= machines; machine++) {
    await start(machine);
    expect(await cluster.until(() => cluster.ready, 30_000)).toBe(true);
  }
  await cluster.run(5_000);
  const { node } = cluster.members[0];
  await cluster.settle(Promise.all(KEYS.map((key) => node.cache.put(key, key))));
  const split = (shards, wishes = {}) =>
    cluster.settle(cluster.living[0].node.resharding.run({ shards }, wishes), 120_000);
  return { cluster, node, split, start };
}

export async function expectKeys(cluster, extra = 0) {
  for (const { node } of cluster.living) {
    const values = await cluster.settle(Promise.all(KEYS.map((key) => node.cache.consistentGet(key))));
    expect(values).toEqual(KEYS);
    expect(await cluster.settle(node.cache.entryCount())).toBe(KEYS.length + extra);
  }
  expect(cluster.members.flatMap(({ log }) => log.filter((line) => / error /.test(line)))).toEqual([]);
}

/** Starts a merge, and resolves a moment after all nodes route by `shards`. The children then only wait for their end. */
export async function halved(cluster, shards) {
  const pause = (ms) => new Promise((resolve) => cluster.clock.setTimer(ms, resolve));
  await cluster.living[0].node.resharding.run({ shards }, { wait: false });
  while (cluster.living.some(({ node }) => node.router.shardMap.count !== shards)) await pause(5);
  await pause(80);
}
