import { readFileSync } from "node:fs";
import { createConnection } from "node:net";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { Cluster, Redis } from "ioredis";
import { expect, it, onTestFinished } from "vitest";
import { CremaClient } from "../../../src/client-index.ts";
import { Authority } from "../../support/certificates.ts";
import { RespError } from "../../support/resp-client.ts";
import { newKey, SecretFile } from "../../support/secret-file.ts";
import { crema, testFolder } from "../durability/backup-process.ts";
import { freePorts, TestCluster } from "../harness.ts";
import { waitUntil } from "../wait-until.ts";
import { connect, connectTo, fill, kept, QUIET, untilLogged, untilSpread } from "./machines.ts";

const TWO = { ...QUIET, workers: "2" };

it("limits hold for the machine, and a nearly full directory loses no key to a new worker", async () => {
  const cluster = new TestCluster();
  const flags = { shards: "8", "max-entries": "1000", eviction: "lru", "data-dir": await testFolder() };
  const alone = cluster.launch({ ...QUIET, ...flags });
  await alone.untilReady();
  await fill(await connect(alone), 800);
  await alone.terminate();
  const machine = cluster.launch({ ...QUIET, ...flags, workers: "3" });
  await machine.untilReady();
  await untilSpread(machine, 3);
  const client = await connect(machine);
  expect(await kept(client, 800)).toBe(800);
  for (const limit of [1_000, 500]) {
    if (limit < 1_000) await client.ask("CONFIG", "SET", "max-entries", String(limit));
    await fill(client, 3_000);
    await waitUntil(
      `the machine holds ${limit} keys`,
      20_000,
      async () => Number(await client.ask("DBSIZE")) <= limit + 2,
    );
    expect(await client.ask("DBSIZE")).toBeGreaterThan(limit * 0.8);
  }
});

it("cluster clients see one node per machine, and direct clients reach the workers, with a secret", async () => {
  const cluster = new TestCluster();
  const secret = new SecretFile(newKey());
  const flags = { ...TWO, ...secret.flags, "key-hash": "crc16", "replication-factor": "1" };
  const first = cluster.launch(flags);
  await first.untilReady();
  await cluster.add(flags);
  await untilSpread(first, 4);
  const redis = new Cluster([{ host: "127.0.0.1", port: first.respPort }]);
  onTestFinished(() => redis.disconnect());
  const keys = Array.from({ length: 200 }, (_, at) => `key:${at}`);
  await Promise.all(keys.map((key) => redis.set(key, key)));
  expect(redis.nodes("master")).toHaveLength(2);
  const scanned: string[] = [];
  for (const node of redis.nodes("master")) {
    await node.cluster("SLOTS");
    for await (const page of node.scanStream()) scanned.push(...page);
  }
  expect(scanned.toSorted()).toEqual(keys.toSorted());
  const direct = await CremaClient.connect({ nodes: [first.ready.cluster], secretFile: secret.path });
  onTestFinished(() => direct.close());
  for (const key of keys.slice(0, 40)) expect(String(await direct.get(key))).toBe(key);
});

it("shards that are split are divided among the workers", async () => {
  const machine = new TestCluster().launch({ ...QUIET, workers: "3", shards: "2" });
  await machine.untilReady();
  const client = await connect(machine);
  await fill(client, 500);
  expect(await crema(machine, "reshard", "--shards", "8")).toMatchObject({ code: 0 });
  expect((await untilSpread(machine, 3)).shardCount).toBe(8);
  expect(await kept(client, 500)).toBe(500);
});

it("every worker exports the whole change stream on the shared port", async () => {
  const [port] = await freePorts(1);
  const machine = new TestCluster().launch({ ...TWO, "changes-port": String(port) });
  await machine.untilReady();
  await untilSpread(machine, 2);
  await fill(await connect(machine), 20);
  for (let count = 0; count < 2; count++) {
    const socket = createConnection(port, "127.0.0.1").setEncoding("latin1");
    let text = "";
    socket.on("data", (chunk) => {
      text += chunk;
    });
    socket.write('{"from":"snapshot"}\n');
    await waitUntil("all keys have arrived", 20_000, () => new Set(text.match(/key:\d+/g)).size === 20);
    socket.destroy();
  }
});

it("a user without rights cannot reach the other workers, and a deleted user is signed out on all", async () => {
  const machine = new TestCluster().launch(TWO);
  await machine.untilReady();
  const [admin, app] = [await connectTo(machine, 1), await connectTo(machine, 2)];
  await admin.ask("ACL", "SETUSER", "app", "on", ">word", "~*", "+@read");
  await app.ask("AUTH", "app", "word");
  for (const command of [
    "CLIENT KILL TYPE normal",
    "CLIENT LIST",
    "CONFIG SET maxclients 1",
    "ACL SETUSER app +@all",
  ])
    expect(await app.send(...command.split(" "))).toEqual(new RespError(expect.stringMatching(/^NOPERM/)));
  await admin.ask("ACL", "DELUSER", "app");
  await waitUntil("its connection is closed", 10_000, () => app.closed);
});

it("TLS works on the shared ports of every worker", async () => {
  const authority = new Authority(await testFolder(), "authority");
  const { cert, key } = authority.sign("node", "IP:127.0.0.1");
  const machine = new TestCluster().launch({
    ...TWO,
    "sentinel-port": "0",
    "resp-tls-cert": cert,
    "resp-tls-key": key,
    "server-cert": cert,
    "server-key": key,
  });
  await machine.untilReady();
  const ca = readFileSync(authority.cert);
  const workers = new Set<string>();
  const runIds = new Set<string>();
  const sentinels = [{ host: "127.0.0.1", port: Number(machine.ready.sentinel.split(":")[1]) }];
  for (let count = 0; count < 4; count++) {
    const redis = new Redis({
      name: "mymaster",
      sentinels,
      sentinelTLS: { ca },
      tls: { ca },
      enableTLSForSentinelMode: true,
    });
    runIds.add(/run_id:(\w+)/.exec(await redis.info("server"))[1]);
    workers.add(/crema_worker:(\d)/.exec(await redis.info("server"))?.[1] ?? "");
    redis.disconnect();
    const health = await crema(machine, "health", "--server-ca", authority.cert);
    expect(health).toMatchObject({ code: 0 });
  }
  expect([...workers].toSorted()).toEqual(["1", "2"]);
  expect(runIds.size).toBe(1);
});

it("backups, restores, the final automatic backup and the debug archive cover all workers", async () => {
  const cluster = new TestCluster();
  const [folder, location] = [await testFolder(), await testFolder()];
  const flags = { ...TWO, "backup-to": location, "restore-from": location };
  const machine = cluster.launch(flags);
  await machine.untilReady();
  await untilSpread(machine, 2);
  await untilLogged(machine, "completed the full backup");
  const client = await connect(machine);
  await fill(client, 300);
  await client.ask("RPUSH", "", "empty key");
  const file = join(folder, "all.crema");
  expect(await crema(machine, "backup", "--out", file)).toMatchObject({ code: 0 });
  await client.ask("FLUSHALL");
  expect(await crema(machine, "restore", "--in", file)).toMatchObject({ code: 0 });
  expect(await kept(client, 300)).toBe(300);
  const archive = join(folder, "debug.tar.gz");
  expect(await crema(machine, "debug", "--out", archive)).toMatchObject({ code: 0 });
  expect(
    gunzipSync(readFileSync(archive))
      .toString()
      .match(/worker-\d-process\.json/g)
      ?.toSorted(),
  ).toEqual(["worker-1-process.json", "worker-2-process.json"]);

  await fill(client, 500);
  expect(await machine.terminate()).toMatchObject({ code: 0 });
  const restored = cluster.launch(flags);
  await restored.untilReady();
  expect(await kept(await connect(restored), 500)).toBe(500);
  expect(await (await connect(restored)).ask("LPOP", "")).toBe("empty key");
});
