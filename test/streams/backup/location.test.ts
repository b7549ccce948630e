/** Ownership, health and the end of a backup location, with nodes in this process. The scenario `faulty-bucket` covers faults in time. */
// @tier full-timing
import { randomBytes } from "node:crypto";
import { readdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { CremaClient } from "../../../src/crema-client.ts";
import { CremaNode, CremaReplica } from "../../../src/index.ts";
import { findArchivedState } from "../../../src/streams/backup/archive/archive-reader.ts";
import { openLocation } from "../../../src/streams/buckets/open-location.ts";
import { crema, testFolder } from "../../integration/durability/backup-process.ts";
import { waitUntil } from "../../integration/wait-until.ts";
import { freePorts } from "../../support/free-ports.ts";

async function open(options: object): Promise<CremaNode> {
  const node = await CremaNode.open({
    port: 0,
    httpPort: 0,
    shards: 2,
    backupIntervalMs: 3_600_000,
    ...options,
  });
  onTestFinished(() => node.close());
  return node;
}

const run = (node: CremaNode, ...argv: string[]) =>
  crema({ ready: { http: `127.0.0.1:${node.httpAddress?.port}` } }, ...argv);
const until = (what: string, holds: () => unknown) =>
  waitUntil(what, 20_000, async () => (await holds()) || null);
const backedUp = (node: CremaNode) =>
  until("a backup exists", async () => (await node.status()).backup?.ageMs);

async function location() {
  const folder = await testFolder();
  return { backupTo: folder, restoreFrom: folder };
}

/** One life of a cluster, which sets `key`. Resolves with the value that it found. */
async function life(options: object, value = "unused"): Promise<unknown> {
  const node = await open(options);
  const found = await node.get("key");
  await node.put("key", value);
  await node.stop();
  return found;
}

it("a copy that outlives the owner gets the location only by command, and earlier generations can be chosen", async () => {
  const options = await location();
  const { restoreFrom } = options;
  const owner = await open(options);
  await backedUp(owner);
  const copy = await open(options);
  await Promise.all([owner.put("key", "owner"), copy.put("key", "copy")]);
  await owner.stop();
  await until("the copy is refused", async () =>
    (await copy.status()).problems?.[0]?.includes("has written there since"),
  );
  expect(await life({ restoreFrom })).toBe("owner");
  expect(await run(copy, "backup", "now")).toMatchObject({
    code: 1,
    errors: expect.stringContaining("--take-over"),
  });
  expect(await run(copy, "backup", "now", "--take-over")).toMatchObject({ code: 0 });
  expect(await life({ restoreFrom })).toBe("copy");
  const earlier = await (await open({ restoreFrom, restoreGeneration: 1 })).getVersioned("key");
  expect(earlier?.value).toBe("owner");
  expect(earlier?.version).toBeGreaterThan((await copy.getVersioned("key"))?.version);
  expect(JSON.parse((await run(copy, "backup", "list", restoreFrom, "--json")).output).backups).toMatchObject(
    [
      { generation: 1, state: "ok" },
      { generation: 2, state: "ok", clusterId: copy.clusterId },
    ],
  );
});

it("a staging cluster continues its own location at each start, and never its source's", async () => {
  const [production, staging] = [await location(), await testFolder()];
  await life(production, "real");
  for (const value of ["first", "second"])
    expect(await life({ ...production, backupTo: staging }, value)).toBe("real");
  expect(await life({ restoreFrom: staging })).toBe("second");
  await expect(life({ ...production, restoreFrom: staging })).rejects.toThrow(
    /final backup failed.*not restored from/,
  );
});

it("a moment between two uploads is restored, with its eventual records", async () => {
  const options = await location();
  const node = await open(options);
  const write = (value: string) =>
    Promise.all([node.put("key", value), node.eventual("space").put("key", value)]);
  await backedUp(node);
  await write("wanted");
  const atMs = Date.now() + 400;
  await until("the moment has passed", () => Date.now() > atMs + 400);
  await write("later");
  expect(await run(node, "backup", "now")).toMatchObject({ code: 0 });
  const restored = await open({ restoreFrom: options.restoreFrom, restoreAt: new Date(atMs).toISOString() });
  expect([await restored.get("key"), await restored.eventual("space").get("key")]).toEqual([
    "wanted",
    "wanted",
  ]);
  await expect(open({ ...options, restoreAt: "yesterday" })).rejects.toThrow("not a past time");
});

it("a changed byte leads to a new full backup, and verification finds it and a lost last segment", async () => {
  const options = await location();
  const folder = options.backupTo;
  const segments = async () =>
    (await readdir(folder, { recursive: true }))
      .filter((name) => /^chains.+[/\\]\d{9}-.*\d$/.test(name))
      .sort()
      .map((name) => join(folder, name));
  const node = await open(options);
  await node.put("key", "kept");
  await backedUp(node);
  expect(await run(node, "backup", "verify", folder)).toMatchObject({ code: 0 });
  const [first] = await segments();
  await writeFile(
    first,
    (await readFile(first)).map((byte, at) => (at === 12 ? ~byte : byte)),
  );
  await node.stop();
  const restored = await open({ restoreFrom: folder });
  expect(await restored.get("key")).toBe("kept");
  await rm((await segments()).at(-1));
  const errors = expect.stringMatching(/is damaged.*the end of .* is missing/s);
  expect(await run(restored, "backup", "verify", folder)).toMatchObject({ code: 1, errors });
});

it("the time between two clusters is restored, unless the end of the first one's backup is lost", async () => {
  const options = await location();
  const { restoreFrom } = options;
  await life(options, "first");
  const restoreAt = new Date().toISOString();
  expect(await life({ restoreFrom, restoreAt })).toBe("first");
  const second = await open(options);
  await second.put("key", "second");
  await second.stop();
  const node = await open({ restoreFrom, restoreAt });
  expect(await node.get("key")).toBe("first");

  const names = await readdir(restoreFrom, { recursive: true });
  const last = names
    .filter((name) => /^chains[/\\]000001.+[/\\]\d{9}-/.test(name))
    .sort()
    .at(-1);
  await rm(join(restoreFrom, last));
  const errors = expect.stringMatching(/the end of chains.000001.* is missing/);
  expect(await run(node, "backup", "verify", restoreFrom)).toMatchObject({ code: 1, errors });
  await expect(findArchivedState(openLocation(restoreFrom, "", []), Date.parse(restoreAt))).rejects.toThrow(
    /is missing/,
  );
});

it("a full backup replaces one that holds much more than the data", async () => {
  const options = await location();
  const node = await open({ ...options, backupIntervalMs: 100 });
  const fulls = async () => (await readdir(join(options.backupTo, "heads"))).length;
  await backedUp(node);
  for (let at = 0; at < 64; at++) await node.put(`key:${at}`, "x".repeat(2 ** 20));
  expect(await run(node, "backup", "now")).toMatchObject({ code: 0 });
  const before = await fulls();
  await node.clear();
  await until("a full backup follows", async () => (await fulls()) > before);
});

it("a new first key alone restores what follows, and a missing key file never leads to plain backups", async () => {
  const [backupTo, dataDir, backupKeyFile] = [
    await testFolder(),
    await testFolder(),
    join(await testFolder(), "key"),
  ];
  const [old, next] = [0, 1].map(() => randomBytes(32).toString("base64"));
  for (const keys of [old, `${next}\n${old}`]) {
    await writeFile(backupKeyFile, keys, { mode: 0o600 });
    await life({ backupTo, dataDir, backupKeyFile }, keys === old ? "old" : "next");
  }
  await expect(life({ backupTo, dataDir })).rejects.toThrow("no --backup-key-file");
  await writeFile(backupKeyFile, next);
  expect(await life({ restoreFrom: backupTo, backupKeyFile })).toBe("next");
});

it("a fleet that stops stores the eventual records of every node, and any node reports a failing export", async () => {
  const options = await location();
  const first = await open(options);
  const joining = { ...options, seeds: [`127.0.0.1:${first.clusterAddress.port}`] };
  const changesTo = `tcp://127.0.0.1:${(await freePorts(1))[0]}`;
  const nodes = [first, ...(await Promise.all([open(joining), open({ ...joining, changesTo })]))];
  await first.keyspaces.create("space", { replicas: 1 });
  await backedUp(nodes[1]);
  await until("the export is reported", async () =>
    (await first.status()).problems?.join().includes("has stalled"),
  );
  const keys = Array.from({ length: 300 }, (_, at) => `key:${at}`);
  await Promise.all(keys.map((key, at) => nodes[at % 3].eventual("space").put(key, key.repeat(1_000))));
  await Promise.all(nodes.map((node) => node.stop()));
  const restored = (await open({ restoreFrom: options.restoreFrom })).eventual("space");
  for (const key of keys) expect(await restored.get(key)).toBe(key.repeat(1_000));
});

it("feeds and read replicas get the last writes, and follow the restored cluster", async () => {
  const [port] = await freePorts(1);
  const options = { ...(await location()), port };
  const node = await open({ ...options, shards: 3 });
  const client = await CremaClient.connect({ nodes: [`127.0.0.1:${port}`] });
  const replica = await CremaReplica.open({ replicaOf: [`127.0.0.1:${port}`] });
  onTestFinished(async () => void (await Promise.all([client.close(), replica.close()])));
  const feeds = [node.changes({ batchDelayMs: 60_000 }), client.changes()];
  await Promise.all(feeds.map((feed) => feed.next()));
  const seen: string[][] = [[], []];
  void Promise.allSettled(
    feeds.map(async (feed, at) => {
      for await (const { changes } of feed)
        seen[at].push(...changes.map(({ key, reason, shard }) => key ?? `${reason} ${shard}`));
    }),
  );
  await node.put("last", "1");
  await node.stop();
  expect([seen[0].includes("last"), seen[1].includes("last"), await replica.get("last")]).toEqual([
    true,
    true,
    "1",
  ]);
  await (await open(options)).put("next", "2");
  await until("both follow", async () => seen[1].includes("next") && (await replica.get("next")));
  await until("all old shards are discarded", () =>
    [0, 1, 2].every((shard) => seen[1].includes(`forked ${shard}`)),
  );
});
