/** Calls for thousands of keys leave turns of the event loop to the program around an embedded node. */
import { beforeAll, expect, test } from "vitest";
import { z } from "zod";
import { VirtualCluster } from "../../support/virtual-cluster.ts";
import { SharedCache } from "./shared-cache.ts";

const KEYS = Array.from({ length: 3_000 }, (_, at) => `${at}`);
const cluster = new VirtualCluster(1);
let crema: SharedCache;

beforeAll(async () => {
  const { node } = cluster.start(1, [], { shards: 1 });
  await cluster.until(() => cluster.ready, 10_000);
  crema = new SharedCache(node);
  await cluster.settle(crema.namespace("many").setMany(KEYS.map((key) => [key, 1])));
});

test.for([
  ["getMany", (many) => many.getMany(KEYS)],
  ["getOrSetMany", (many) => many.getOrSetMany(KEYS, () => [])],
  ["liveMap", async (many) => (await many.liveMap()).close()],
])("%s decodes at most 1,000 values in one turn", async ([, call]) => {
  const perTurn = [0];
  const schema = z.number().refine(() => {
    if (perTurn[0]++ === 0) cluster.clock.defer(() => perTurn.unshift(0));
    return true;
  });
  await cluster.settle(call(crema.namespace("many", { schema })));
  expect(perTurn.reduce((sum, count) => sum + count)).toBe(KEYS.length);
  expect(Math.max(...perTurn)).toBeLessThanOrEqual(1_000);
});
