/**
 * What every call on the cache answers, whoever is asked: a node that leads the shard, one that follows, one without a replica, or a client.
 */
import { expect, test } from "vitest";
import type { CacheApi } from "../../../src/library/api/cache-api.ts";

/** `settle` waits for what is promised, in whatever time the cache lives in. */
export function testCacheCalls(
  who: string,
  cacheFor: (key: string) => CacheApi,
  settle: <T>(work: Promise<T>) => Promise<T>,
): void {
  test(`every call answers the same (${who})`, async () => {
    const key = `api:${who}`;
    const cache = cacheFor(key);
    expect(await settle(cache.contains(key))).toBe(false);
    const first = await settle(cache.put(key, "Zoë"));
    expect(await settle(cache.consistentGet(key))).toBe("Zoë");
    expect(await settle(cache.get(key))).toBe("Zoë");
    expect(await settle(cache.put(key, "x", { ifAbsent: true }))).toBeNull();
    expect(await settle(cache.cas(key, 999_999, "x"))).toBeNull();
    const second = await settle(cache.cas(key, first?.version ?? 0, new Uint8Array([0, 255, 128])));
    expect(second?.version).toBeGreaterThan(first?.version ?? 0);
    expect(await settle(cache.consistentGetBytes(key))).toEqual(new Uint8Array([0, 255, 128]));
    expect(await settle(cache.contains(key))).toBe(true);
    expect(await settle(cache.getVersioned(key))).toMatchObject({ version: second?.version, ttlMs: null });
    expect(await settle(cache.expire(key, 60_000))).toBe(true);
    expect((await settle(cache.getVersioned(key)))?.ttlMs).toBeGreaterThan(50_000);
    expect(await settle(cache.delete(key))).toBe(true);
    expect(await settle(cache.delete(key))).toBe(false);
    expect(await settle(cache.increment(key, 5))).toBe(5);
    expect(await settle(cache.increment(key, -7))).toBe(-2);
    await settle(cache.delete(key));
  });

  test(`a transaction takes keys of all shards (${who})`, async () => {
    const keys = Array.from({ length: 20 }, (_, at) => `wide:${who}:${at}`);
    const cache = cacheFor("any");
    const operations = keys.map((key) => ({ type: "increment", key, by: 2 }) as const);
    expect(await settle(cache.transaction(operations))).toEqual(keys.map(() => 2));
    expect(await settle(cache.consistentGet(keys[7] as string))).toBe("2");
  });

  test(`a key too long is refused by name (${who})`, async () => {
    const key = "k".repeat(65_536);
    await expect(settle(cacheFor("any").put(key, "x"))).rejects.toMatchObject({ code: "CREMA_KEY_INVALID" });
  });
}
