/** Programs that poll a key without a pause, on whole nodes in virtual time. */
import { setImmediate } from "node:timers/promises";
import { beforeAll, expect, test, vi } from "vitest";
import { EventualKeyspace } from "../../../src/library/eventual-api/eventual-keyspace.ts";
import { LocalKeyspaces } from "../../../src/library/eventual-api/local-keyspaces.ts";
import { VirtualCluster } from "../../support/virtual-cluster.ts";
import { SharedCache } from "./shared-cache.ts";

const READS_MAX = 10_000;
const cluster = new VirtualCluster(1);
const [{ node }] = [1, 2, 3].map((machine) =>
  cluster.start(machine, [1, 2, 3], { shards: 1, readLeases: true }),
);
const cache = new SharedCache(node);
const flags = new EventualKeyspace("flags", new LocalKeyspaces(() => node));
const [plain, near] = [cache.namespace("a"), cache.namespace("a", { near: { maxEntries: 10 } })];

beforeAll(async () => {
  expect(await cluster.until(() => cluster.ready && cluster.settledWith(3), 30_000)).toBe(true);
  await cluster.settle(plain.put("key", 1));
  // The first read of a near cache imports a module, which takes real time.
  const loaded = vi.fn();
  void near.get("key").then(loaded);
  await vi.waitUntil(() => cluster.until(() => loaded.mock.calls.length > 0, 10), 10_000);
});

test.each([
  ["get", () => cache.get("key")],
  ["getBytes", () => cache.getBytes("key")],
  ["consistentGet", () => cache.consistentGet("key")],
  ["contains", () => cache.contains("key")],
  ["reads of a hash", () => cache.hash("hash").get("field")],
  ["reads of a namespace", () => plain.get("key")],
  ["reads of a near cache", () => near.get("key")],
  ["reads of a near cache by number", () => near.get(1)],
  ["getOrSet", () => near.getOrSet("key", () => 1)],
  ["reads of an eventual keyspace", () => flags.get("key")],
])("a loop of %s lets the event loop run", async (_, read) => {
  for (let warmUp = 0; warmUp < 3; warmUp++) await cluster.settle(read());
  let [reads, isPolling] = [0, true];
  const polling = (async () => {
    while (isPolling && ++reads < READS_MAX) await read();
  })();
  await setImmediate();
  isPolling = false;
  await cluster.settle(polling);
  expect(reads).toBeLessThan(READS_MAX);
});
