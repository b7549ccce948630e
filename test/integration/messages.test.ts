/** Messages between real nodes and the two common client libraries, while a machine dies. */
// @tier main-timing
import { Redis } from "ioredis";
import { BasicClientSideCache, createClient } from "redis";
import { expect, it, onTestFinished } from "vitest";
import { sharedCluster, TestCluster } from "./harness.ts";
import type { NodeProcess } from "./node-process.ts";
import { waitUntil } from "./wait-until.ts";

/** Of four nodes each leads some shards, follows others, and lacks the rest. */
const fourNodes = sharedCluster(4);

function ioredis(node: NodeProcess): Redis {
  const redis = new Redis({ host: "127.0.0.1", port: node.respPort, retryStrategy: () => 50 });
  redis.on("error", () => undefined);
  onTestFinished(() => redis.disconnect());
  return redis;
}

async function caching(node: NodeProcess) {
  const cache = new BasicClientSideCache({ recordStats: true });
  const reader = createClient({
    socket: { host: "127.0.0.1", port: node.respPort },
    RESP: 3,
    clientSideCache: cache,
  });
  reader.on("error", () => undefined);
  await reader.connect();
  onTestFinished(() => reader.destroy());
  return { reader, cache };
}

it("what is published through one node is heard at another in order, also while a third one is killed", async () => {
  const cluster = new TestCluster();
  const [first, second, victim] = await cluster.start(3);
  if (first === undefined || second === undefined || victim === undefined)
    throw new Error("three nodes were started");
  const heard: Record<"ioredis" | "redis", string[]> = { ioredis: [], redis: [] };
  const listener = ioredis(second);
  listener.on("message", (_, text) => heard.ioredis.push(text));
  await listener.subscribe("news");
  const other = createClient({ socket: { host: "127.0.0.1", port: second.respPort } });
  other.on("error", () => undefined);
  await other.connect();
  onTestFinished(() => other.destroy());
  await other.pSubscribe("n*", (text) => heard.redis.push(text));
  await ioredis(victim).subscribe("news");

  const publisher = ioredis(first);
  const sent: string[] = [];
  const publish = async (count: number): Promise<readonly number[]> => {
    const texts = Array.from({ length: count }, (_, n) => String(sent.length + n));
    sent.push(...texts);
    return await Promise.all(texts.map((text) => publisher.publish("news", text)));
  };
  expect(await publish(1)).toEqual([3]);
  const killed = victim.kill();
  for (let round = 0; round < 20; round++)
    for (const count of await publish(50)) expect(count).toBeGreaterThanOrEqual(2);
  await killed;
  await waitUntil("nobody counts on the client of the dead node", 20_000, async () =>
    (await publish(1))[0] === 2 ? true : null,
  );
  await waitUntil("everything is heard", 10_000, () =>
    heard.ioredis.length >= sent.length && heard.redis.length >= sent.length ? true : null,
  );
  expect(heard).toEqual({ ioredis: sent, redis: sent });
});

it("the cache of node-redis forgets what is changed through another node", async () => {
  const [first, second] = await fourNodes();
  const { reader, cache } = await caching(first);
  const writer = ioredis(second);
  for (let n = 0; n < 50; n++) {
    await writer.set("key", String(n));
    await waitUntil(`the cache has ${n}`, 10_000, async () =>
      (await reader.get("key")) === String(n) ? true : null,
    );
    expect(await reader.get("key")).toBe(String(n));
  }
  expect(cache.stats().hitCount).toBeGreaterThanOrEqual(50);
});

it("the cache of node-redis never shows what its own client has overwritten, wherever the shard is", async () => {
  const [first] = await fourNodes();
  const { reader, cache } = await caching(first);
  const keys = Array.from({ length: 16 }, (_, n) => `key:${n}`);
  const readTwice = async (key: string) => [await reader.get(key), await reader.get(key)];
  for (let round = 0; round < 10; round++) {
    for (const key of keys) {
      await reader.set(key, `single ${round}`);
      expect(await readTwice(key)).toEqual([`single ${round}`, `single ${round}`]);
    }
    await reader.mSet(keys.map((key): [string, string] => [key, `together ${round}`]));
    for (const key of keys) expect(await readTwice(key)).toEqual([`together ${round}`, `together ${round}`]);
  }
  expect(cache.stats().hitCount).toBe(2 * 10 * keys.length);
});
