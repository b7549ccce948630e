/** What a server holds, read with an ordinary client, to check the importer and its own comparison from outside. */
import type { Redis } from "ioredis";
import { clientAt } from "./redis-process.ts";

/** By database and key: the value, and whether it expires within a year. */
export async function contents(
  port: number,
  databases: readonly number[] = [0, 1],
): Promise<Record<string, unknown>> {
  const all: Record<string, unknown> = {};
  for (const db of databases) {
    const redis = clientAt(port, { db });
    const read = async (key: string): Promise<void> => {
      const ttl = await redis.ttl(key);
      all[`${db} ${key}`] = [
        await contentOf(redis, key),
        ttl < 0 ? "stays" : ttl < 366 * 86_400 ? "expires" : "far",
      ];
    };
    await Promise.all((await redis.keys("*")).map(read));
    redis.disconnect();
  }
  return all;
}

async function contentOf(redis: Redis, key: string): Promise<unknown> {
  switch (await redis.type(key)) {
    case "hash":
      return redis.hgetall(key);
    case "list":
      return redis.lrange(key, 0, -1);
    case "set":
      return (await redis.smembers(key)).sort();
    case "zset":
      return (await redis.zrange(key, "0", "-1", "WITHSCORES")).map((text, at) =>
        at % 2 === 0 ? text : Number(text),
      );
    case "stream": {
      const groups = (await redis.xinfo("GROUPS", key)) as string[][];
      const pending = groups.map(async ([, name = "", , , , , , lastId]) => {
        const entries = (await redis.xpending(key, name, "-", "+", 100_000)) as unknown[][];
        return [name, lastId, entries.map((entry) => entry.toSpliced(2, 1))];
      });
      return [await redis.xrange(key, "-", "+"), await Promise.all(pending)];
    }
    default: {
      const value = (await redis.getBuffer(key))?.toString("latin1");
      return value?.startsWith("HYLL") ? await redis.pfcount(key).catch(() => "damaged") : value;
    }
  }
}
