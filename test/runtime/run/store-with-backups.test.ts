/** A store with backups uses its disk. One that is told to stay in memory acknowledges writes only while it can back them up. */
// @tier main-timing
import { randomBytes } from "node:crypto";
import { mkdirSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { CremaClient } from "../../../src/client-index.ts";
import { CremaNode, type GivenNodeOptions } from "../../../src/index.ts";
import { testFolder } from "../../integration/durability/backup-process.ts";
import { TestCluster } from "../../integration/harness.ts";
import { RespClient } from "../../support/resp-client.ts";

const STORE = { preset: "store", inMemory: true } as const;
const SOON = { timeout: 30_000 };
const REFUSED = { code: "CREMA_STORE_UNWRITABLE", ambiguous: false };

async function open(options: GivenNodeOptions): Promise<CremaNode> {
  const node = await CremaNode.open({
    port: 0,
    shards: 2,
    gossip: "local",
    drainTimeoutMs: 2_000,
    ...options,
  });
  onTestFinished(() => node.terminate());
  return node;
}

/** Returns a location, which can be taken away and brought back. */
async function location() {
  const path = join(await testFolder(), "backups");
  mkdirSync(path);
  return {
    path,
    lose: () => renameSync(path, `${path}.away`),
    regain: () => renameSync(`${path}.away`, path),
  };
}

const outcomeOf = (write: Promise<unknown>): Promise<string> =>
  write.then(
    () => "stored",
    ({ code }) => code,
  );

it("an embedded store with backups needs a directory", async () => {
  await expect(open({ preset: "store", backupTo: await testFolder() })).rejects.toMatchObject({
    code: "CREMA_DATA_DIR_REQUIRED",
  });
});

it("a store in memory refuses every kind of write while its location is gone, serves reads, and resumes", async () => {
  const backups = await location();
  const founder = await open({ ...STORE, backupTo: backups.path });
  await founder.put("kept", "v");
  const joiner = await open({ seeds: [founder.clusterAddress], respPort: 0 });
  const [redis, client] = await Promise.all([
    RespClient.open(joiner.respAddress.port),
    CremaClient.connect({ nodes: [joiner.clusterAddress] }),
  ]);
  onTestFinished(() => redis.close());
  onTestFinished(() => client.close());
  backups.lose();
  for (const node of [founder, joiner])
    await expect.poll(() => outcomeOf(node.eventual("flags").put("probe", "v")), SOON).not.toBe("stored");
  for (const api of [founder, joiner, client])
    await expect(api.put("lost", "v")).rejects.toMatchObject(REFUSED);
  const pairs = ["a", "b", "c", "d", "e", "f"].flatMap((key) => [key, "v"]);
  for (const command of [
    ["SET", "lost", "v"],
    ["DEL", "kept"],
    ["MSET", ...pairs],
    ["LPUSH", "list", "v"],
    ["EVAL", "return redis.call('del', KEYS[1])", "1", "kept"],
    ["FLUSHALL"],
  ])
    expect(await redis.send(...command), command[0]).toMatchObject({
      message: expect.stringMatching(/^MISCONF/),
    });
  expect(await redis.ask("MGET", "kept", "lost", "a", "b", "c")).toEqual(["v", null, null, null, null]);
  expect((await joiner.status()).backup.problem).toContain("takes no writes");

  backups.regain();
  await expect.poll(() => outcomeOf(joiner.put("late", "v")), SOON).toBe("stored");
  await Promise.all([founder.stop(), joiner.stop()]);
  const restored = await open({ ...STORE, backupTo: backups.path });
  expect([await restored.consistentGet("kept"), await restored.consistentGet("late")]).toEqual(["v", "v"]);
}, 90_000);

it("a store in memory takes not even a first write if its location belongs to a running cluster", async () => {
  const backupTo = await testFolder();
  const owner = await open({ backupTo });
  await expect.poll(async () => (await owner.status()).backup.ageMs, SOON).not.toBeNull();
  const copy = await open({ ...STORE, backupTo });
  await expect(copy.put("key", "v")).rejects.toMatchObject(REFUSED);
  await copy.config.set({ "backups-expected": "no" });
  await copy.put("key", "v");
});

it("a member that can write the backups takes over from one that cannot", async () => {
  const [backupTo, backupKeyFile] = [await testFolder(), join(await testFolder(), "key")];
  writeFileSync(backupKeyFile, randomBytes(32).toString("base64"), { mode: 0o600 });
  const founder = await open({ ...STORE, backupTo, backupKeyFile });
  const seeds = [founder.clusterAddress];
  const keyless = await open({ seeds });
  await founder.leave();
  await expect.poll(() => outcomeOf(keyless.put("key", "v")), SOON).toBe(REFUSED.code);
  await Promise.all([1, 2].map(() => open({ seeds: [keyless.clusterAddress], backupKeyFile })));
  await expect.poll(() => outcomeOf(keyless.put("key", "v")), SOON).toBe("stored");
}, 90_000);

it("a joiner whose location does not work stops no writes", async () => {
  const founder = await open(STORE);
  await open({ seeds: [founder.clusterAddress], backupTo: join(await testFolder(), "missing") });
  await expect.poll(async () => (await founder.status()).backup?.problem, SOON).toContain("failed");
  await founder.put("key", "v");
});

it("a stop without time for the final backup fails", async () => {
  const node = await open({ ...STORE, backupTo: await testFolder(), drainTimeoutMs: 0 });
  await expect(node.stop()).rejects.toThrow("the final backup failed");
});

it.each(["1", "2"])(
  "crema-node with %s workers exits with 1, and says why, if the last backup of a store in memory fails",
  async (workers) => {
    const backups = await location();
    const flags = {
      preset: "store",
      "in-memory": "true",
      "backup-to": backups.path,
      "drain-timeout": "2s",
      workers,
    };
    const node = new TestCluster().launch(flags);
    await node.untilReady();
    backups.lose();
    expect(await node.terminate()).toMatchObject({ code: 1 });
    expect(node.lines.join("\n")).toContain("the final backup failed");
  },
);
