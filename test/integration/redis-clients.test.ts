/**
 * Redis' own programs and the two common client libraries, against a node that is not the leader of most keys.
 */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { Redis } from "ioredis";
import { createClient, createCluster } from "redis";
import { expect, it } from "vitest";
import { lacksPrograms } from "../support/requirements.ts";
import { leaderCounts, TestCluster } from "./harness.ts";
import type { NodeProcess } from "./node-process.ts";
import { waitUntil } from "./wait-until.ts";

it.skipIf(lacksPrograms("redis-benchmark"))(
  "redis-benchmark ends without an error against a follower",
  async () => {
    const cluster = new TestCluster();
    const nodes = await cluster.start(3);
    const follower = await leastLeading(cluster, nodes);
    const argv = [
      "-p",
      String(follower.respPort),
      "-t",
      "set,get",
      "-n",
      "20000",
      "-c",
      "50",
      "-P",
      "16",
      "-q",
    ];
    const { stdout, stderr } = await promisify(execFile)("redis-benchmark", argv);
    expect(stdout.replaceAll("\r", "\n")).toMatch(
      /SET: [\d.]+ requests per second[\s\S]*GET: [\d.]+ requests per second/,
    );
    expect(stdout + stderr).not.toMatch(/error/i);
  },
);

it("ioredis connects, pipelines, scans and reconnects to a node that came back", async () => {
  const cluster = new TestCluster();
  const { survivor, restart, port } = await clusterWithFixedPort(cluster);
  const redis = new Redis({ host: "127.0.0.1", port, retryStrategy: () => 50 });
  redis.on("error", () => undefined);
  try {
    expect(await redis.set("a", "1", "EX", 100)).toBe("OK");
    const pipeline = redis.pipeline();
    for (let index = 0; index < 200; index++) pipeline.set(`io:${index}`, String(index));
    expect((await pipeline.exec())?.filter(([error]) => error !== null)).toEqual([]);
    const counters = Array.from({ length: 10 }, (_, index) => `counter:${index}`);
    const transaction = redis.multi();
    for (const counter of counters) transaction.incr(counter);
    expect((await transaction.mget(...counters).exec())?.at(-1)).toEqual([null, counters.map(() => "1")]);
    const scanned = new Set<string>();
    for await (const keys of redis.scanStream({ match: "io:*", count: 50 }))
      for (const key of keys) scanned.add(key);
    expect(scanned.size).toBe(200);

    await restart();
    await waitUntil("ioredis is connected again", 20_000, () => (redis.status === "ready" ? true : null));
    await waitUntil("ioredis reads again", 20_000, async () =>
      (await redis.get("io:7")) === "7" ? true : null,
    );
    expect(survivor.exit).toBeNull();
  } finally {
    redis.disconnect();
  }
});

it("node-redis connects, pipelines, scans and reconnects to a node that came back", async () => {
  const cluster = new TestCluster();
  const { restart, port } = await clusterWithFixedPort(cluster);
  const client = createClient({ socket: { host: "127.0.0.1", port, reconnectStrategy: 50 } });
  client.on("error", () => undefined);
  await client.connect();
  try {
    expect(await client.set("a", "1", { expiration: { type: "EX", value: 100 } })).toBe("OK");
    const writes = Array.from({ length: 200 }, (_, index) => client.set(`node:${index}`, String(index)));
    expect(new Set(await Promise.all(writes))).toEqual(new Set(["OK"]));
    const scanned = new Set<string>();
    for await (const keys of client.scanIterator({ MATCH: "node:*", COUNT: 50 }))
      for (const key of keys) scanned.add(key);
    expect(scanned.size).toBe(200);

    await restart();
    await waitUntil("node-redis is connected again", 20_000, () => (client.isReady ? true : null));
    await waitUntil("node-redis reads again", 20_000, async () =>
      (await client.get("node:7")) === "7" ? true : null,
    );
  } finally {
    client.destroy();
  }
});

it("cluster clients ask the leader of each key directly where shards are ranges of slots", async () => {
  const nodes = await new TestCluster().start(3, { "key-hash": "crc16" });
  const port = nodes[0]?.respPort ?? 0;
  const keys = Array.from({ length: 60 }, (_, index) => `key:${index}`);
  const forwarded = async (): Promise<number> => {
    const pages = nodes.map(async ({ ready }) => (await fetch(`http://${ready.http}/metrics`)).text());
    const counts = (await Promise.all(pages)).map((page) =>
      /^crema_requests_forwarded_total (\d+)$/m.exec(page),
    );
    return counts.reduce((sum, count) => sum + Number(count?.[1]), 0);
  };
  /** What was forwarded of the writes that `ask` has made once every node has its sessions. Any voter answers a read itself. */
  const forwardedOf = async (ask: (key: string) => Promise<unknown>): Promise<number> => {
    for (const key of keys) await ask(key);
    const before = await forwarded();
    for (const key of keys) await ask(key);
    return (await forwarded()) - before;
  };
  // Leaders change while the cluster is young.
  await waitUntil("ioredis asks leaders only", 60_000, async () => {
    const client = new Redis.Cluster([{ host: "127.0.0.1", port }]);
    const count = await forwardedOf((key) => client.set(key, key)).finally(() => client.disconnect());
    return count === 0 ? true : null;
  });
  await waitUntil("node-redis asks leaders only", 60_000, async () => {
    const client = createCluster({ rootNodes: [{ url: `redis://127.0.0.1:${port}` }] });
    await client.connect();
    const count = await forwardedOf((key) => client.set(key, key)).finally(() => client.destroy());
    return count === 0 ? true : null;
  });
  const one = new Redis(port);
  expect(await forwardedOf((key) => one.set(key, key)).finally(() => one.disconnect())).toBeGreaterThan(0);
});

/** Three nodes, and a way to kill the third and start it anew behind the same Redis port. */
async function clusterWithFixedPort(cluster: TestCluster) {
  const [survivor, second, third] = await cluster.start(3);
  if (survivor === undefined || second === undefined || third === undefined)
    throw new Error("three nodes were asked for");
  const port = third.respPort;
  const clusterPort = third.ready.cluster.split(":").at(-1) ?? "";
  const restart = async () => {
    await third.kill();
    await cluster.add({ port: clusterPort, "resp-port": String(port) });
  };
  return { survivor, restart, port };
}

async function leastLeading(cluster: TestCluster, nodes: readonly NodeProcess[]): Promise<NodeProcess> {
  const counts = leaderCounts(await cluster.status(), nodes);
  const node = nodes[counts.indexOf(Math.min(...counts))];
  if (node === undefined) throw new Error("no node was started");
  return node;
}
