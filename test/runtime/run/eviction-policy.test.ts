/** The eviction policy belongs to the cluster, and no key is evicted unless its founder or an operator has asked for that. */
// @tier main-timing
import { expect, onTestFinished, test } from "vitest";
import { CremaNode } from "../../../src/index.ts";
import { testFolder } from "../../integration/durability/backup-process.ts";

const LIMIT = { maxEntries: 20 };

async function open(options = {}) {
  const lines: string[] = [];
  const node = await CremaNode.open(
    { port: 0, shards: 1, gossip: "local", inMemory: !("dataDir" in options), ...options },
    { onLog: (_, line) => lines.push(line) },
  );
  onTestFinished(() => node.close());
  return { node, lines, seeds: [node.clusterAddress] };
}

const policyOf = (node: CremaNode) =>
  node.config.list().find(({ name }) => name === "maxmemory-policy").value;

/** Writes five times the limit. Returns the numbers of refused writes, and of acknowledged keys that are gone. */
async function overfill(node: CremaNode) {
  const stored: string[] = [];
  for (let at = 0; at < 5 * LIMIT.maxEntries; at++)
    await node.put(`key:${at}`, "v").then(
      () => stored.push(`key:${at}`),
      (error) => expect(error.code).toBe("CREMA_CAPACITY"),
    );
  const values = await Promise.all(stored.map((key) => node.consistentGet(key)));
  return {
    refused: 5 * LIMIT.maxEntries - stored.length,
    lost: values.filter((value) => value === null).length,
  };
}

test("a limit alone refuses writes", async () => {
  expect(await overfill((await open(LIMIT)).node)).toEqual({ refused: 80, lost: 0 });
});

test.each([
  [{}, {}],
  [{}, { preset: "cache" }],
])("in a cluster founded with %j, a joiner with a limit and %j evicts nothing", async (ofFounder, given) => {
  const { node, seeds } = await open(ofFounder);
  const joiner = await open({ seeds, ...LIMIT, ...given });
  await expect.poll(async () => (await node.status()).shards[0].voters.length, { timeout: 30_000 }).toBe(2);
  expect(policyOf(joiner.node)).toBe("noeviction");
  expect((await overfill(joiner.node)).lost).toBe(0);
  const isTold = joiner.lines.some((line) => line.includes("'crema config set "));
  expect(isTold).toBe(Object.keys(given).length > 0);
});

test("the founder's policy applies on a joiner, until an operator changes it", async () => {
  const { node, seeds, lines } = await open({ evictionPolicy: "lfu", ...LIMIT });
  expect(await overfill(node)).toMatchObject({ refused: 0 });
  expect(lines.filter((line) => line.includes("not in force"))).toEqual([]);
  const joiner = await open({ seeds });
  expect(policyOf(joiner.node)).toBe("allkeys-lfu");
  await joiner.node.config.set({ "maxmemory-policy": null });
  expect([node, joiner.node].map(policyOf)).toEqual(["noeviction", "noeviction"]);
});

test.each([{ preset: "store" }, { preset: "cache" }, {}])(
  "a founder with %j cannot restart with --eviction lru, until that is the cluster's policy",
  async (first) => {
    const dataDir = await testFolder();
    await (await open({ dataDir, ...first })).node.close();
    await expect(open({ dataDir, evictionPolicy: "lru" })).rejects.toThrow(
      "'crema config set maxmemory-policy allkeys-lru'",
    );
    const { node } = await open({ dataDir });
    await node.config.set({ "maxmemory-policy": "allkeys-lru" });
    await node.close();
    expect(policyOf((await open({ dataDir, evictionPolicy: "lru" })).node)).toBe("allkeys-lru");
  },
);

test.each([
  [{ preset: "cache" }, { evictionPolicy: "none" }, "noeviction"],
  [{ evictionPolicy: "lru" }, { evictionPolicy: "none" }, "noeviction"],
  [{ evictionPolicy: "lru" }, { preset: "store" }, "noeviction"],
  [{ evictionPolicy: "lru" }, {}, "allkeys-lru"],
])("a backup of a cluster with %j gives a founder with %j the policy %s", async (source, given, policy) => {
  const folder = await testFolder();
  const cache = await open({ ...source, backupTo: folder });
  await cache.node.put("key", "v");
  await cache.node.close();
  const { node } = await open({ ...given, restoreFrom: folder });
  expect([await node.consistentGet("key"), policyOf(node)]).toEqual(["v", policy]);
});
