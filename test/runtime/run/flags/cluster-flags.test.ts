/** One node's flags cannot harm the cluster: it takes its options from the founder, and refuses a start that conflicts with them. */
// @tier main-timing
import { randomBytes } from "node:crypto";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { describe, expect, it, onTestFinished } from "vitest";
import { NODE_OPTIONS } from "../../../../src/foundation/config/option-table.ts";
import { DEFAULT_NODE_OPTIONS, type GivenNodeOptions } from "../../../../src/foundation/config/options.ts";
import { optionText, optionValue, STORED_OPTIONS } from "../../../../src/foundation/config/stored-options.ts";
import { CremaNode } from "../../../../src/index.ts";
import { RunningNode } from "../../../../src/runtime/run/running-node.ts";
import { ROOT } from "../../../architecture/imports.ts";
import { testFolder } from "../../../integration/durability/backup-process.ts";
import { TestCluster } from "../../../integration/harness.ts";
import { freePorts } from "../../../support/free-ports.ts";
import { RespClient } from "../../../support/resp-client.ts";

const BASE = { port: 0, shards: 1, gossip: "local" } as const;
const SOON = { timeout: 30_000 };

async function open(options: GivenNodeOptions = {}): Promise<CremaNode> {
  const node = await CremaNode.open({ ...BASE, ...options });
  onTestFinished(() => node.terminate());
  return node;
}

async function redisOf(node: CremaNode): Promise<RespClient> {
  const client = await RespClient.open(node.respAddress.port);
  onTestFinished(() => client.close());
  return client;
}

const settingOf = (node: CremaNode, setting: string) =>
  node.config.list().find(({ name }) => name === setting)?.value;

const namesWith = (scope: string) =>
  Object.entries(NODE_OPTIONS).flatMap(([name, spec]) => (spec.scope === scope ? name : []));

describe("every option", () => {
  it("is in the manual's table if, and only if, it is not the machine's", () => {
    const guide = readFileSync(join(ROOT, "docs/guides/cluster-settings.md"), "utf8");
    const section = guide.split("## Options of the cluster")[1].split("\n## ")[0];
    const firstCells = section.match(/^\| `--.*?\|/gm).join();
    const flags = Object.values(NODE_OPTIONS).flatMap(({ scope, flag }) =>
      scope === "machine" ? [] : `--${flag}`,
    );
    expect(firstCells.match(/--[\w-]+/g).sort()).toEqual(flags.sort());
  });

  it("of the cluster is inherited and binds a join and a restart, and no other is inherited", async () => {
    const [backupTo, elsewhere, dataDir, ownDir] = await Promise.all([1, 2, 3, 4].map(testFolder));
    const seedFile = join(elsewhere, "seeds");
    const [founderPort, port] = await freePorts(2);
    writeFileSync(seedFile, `127.0.0.1:${founderPort}\n`);
    /** For each option the founder's value, and options that conflict with it. */
    const samples = {
      preset: ["store", { preset: "cache" }],
      evictionPolicy: ["volatile-ttl", { evictionPolicy: "lru" }],
      idleTtlMs: [3_600_000, { idleTtlMs: 1_000 }],
      eventualKeys: [["größe,%:=sizes"], { eventualKeys: [] }],
      fsync: ["interval:50", { fsync: "never" }],
      readLeases: [true, { readLeases: false }],
      deadGraceMs: [60_000, { deadGraceMs: 0 }],
      autoRecoverMs: [120_000, { autoRecoverMs: 1_000 }],
      trustSeedProvider: [true, { trustSeedProvider: false }],
      changeRetentionMs: [7_200_000, { changeRetentionMs: 10_000 }],
      backupTo: [backupTo, { backupTo: elsewhere }],
      backupEndpoint: ["http://127.0.0.1:1", { backupTo, backupEndpoint: "http://127.0.0.1:2" }],
      backupIntervalMs: [500, { backupIntervalMs: 3_600_000 }],
      backupFullIntervalMs: [7_200_000, { backupFullIntervalMs: 1_000 }],
      backupRetentionMs: [172_800_000, { backupRetentionMs: 1_000 }],
      restorePartialAfterMs: [600_000, { restorePartialAfterMs: 1_000 }],
    };
    expect(Object.keys(samples).sort()).toEqual(namesWith("cluster").sort());
    const chosen = Object.fromEntries(Object.entries(samples).map(([name, [value]]) => [name, value]));
    const founding = { shards: 2, keyHash: "crc16", replicationFactor: 1 } as const;
    const seeds = [`file:${seedFile}`];
    const founder = await open({
      ...chosen,
      ...founding,
      seeds,
      port: founderPort,
      dataDir,
      bootstrap: "force",
      zone: "a",
    });

    const own = { ...BASE, port, seeds, dataDir: ownDir };
    const expectRefusals = async (): Promise<void> => {
      for (const [name, [, conflicting]] of Object.entries(samples))
        await expect(CremaNode.open({ ...own, ...conflicting }), name).rejects.toMatchObject({
          code: "CREMA_CLUSTER_MISMATCH",
          message: expect.stringMatching(`^--${NODE_OPTIONS[name].flag} .* conflicts with .*'crema config `),
        });
    };
    await expectRefusals();
    expect((await founder.status()).members.filter(({ state }) => state === "alive")).toHaveLength(1);

    const joiner = await RunningNode.open({ ...own, replicationFactor: 5 }, {});
    onTestFinished(() => joiner.node.close());
    for (const name of STORED_OPTIONS.values()) expect(joiner.node.options[name], name).toEqual(chosen[name]);
    expect(joiner.settings.config()).toEqual(
      expect.arrayContaining([
        expect.objectContaining({ name: "preset", value: "store" }),
        expect.objectContaining({ name: "maxmemory-policy", value: "volatile-ttl" }),
      ]),
    );
    for (const name of namesWith("machine"))
      expect(joiner.node.options[name], name).toEqual({ ...DEFAULT_NODE_OPTIONS, ...own }[name]);
    expect(joiner.node.control.map).toMatchObject({ shardCount: 2, keyHash: "crc16", replicationFactor: 1 });
    await joiner.shutdown.stop();

    await expectRefusals();
    const same = await open({ ...own, ...chosen, backupTo: `${backupTo}/` });
    expect(same.nodeId).toBe(joiner.node.nodeId);
  }, 120_000);
});

describe("a flag that the founder lacks", () => {
  it.each([
    { idleTtlMs: 1_000 },
    { eventualKeys: ["a=b"] },
    { fsync: "never" },
    { evictionPolicy: "lru" },
  ] as const)("%j is refused on a joiner, and at the founder's restart", async (flag) => {
    const dataDir = await testFolder();
    const founder = await open({ dataDir });
    await founder.put("key", "value");
    const seeds = [founder.clusterAddress];
    const refusal = { code: "CREMA_CLUSTER_MISMATCH" };
    await expect(open({ seeds, dataDir: await testFolder(), ...flag })).rejects.toMatchObject(refusal);
    await founder.stop();
    await expect(open({ dataDir, ...flag })).rejects.toMatchObject(refusal);
    expect(await (await open({ dataDir })).consistentGet("key")).toBe("value");
  });

  it("is accepted on a node that was down while the setting changed", async () => {
    const founder = await open({ dataDir: await testFolder(), replicationFactor: 1 });
    const [port] = await freePorts(1);
    const own = { port, seeds: [founder.clusterAddress], dataDir: await testFolder(), weight: 0 };
    await (await open(own)).terminate();
    await founder.config.set({ "idle-ttl": "1h" });
    const returned = await open({ ...own, idleTtlMs: 3_600_000 });
    await expect.poll(() => settingOf(returned, "idle-ttl"), SOON).toBe("1h");
  });
});

it("a machine with workers exits with 2 for a conflicting flag", async () => {
  const founder = await open();
  const seed = `127.0.0.1:${founder.clusterAddress.port}`;
  const machine = new TestCluster().launch({ seed, workers: "2", "idle-ttl": "1s" });
  expect(await machine.exited).toMatchObject({ code: 2 });
  expect(machine.lines.join("\n")).toContain("--idle-ttl 1s conflicts with the cluster");
});

describe("an operator", () => {
  it("begins and ends the removal of idle keys on running nodes", async () => {
    const node = await open();
    await node.put("idle", "v");
    await node.put("used", "v");
    await node.config.set({ "idle-ttl": "1s" });
    await expect
      .poll(
        async () => [await node.consistentGet("used"), node.metrics().counters.cache_idle_expirations_total],
        SOON,
      )
      .toEqual(["v", 1]);
    await node.config.set({ "idle-ttl": null });
    // Nothing announces that a key has not been removed.
    await pause(2_500);
    expect(await node.consistentGet("used")).toBe("v");
  });

  it("binds keys to an eventual keyspace on all nodes", async () => {
    const founder = await open({ respPort: 0 });
    const joiner = await open({ respPort: 0, seeds: [founder.clusterAddress] });
    const [first, second] = await Promise.all([founder, joiner].map(redisOf));
    await first.ask("SET", "flag:a", "in a shard");
    await founder.config.set({ "eventual-keys": "flag:=flags" });
    await first.ask("SET", "flag:a", "on");
    await expect.poll(() => second.ask("GET", "flag:a"), SOON).toBe("on");
    expect(await joiner.consistentGet("flag:a")).toBe("in a shard");
  });

  it("changes when the disks of all nodes sync", async () => {
    const founder = await open({ dataDir: await testFolder(), fsync: "never" });
    const joiner = await open({ dataDir: await testFolder(), respPort: 0, seeds: [founder.clusterAddress] });
    await joiner.waitUntilReady();
    await founder.leave();
    const client = await redisOf(joiner);
    const syncsOfWrites = async (): Promise<number> => {
      const before = joiner.metrics().counters.store_syncs_total;
      for (let at = 0; at < 50; at++) await joiner.put("key", `${at}`);
      return joiner.metrics().counters.store_syncs_total - before;
    };
    expect(await syncsOfWrites()).toBeLessThan(25);
    await joiner.config.set({ fsync: "always" });
    expect(await client.ask("CONFIG", "GET", "appendfsync")).toEqual(["appendfsync", "always"]);
    expect(await syncsOfWrites()).toBeGreaterThanOrEqual(50);
  });

  it("is told which flags would fail the next start, and cannot store an invalid value or a location", async () => {
    const node = await open({ idleTtlMs: 3_600_000 });
    await node.config.set({ "idle-ttl": "7200" });
    expect((await node.status()).problemList.map(({ text }) => text).join()).toMatch(
      /--idle-ttl 1h is not in force: the cluster setting idle-ttl is 2h.*a start with it is refused/,
    );
    for (const [name, value] of Object.entries({
      "idle-ttl": "1ms",
      "dead-grace": "soon",
      fsync: "sometimes",
      "eventual-keys": "%=",
      "trust-seed-provider": "maybe",
      "backup-to": await testFolder(),
      "backup-endpoint": null,
    }))
      await expect(node.config.set({ [name]: value }), name).rejects.toThrow(name);
  });

  it("moves the backups by unsetting their location and starting one node with another", async () => {
    const [before, after] = await Promise.all([testFolder(), testFolder()]);
    const founder = await open({ backupTo: before });
    await founder.put("key", "value");
    await founder.config.set({ "backup-to": null });
    const joiner = await open({ seeds: [founder.clusterAddress], backupTo: after, backupIntervalMs: 200 });
    expect(settingOf(founder, "backup-interval")).toBe("200ms");
    await joiner.leave();
    await founder.stop();
    expect(await (await open({ restoreFrom: after })).consistentGet("key")).toBe("value");
  });
});

describe("backups", () => {
  it("go on through a node that has only a seed", async () => {
    const backupTo = await testFolder();
    const founder = await open({ backupTo });
    const joiner = await open({ seeds: [founder.clusterAddress] });
    await founder.leave();
    await joiner.put("key", "value");
    await joiner.stop();
    expect(await (await open({ restoreFrom: backupTo })).consistentGet("key")).toBe("value");
  });

  it("that a node with a key has asked for are never written by one without", async () => {
    const [backupTo, backupKeyFile] = [await testFolder(), join(await testFolder(), "key")];
    writeFileSync(backupKeyFile, randomBytes(32).toString("base64"), { mode: 0o600 });
    const keyless = await open();
    await open({ seeds: [keyless.clusterAddress], weight: 0, backupTo, backupKeyFile });
    await expect
      .poll(async () => (await keyless.status()).backup?.problem, SOON)
      .toContain("no --backup-key-file");
    expect(readdirSync(backupTo)).toEqual([]);
  });

  it("bring the options of their cluster, except its location and disks, and those that the new founder has", async () => {
    const backupTo = await testFolder();
    const options = { idleTtlMs: 3_600_000, eventualKeys: ["flag:=flags"], fsync: "never", backupTo };
    await (await open(options)).stop();
    const restored = await open({ restoreFrom: backupTo, idleTtlMs: 0 });
    const settings = ["idle-ttl", "eventual-keys", "fsync", "backup-to"].map((name) =>
      settingOf(restored, name),
    );
    expect(settings).toEqual(["0", "flag:=flags", "always", ""]);
  });
});

it("a restore into a running cluster brings it no option that could delete or hide its keys", async () => {
  const running = await RunningNode.open(BASE, {});
  onTestFinished(() => running.shutdown.terminate());
  const values = {
    "idle-ttl": "1s",
    "eventual-keys": "a=b",
    "read-leases": "?",
    preset: "store idle-ttl=1s",
  };
  const entries = Object.entries(values).map(([name, value]) => ({ kind: "config", name, value }) as const);
  await running.settings.restore(entries, { overwrites: true, keptUser: null }, "by a test");
  expect(running.node.options).toMatchObject({ idleTtlMs: 0, eventualKeys: [], readLeases: false });
});

it("bindings that mean the same have one text, in which longer prefixes come first", () => {
  const text = optionText("eventualKeys", ["b=2", "ab=1", "a=0", "ac=never"]);
  expect(text).toBe(optionText("eventualKeys", ["ab=1", "a=0", "b=2"]));
  expect(optionValue("eventualKeys", text)).toEqual(["b=2", "ab=1", "a=0"]);
});
