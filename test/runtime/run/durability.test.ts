/** The setting `durability`, on embedded nodes, which never get a default directory. */
import { describe, expect, it, onTestFinished } from "vitest";
import { CremaNode } from "../../../src/index.ts";
import { testFolder } from "../../integration/durability/backup-process.ts";
import { waitUntil } from "../../integration/wait-until.ts";
import { freePorts } from "../../support/free-ports.ts";

const REQUIRED = { code: "CREMA_DATA_DIR_REQUIRED" };

async function open(options = {}) {
  const node = await CremaNode.open({ port: 0, gossip: "local", ...options });
  onTestFinished(() => node.terminate());
  await node.waitUntilReady();
  return node;
}

const onDisk = async (options = {}) => open({ dataDir: await testFolder(), ...options });
const seedOf = (node) => ({ seeds: [node.clusterAddress] });
const storedDurability = async (node) =>
  (await node.config.list()).find(({ name }) => name === "durability").clusterValue;
const untilDurability = (node, value) =>
  waitUntil(`durability is ${value}`, 20_000, async () => (await storedDurability(node)) === value || null);
const problemsOf = async (node) => (await node.status()).problemList.map(({ kind }) => kind);

describe("a cluster whose founder has a data directory", () => {
  it("admits a node without one only if that holds no data, through any member", async () => {
    const founder = await onDisk();
    const gateway = await open({ ...seedOf(founder), weight: 0 });
    for (const member of [founder, gateway])
      for (const options of [{}, { inMemory: true }, { backupTo: await testFolder() }])
        await expect(open({ ...seedOf(member), ...options })).rejects.toMatchObject(REQUIRED);
    const { system, shards, problemList } = await founder.status();
    expect([system, ...shards].flatMap(({ wanted }) => wanted)).toEqual([founder.nodeId, founder.nodeId]);
    expect(problemList.filter(({ failsCheck }) => failsCheck)).toEqual([]);
  });

  it("stays durable after the founder has left, until an operator decides otherwise", async () => {
    const founder = await onDisk();
    const heir = await onDisk(seedOf(founder));
    await founder.leave();
    await expect(open(seedOf(heir))).rejects.toMatchObject(REQUIRED);
    await heir.config.set({ durability: "memory" });
    await open(seedOf(heir));
    await expect(heir.config.set({ durability: "tape" })).rejects.toThrow("'disk' or 'memory'");
  });

  it("refuses a join from either side before anything is given up", async () => {
    const [durable, volatile] = [await onDisk(), await open()];
    await durable.put("key", "value");
    const { clusterId } = volatile;
    await expect(volatile.join([durable.clusterAddress])).rejects.toMatchObject({
      ...REQUIRED,
      ambiguous: false,
    });
    await expect(durable.join([volatile.clusterAddress])).rejects.toMatchObject({
      ...REQUIRED,
      ambiguous: false,
    });
    expect(volatile.clusterId).toBe(clusterId);
    await volatile.put("still", "serving");
  });

  it("is not founded together with nodes in memory mode", async () => {
    const ports = await freePorts(2);
    const seeds = ports.map((port) => `127.0.0.1:${port}`);
    const durable = onDisk({ port: ports[0], seeds });
    await expect(open({ port: ports[1], seeds })).rejects.toMatchObject(REQUIRED);
    await onDisk({ port: ports[1], seeds });
    await untilDurability(await durable, "disk");
  });

  it("does not pass its durability on through a backup", async () => {
    const location = await testFolder();
    const source = await onDisk({ backupTo: location });
    await untilDurability(source, "disk");
    await source.put("key", "value");
    await source.stop();
    const restored = await open({ restoreFrom: location });
    expect(await (await open(seedOf(restored))).consistentGet("key")).toBe("value");
  });
});

describe("a cluster in memory", () => {
  it("stays there when a node with a data directory joins, and becomes durable when all have one", async () => {
    const founder = await open();
    const durable = await onDisk(seedOf(founder));
    const volatile = await open(seedOf(durable));
    expect(await storedDurability(durable)).toBeNull();
    await volatile.leave();
    await founder.leave();
    await untilDurability(durable, "disk");
  });

  it("reports its members when an operator makes it durable", async () => {
    const node = await open();
    await node.config.set({ durability: "disk" });
    expect(await problemsOf(node)).toContain("store-in-memory");
  });
});

describe("the preset store", () => {
  it("needs a data directory or inMemory", async () => {
    await expect(open({ preset: "store" })).rejects.toMatchObject(REQUIRED);
    await expect(open({ inMemory: true, dataDir: await testFolder() })).rejects.toThrow("mutually exclusive");
    for (const options of [{ inMemory: true }, { inMemory: true, backupTo: await testFolder() }]) {
      const founder = await open({ preset: "store", ...options });
      await open(seedOf(founder));
      await open({ ...seedOf(founder), preset: "store", weight: 0 });
      expect(await problemsOf(founder)).not.toContain("store-in-memory");
    }
  });

  it("comes back from its backups if it has no directory", async () => {
    const options = { preset: "store", inMemory: true, backupTo: await testFolder() };
    const first = await open(options);
    await first.put("key", "value");
    await first.stop();
    expect(await (await open(options)).consistentGet("key")).toBe("value");
  });
});

it("an eventual write without options survives a restart, unless its keyspace is in memory", async () => {
  const dataDir = await testFolder();
  const node = await open({ dataDir });
  await node.keyspaces.create("timed", { ttlMs: 3_600_000 });
  await node.keyspaces.create("volatile", { storage: "memory" });
  const names = ["plain", "timed", "volatile"];
  for (const name of names) await node.eventual(name).put("key", "value");
  await node.eventual("plain").counter("hits").add(3);
  await node.eventual("plain").set("online").add(["ann"]);
  await node.terminate();
  const restarted = await open({ dataDir });
  const values = await Promise.all(names.map((name) => restarted.eventual(name).get("key")));
  expect(values).toEqual(["value", "value", null]);
  expect(await restarted.eventual("plain").counter("hits").value()).toBe(3);
  expect(await restarted.eventual("plain").set("online").members()).toEqual(["ann"]);
});
