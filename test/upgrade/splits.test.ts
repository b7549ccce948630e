/** Clients of release 0.2.0, which know nothing of splits, on real processes. */
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, it, onTestFinished } from "vitest";
import { crema, redisAt } from "../integration/durability/backup-process.ts";
import { TestCluster } from "../integration/harness.ts";
import { oldReleaseWithPlainLinks } from "./old-release.ts";

const KEYS = Array.from({ length: 24 }, (_, at) => `key:${at}`);
const each = (work) => Promise.all(KEYS.map(work));

it.for(["xxhash64", "crc16"])(
  "with %s, a client of 0.2.0 works during and after a split",
  async (hash, context) => {
    const release = oldReleaseWithPlainLinks(context, "0.2.0");
    const { CremaClient } = await import(pathToFileURL(join(release, "dist/src/client-index.js")).href);
    const nodes = await new TestCluster().start(3, { shards: "2", "key-hash": hash });
    const connect = async () => {
      const client = await CremaClient.connect({ nodes: [nodes[0].ready.cluster] });
      onTestFinished(() => client.close());
      return client;
    };
    const [client, redis] = [await connect(), redisAt(nodes[1])];
    const locks = await each((key) => client.lock(`lock:${key}`));
    const popped = each((key) => client.list(`list:${key}`).pop({ waitMs: 60_000 }));
    const near = client.namespace("near", { near: { maxEntries: 100 } });
    await each((key) => near.put(key, "old"));
    await each((key) => near.get(key));
    let isSplit = false;
    const counted = each(async (key) => {
      let count = 0;
      while (!isSplit) {
        expect(Number(await client.increment(key))).toBe(++count);
        expect(await client.consistentGet(key)).toBe(`${count}`);
      }
      return `${count}`;
    });
    const { code } = await crema(nodes[0], "reshard", "--shards", "8");
    isSplit = true;
    expect([code, await counted]).toEqual([0, await redis.mget(KEYS)]);

    const late = await connect();
    for (const lock of locks) {
      await expect(late.lock(lock.name, { timeoutMs: 0 })).rejects.toMatchObject({ code: "CREMA_TIMEOUT" });
      expect(await lock.release()).toBe(true);
    }
    await each((key) => late.list(`list:${key}`).push(key));
    expect(await popped).toEqual(KEYS);
    await each((key) => late.namespace("near").put(key, "new"));
    await expect.poll(() => each((key) => near.get(key))).toEqual(KEYS.map(() => "new"));
    for (const old of [client, late]) {
      await old.transaction(KEYS.map((key) => ({ type: "put", key, value: "all" })));
      expect(await redis.mget(KEYS)).toEqual(KEYS.map(() => "all"));
      const watch = old.watch("key:");
      await watch.started;
      await each((key) => redis.set(key, "watched"));
      const seen = new Set();
      for await (const { key } of watch) if (seen.add(key).size === KEYS.length) break;
      expect(await old.entryCount()).toBe(await redis.dbsize());
    }
    await near.clear();
    expect(await redis.keys("near:*")).toEqual([]);
    await client.clear();
    expect(await redis.dbsize()).toBe(0);
  },
);
