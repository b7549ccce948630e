/** A read replica, a Redis replica and backups follow real nodes through splits under load. */
// @tier long
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { Redis } from "ioredis";
import { expect, it, onTestFinished } from "vitest";
import { lacksPrograms } from "../support/requirements.ts";
import { crema, redisAt, testFolder } from "./durability/backup-process.ts";
import { TestCluster } from "./harness.ts";
import { NodeProcess } from "./node-process.ts";
import { waitUntil } from "./wait-until.ts";

const ACCOUNTS = Array.from({ length: 24 }, (_, at) => `account:${at}`);
const FILLERS = Array.from({ length: 5_000 }, (_, at) => `filler:${at}`);

async function startRedisReplica({ respPort }: NodeProcess): Promise<Redis> {
  const folder = await testFolder();
  const path = join(folder, "socket");
  const flags = [
    "--port",
    "0",
    "--unixsocket",
    path,
    "--dir",
    folder,
    "--replicaof",
    "127.0.0.1",
    `${respPort}`,
  ];
  const server = spawn("redis-server", flags, { stdio: "ignore" });
  const exited = once(server, "exit");
  const redis = new Redis({ path, maxRetriesPerRequest: 100 }).on("error", () => undefined);
  onTestFinished(async () => {
    redis.disconnect();
    server.kill("SIGKILL");
    await exited;
  });
  await waitUntil("Redis has loaded", 30_000, async () => (await redis.info()).includes("link_status:up"));
  return redis;
}

/** Checks that `redis` has all keys and whole transfers, and returns the number of transfers. */
async function transfersIn(redis: Redis): Promise<number> {
  const [count, ...balances] = (await redis.mget("count", ...ACCOUNTS)).map(Number);
  expect(balances.reduce((sum, each) => sum + each)).toBe(0);
  expect(await redis.dbsize()).toBe(FILLERS.length + ACCOUNTS.length + 1);
  return count;
}

it.skipIf(lacksPrograms("redis-server"))(
  "replicas and backups continue through splits without a new copy",
  async () => {
    const location = await testFolder();
    const nodes = await new TestCluster().start(5, { shards: "1", "backup-to": location });
    const source = redisAt(nodes[0]);
    await source.mset([...FILLERS, ...ACCOUNTS, "count"].flatMap((key) => [key, "0"]));
    const flags = {
      shards: "",
      port: "",
      "replica-of": nodes[1].ready.cluster,
      "data-dir": await testFolder(),
    };
    const replica = new NodeProcess("replica", flags);
    onTestFinished(() => replica.kill());
    await waitUntil("the replica is ready", 30_000, () => replica.isReady);
    const followers = [redisAt(replica), await startRedisReplica(nodes[2])];
    // A second copy would replace this key.
    await followers[1].config("SET", "replica-read-only", "no");
    await followers[1].multi().select(1).set("local", "1").select(0).exec();

    let transfers = 0;
    let isOver = false;
    const load = (async () => {
      for (; !isOver; transfers++) {
        const [from, to] = [transfers, 7 * transfers + 3].map((at) => ACCOUNTS[at % ACCOUNTS.length]);
        await source.multi().decrby(from, 5).incrby(to, 5).incr("count").exec();
        for (const follower of followers) await transfersIn(follower);
      }
    })();
    const file = join(await testFolder(), "backup.crema");
    const commands = Promise.all([
      crema(nodes[0], "reshard", "--shards", "8"),
      crema(nodes[1], "backup", "--out", file),
    ]).finally(() => {
      isOver = true;
    });
    const [ends] = await Promise.all([commands, load]);
    expect(ends).toMatchObject([{ code: 0 }, { code: 0, errors: "" }]);
    for (const follower of followers)
      await waitUntil(
        "it has all transfers",
        10_000,
        async () => (await transfersIn(follower)) === transfers,
      );
    expect(await replica.httpText("/metrics")).toContain("crema_read_replica_snapshots_total 1\n");
    expect(await followers[1].info("keyspace")).toContain("db1:keys=1");

    const [fromFile] = await new TestCluster().start(1, { shards: "3" });
    expect(await crema(fromFile, "restore", "--in", file)).toMatchObject({ code: 0, errors: "" });
    await transfersIn(redisAt(fromFile));
    await Promise.all(nodes.map((node) => node.terminate()));
    const [fromLocation] = await new TestCluster().start(1, { shards: "2", "restore-from": location });
    expect(await transfersIn(redisAt(fromLocation))).toBe(transfers);
  },
);
