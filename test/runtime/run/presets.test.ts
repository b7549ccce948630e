/** Presets on real nodes in this process: what reaches a node that joins, and what overrides it. */
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { CremaNode } from "../../../src/index.ts";
import { derivedMemoryLimit } from "../../../src/network/net/data-memory.ts";
import { testFolder } from "../../integration/durability/backup-process.ts";
import { waitUntil } from "../../integration/wait-until.ts";
import { freePorts } from "../../support/free-ports.ts";
import { RespClient } from "../../support/resp-client.ts";

const MIB = 1024 * 1024;

async function open(options = {}, hooks = {}) {
  const node = await CremaNode.open({ port: 0, respPort: 0, ...options }, hooks);
  onTestFinished(() => node.terminate());
  await node.waitUntilReady();
  return node;
}

const joinTo = (seed, options = {}, hooks = {}) => open({ seeds: [seed.clusterAddress], ...options }, hooks);

async function parameters(node) {
  const values = await node.config.list();
  return Object.fromEntries(
    values.map(({ name, value, origin, clusterValue }) => [
      name,
      `${value} (${origin ?? (clusterValue === null ? "default" : "cluster")})`,
    ]),
  );
}

async function problems(node, kind) {
  return (await node.status()).problemList.filter((each) => each.kind === kind);
}

describe("a preset", () => {
  it("reaches a node that has only a seed, with the founder's changes, also after the founder has left", async () => {
    const founder = await open({ preset: "cache", readLeases: true, maxMemoryBytes: 64 * MIB });
    const second = await joinTo(founder);
    await waitUntil("the shards are automatic", 10_000, async () =>
      expect((await second.reshardStatus()).autoShards).toBe(true),
    );
    await founder.leave();
    const third = await joinTo(second, {}, { ownsMachine: true });
    const limit = (isEmbedded) => derivedMemoryLimit({ workers: 1, hasDisk: false, isEmbedded });
    expect(await parameters(third)).toMatchObject({
      preset: "cache (cluster)",
      maxmemory: `${limit(false)} (preset cache)`,
      "maxmemory-policy": "allkeys-lfu (preset cache)",
      "cluster-enabled": "no (default)",
      "read-leases": "yes (cluster)",
    });
    expect((await parameters(second)).maxmemory).toBe(`${limit(true)} (preset cache)`);
    const client = await RespClient.open(third.respAddress.port);
    onTestFinished(() => client.close());
    expect(await client.send("CLUSTER", "SLOTS")).toMatchObject({
      message: expect.stringContaining("disabled"),
    });
    const status = await third.status();
    expect(status.shardCount).toBe(1);
    expect(status.differences).toBeUndefined();
  });

  it("makes CONFIG SET hold on all nodes, because Redis clients see one server", async () => {
    const founder = await open({ preset: "cache" });
    const other = await joinTo(founder);
    const client = await RespClient.open(other.respAddress.port);
    onTestFinished(() => client.close());
    await client.send("CONFIG", "SET", "notify-keyspace-events", "Ex", "maxclients", "77");
    const values = await parameters(founder);
    expect(values["notify-keyspace-events"]).toBe("xE (cluster)");
    expect(values.maxclients).not.toMatch(/^77 /);
  });

  it("yields to a flag of a machine, and both yield to a cluster setting", async () => {
    const founder = await open({ preset: "cache", shards: 2 });
    const other = await joinTo(founder, { maxMemoryBytes: 64 * MIB });
    expect((await founder.status()).shardCount).toBe(2);
    const before = {
      maxmemory: `${64 * MIB} (--max-memory ${64 * MIB})`,
      "maxmemory-policy": "allkeys-lfu (preset cache)",
    };
    expect(await parameters(other)).toMatchObject(before);
    await founder.config.set({ maxmemory: "8mb", "maxmemory-policy": "noeviction" });
    expect(await parameters(other)).toMatchObject({
      maxmemory: `${8 * MIB} (cluster)`,
      "maxmemory-policy": "noeviction (cluster)",
    });
    await founder.config.set({ maxmemory: null, "maxmemory-policy": null });
    expect(await parameters(other)).toMatchObject(before);
    const plain = await joinTo(founder);
    await founder.config.set({ preset: null });
    expect(await parameters(plain)).toMatchObject({ maxmemory: "0 (default)", preset: "none (default)" });
    await expect(founder.config.set({ preset: "fast" })).rejects.toThrow("'cache' or 'store'");
  });

  it("of the cluster refuses a node that names another one", async () => {
    const founder = await open({ preset: "store", inMemory: true });
    await expect(joinTo(founder, { preset: "cache" })).rejects.toThrow(
      "--preset cache conflicts with the cluster, whose setting preset is store",
    );
  });

  it("of a node that joins does not become the cluster's", async () => {
    const founder = await open({ shards: 1 });
    const other = await joinTo(founder, { preset: "cache" });
    expect((await parameters(other)).preset).toBe("cache (--preset cache)");
    expect((await parameters(founder)).preset).toBe("none (default)");
  });

  it("survives a restart from disk, and a restore by a founder with another preset", async () => {
    const folder = await testFolder();
    const [port] = await freePorts(1);
    const options = { port, dataDir: join(folder, "data"), backupTo: await testFolder() };
    await (await open({ ...options, preset: "store", bootstrap: "force" })).stop();
    const restarted = await open(options);
    expect((await parameters(restarted))["maxmemory-policy"]).toBe("noeviction (preset store)");
    await restarted.put("key", "value");
    await restarted.stop();
    const restored = await open({ preset: "cache", restoreFrom: options.backupTo });
    expect(await restored.consistentGet("key")).toBe("value");
    expect((await parameters(restored)).preset).toBe("store (cluster)");
  });
});

describe("the founder's choices", () => {
  it("survive its own call of join, and yield to another preset only by force", async () => {
    const [store, plain, cache] = await Promise.all([
      open({ preset: "store", inMemory: true }),
      open(),
      open({ preset: "cache" }),
    ]);
    await store.join([plain.clusterAddress]);
    await expect(cache.join([store.clusterAddress])).rejects.toThrow("has the preset cache");
    await cache.join([store.clusterAddress], 10_000, { force: true });
    for (const node of [store, plain, cache])
      expect((await parameters(node))["maxmemory-policy"]).toBe("noeviction (preset store)");
  });

  it("of limits for automatic shards return with a backup, unless the new founder has its own", async () => {
    const location = await testFolder();
    const source = await open({ shardsMin: 2, backupTo: location });
    await waitUntil(
      "the shards are automatic",
      10_000,
      async () => (await source.reshardStatus()).autoShards,
    );
    await source.put("key", "value");
    await source.stop();
    const fixed = await open({ restoreFrom: location, shards: 4 });
    expect((await fixed.reshardStatus()).autoShards).not.toBe(true);
    const restored = await open({ restoreFrom: location });
    await waitUntil("the shards have split", 30_000, async () => (await restored.status()).shardCount === 2);
    expect(await restored.consistentGet("key")).toBe("value");
    expect(await problems(restored, "backups-stopped")).toEqual([]);
  });

  it("include backups, whose end is a problem until an operator accepts it", async () => {
    const founder = await open({ shards: 1, backupTo: await testFolder() });
    const other = await joinTo(founder);
    await founder.leave();
    expect(await problems(other, "backups-stopped")).toEqual([]);
    await other.config.set({ "backup-to": null });
    expect(await problems(other, "backups-stopped")).toMatchObject([{ failsCheck: true }]);
    await other.config.set({ "backups-expected": null });
    expect(await problems(other, "backups-stopped")).toEqual([]);
  });
});

describe("the derived memory limit", () => {
  it("is a note when the nodes of one machine count on more than its memory", async () => {
    const founder = await open({ preset: "cache" });
    await joinTo(founder);
    expect(await problems(founder, "memory-overcommitted")).toEqual([]);
    const owner = await joinTo(founder, {}, { ownsMachine: true });
    expect(await problems(owner, "memory-overcommitted")).toMatchObject([
      { failsCheck: false, nodes: { length: 3 } },
    ]);
    await owner.config.set({ maxmemory: "64mb" });
    expect(await problems(owner, "memory-overcommitted")).toEqual([]);
  });

  const use = { workers: 1, hasDisk: false, isEmbedded: false };
  it.each([
    ["follows the manual's rule", use, 896, 256],
    ["leaves room for the log of a disk", { ...use, hasDisk: true }, 1_152, 256],
    ["leaves room for each worker", { ...use, workers: 2 }, 1_408, 256],
    ["is a quarter for an embedded node", { ...use, isEmbedded: true }, 896, 64],
    ["is an eighth of a container that is too small for the rule", use, 512, 64],
  ])("%s", (_, use, containerMib, limitMib) => {
    const limits = { heap: 512 * MIB, container: containerMib * MIB, machine: 16_384 * MIB };
    expect(derivedMemoryLimit(use, limits)).toBe(limitMib * MIB);
  });
});
