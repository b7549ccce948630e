import { randomBytes } from "node:crypto";
import { expect, test } from "vitest";
import { fleet } from "../../reshard/split-fleet.ts";

const SLOW = { drainTimeoutMs: 6_000, snapshotBytesPerSecondMax: 65_536 };

test.each([
  ["hands over all copies", 4, {}, []],
  ["has no spare machine", 3, {}, [/8 of 8 shards .* 2 of 3 copies; add a machine/]],
  [
    "finds no memory",
    4,
    { maxMemoryBytes: 2 ** 20, evictionPolicy: "lru" },
    [/6 of 8 shards .* 2 of 3 copies; check the free memory/],
  ],
  ["runs out of time", 4, SLOW, [/about to time out: \d of 8 shards will lack a copy/]],
])("a drain that %s warns of the copies that it costs", async (_, machines, options, warnings) => {
  const host = { logBytesMin: 1_024, logBytesMax: 16_384 };
  const { cluster, node } = await fleet(1, {
    machines,
    durable: true,
    host,
    options: { shards: 8, ...options },
  });
  for (let at = 0; at < 230; at++) await cluster.settle(node.cache.put(`bulk-${at}`, randomBytes(5_000)));
  await cluster.run(3_000);
  const { node: last, log } = cluster.members.at(-1);
  const from = log.length;
  await cluster.settle(
    last.leave(async () => {}),
    60_000,
  );
  expect(log.slice(from).filter((line) => line.includes(" warn "))).toEqual(
    warnings.map((warning) => expect.stringMatching(warning)),
  );
});
