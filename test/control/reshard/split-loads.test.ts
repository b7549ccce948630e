/** Loads of `getOrSet` renew their guards by transactions. A guard expires if a split or a merge delays its renewal for seconds. */
import { expect, test } from "vitest";
import { CremaCache } from "../../../src/library/api/crema-cache.ts";
import { connected } from "../../support/virtual-client.ts";
import { fleet, KEYS } from "./split-fleet.ts";

test("the loads of a distant client keep their guards through splits and merges", async () => {
  const { cluster, node, split } = await fleet(1, { options: { shards: 1 } });
  const client = await connected(cluster, 9);
  const cache = new CremaCache(() => client);
  const keys = KEYS.slice(0, 24).map((key) => `computed:${key}`);
  const releases = [];
  const loader = () => new Promise((resolve) => releases.push(resolve));
  const loads = Promise.all(keys.map((key) => cache.getOrSet(key, loader, { loadTimeoutMs: 600_000 })));
  expect(await cluster.until(() => releases.length === keys.length, 5_000)).toBe(true);
  cluster.network.slowDown(cluster.address(9), 150);
  for (const shards of [2, 4, 2, 1]) {
    await split(shards);
    await cluster.run(5_250);
  }
  for (const release of releases) release("loaded");
  await cluster.settle(loads);
  const stored = await cluster.settle(Promise.all(keys.map((key) => node.cache.consistentGet(key))));
  expect(stored).toEqual(keys.map(() => "loaded"));
});
