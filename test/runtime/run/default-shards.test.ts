import { expect, it, onTestFinished } from "vitest";
import { CremaNode } from "../../../src/index.ts";
import { testFolder } from "../../integration/durability/backup-process.ts";
import { waitUntil } from "../../integration/wait-until.ts";

async function open(options) {
  const node = await CremaNode.open({ port: 0, ...options });
  onTestFinished(() => node.terminate());
  await node.waitUntilReady();
  return node;
}

const untilAutomatic = (node) =>
  waitUntil("the shards are automatic", 10_000, async () => (await node.reshardStatus()).autoShards);

it("a new cluster has one shard, and chooses their number", async () => {
  const node = await open({});
  await untilAutomatic(node);
  expect((await node.status()).shardCount).toBe(1);
});

it.each([1, 4])(
  "a cluster of %i fixed shards keeps them until a node asks for automatic ones",
  async (shards) => {
    const dataDir = await testFolder();
    await (await open({ dataDir, shards })).stop();
    const restarted = await open({ dataDir });
    // The mode would have been proposed at the first map, and so before this change.
    await restarted.config.set({ "slowlog-max-len": "64" });
    expect((await restarted.reshardStatus()).autoShards).toBe(false);
    expect((await restarted.status()).shardCount).toBe(shards);
    await restarted.stop();
    await untilAutomatic(await open({ dataDir, shards: "auto" }));
  },
);
