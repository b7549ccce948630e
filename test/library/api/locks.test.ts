/**
 * Locks, semaphores, elections and shared limits, by a member and clients of one cluster in virtual time.
 */
import { beforeAll, describe, expect, test } from "vitest";
import type { Lock, LockOptions } from "../../../src/library/api/locks/lock.ts";
import { connected } from "../../support/virtual-client.ts";
import { VirtualCluster, type VirtualMember } from "../../support/virtual-cluster.ts";
import { SharedCache } from "./shared-cache.ts";

const cluster = new VirtualCluster(22);
const settle = <T>(work: Promise<T>): Promise<T> => cluster.settle(work, 60_000);
let node: SharedCache;
let client: SharedCache;
let other: SharedCache;

beforeAll(async () => {
  cluster.start(1, [], { shards: 4 });
  await cluster.until(() => cluster.ready, 10_000);
  node = new SharedCache((cluster.members[0] as VirtualMember).node);
  client = new SharedCache(await connected(cluster, 8));
  other = new SharedCache(await connected(cluster, 9));
});

describe("a lock", () => {
  test("has one holder at a time, and its tokens rise", async () => {
    const order: string[] = [];
    const tokens: number[] = [];
    const use = async (who: string, cache: SharedCache): Promise<void> => {
      const lock = await cache.lock("one");
      tokens.push(lock.token);
      order.push(`${who} in`);
      await new Promise<void>((resolve) => cluster.clock.setTimer(50, resolve));
      order.push(`${who} out`);
      expect(await lock.release()).toBe(true);
    };
    await settle(Promise.all([use("a", node), use("b", client), use("c", other), use("d", client)]));
    for (let at = 0; at < order.length; at += 2) expect(order[at + 1]).toBe(order[at]?.replace("in", "out"));
    expect(order).toHaveLength(8);
    expect(tokens).toEqual([...new Set(tokens)].sort((one, two) => one - two));
  });

  test("is renewed while its holder lives, and free soon after it died", async () => {
    const doomed = await connected(cluster, 10);
    const lock = await settle(new SharedCache(doomed).lock("long", { ttlMs: 1_000 }));
    await cluster.run(5_000);
    expect(lock.isHeld).toBe(true);
    await expect(settle(client.lock("long", { timeoutMs: 0 }))).rejects.toMatchObject({
      code: "CREMA_TIMEOUT",
    });
    cluster.network.crash(cluster.address(10), "power-lost");
    const next = await settle(client.lock("long", { timeoutMs: 3_000 }));
    expect(next.token).toBeGreaterThan(lock.token);
    expect(await cluster.until(() => lock.signal.aborted, 3_000)).toBe(true);
    expect(lock.isHeld).toBe(false);
    await settle(next.release());
  });

  test("is independent of keys, also of one with its name", async () => {
    await settle(node.put("lock:taken", "user data", { ifAbsent: true, ttlMs: 60_000 }));
    const lock = await settle(client.lock("taken", { ttlMs: 300 }));
    expect(await settle(node.get("lock:taken"))).toBe("user data");
    await settle(node.clear());
    expect(await settle(node.put("lock:taken", "again", { ifAbsent: true, ttlMs: 60_000 }))).not.toBeNull();
    await cluster.run(1_000);
    expect(await settle(other.tryLock("taken"))).toBeNull();
    expect(await settle(lock.release())).toBe(true);
  });

  test("is waited for until a signal aborts", async () => {
    const held: Lock = await settle(node.lock("busy"));
    const stop = new AbortController();
    const waiting = client.lock("busy", { signal: stop.signal });
    await cluster.run(200);
    stop.abort();
    await expect(settle(waiting)).rejects.toMatchObject({ code: "CREMA_ABORTED" });
    await settle(held.release());
    const wrong: LockOptions[] = [{ ttlMs: 1 }, { timeoutMs: -1 }];
    for (const options of wrong) await expect(node.lock("x", options)).rejects.toBeInstanceOf(RangeError);
  });

  test("goes to who asked first, also past somebody who has died in the line", async () => {
    const held = await settle(node.lock("line"));
    const order: number[] = [];
    const doomed = new SharedCache(await connected(cluster, 12));
    const caches = [client, other, doomed, node, client, other];
    const waiting = caches.map(async (cache, at) => {
      // One after the other.
      await new Promise<void>((resolve) => cluster.clock.setTimer(at * 100, resolve));
      const lock = await cache.lock("line");
      order.push(at);
      await lock.release();
    });
    await cluster.run(1_000);
    cluster.network.crash(cluster.address(12), "power-lost");
    await settle(held.release());
    await settle(Promise.all(waiting.filter((_, at) => at !== 2)));
    expect(order).toEqual([0, 1, 3, 4, 5]);
    expect(await settle(node.lock("line", { timeoutMs: 0 }).then((lock) => lock.release()))).toBe(true);
  });
});

describe("a semaphore", () => {
  test("has as many holders as it has permits, and no more", async () => {
    let inside = 0;
    let most = 0;
    const use = async (cache: SharedCache): Promise<void> => {
      await using _permit = await cache.semaphore("three", 3);
      most = Math.max(most, ++inside);
      await new Promise<void>((resolve) => cluster.clock.setTimer(50, resolve));
      inside--;
    };
    await settle(Promise.all(Array.from({ length: 12 }, (_, at) => use(at % 2 === 0 ? client : other))));
    expect(most).toBe(3);
    const held = await settle(client.semaphore("one", 1));
    const refused = other.semaphore("one", 1, { timeoutMs: 100 });
    await expect(settle(refused)).rejects.toMatchObject({ code: "CREMA_TIMEOUT" });
    await settle(held.release());
    await expect(client.semaphore("x", 0)).rejects.toBeInstanceOf(RangeError);
  });
});

describe("an election", () => {
  test("has one leader, and another one when it resigns or dies", async () => {
    const machines = [await connected(cluster, 13), await connected(cluster, 14)].map(
      (each) => new SharedCache(each),
    );
    const told: string[] = [];
    const elections = [node, ...machines].map((cache, at) => {
      const election = cache.elect("boss", { ttlMs: 1_000 });
      election.on("elected", ({ token }) => told.push(`${at} elected ${token > 0}`));
      election.on("deposed", ({ signal }) => told.push(`${at} deposed ${signal.aborted}`));
      return election;
    });
    const leaders = (): number[] =>
      elections.flatMap(({ leadership }, at) => (leadership === null ? [] : [at]));
    await cluster.run(3_000);
    const [first = -1, ...others] = leaders();
    expect(others).toEqual([]);
    const before = elections[first]?.leadership?.token ?? 0;
    await settle(elections[first]?.resign() ?? Promise.reject(new Error("nobody leads")));
    expect(await cluster.until(() => leaders().length === 1, 1_000)).toBe(true);
    const [second = -1] = leaders();
    expect(second).not.toBe(first);
    expect(elections[second]?.leadership?.token).toBeGreaterThan(before);
    expect(told).toEqual([`${first} elected true`, `${first} deposed true`, `${second} elected true`]);
    for (const election of elections) await settle(election.resign());
    expect(leaders()).toEqual([]);
    expect(() => client.elect("x", { ttlMs: 1 })).toThrow(RangeError);
  });
});

describe("a shared limit", () => {
  test("counts what passes through every program", async () => {
    const options = { limit: 10, perMs: 60_000 };
    const limits = [node, client, other].map((cache) => cache.rateLimit("calls", options));
    const asked = limits.flatMap((limit) => Array.from({ length: 5 }, () => limit.take()));
    const results = await settle(Promise.all(asked));
    expect(results.filter(({ allowed }) => allowed)).toHaveLength(10);
    const refused = await settle(client.rateLimit("calls", options).take());
    expect(refused).toMatchObject({ allowed: false, remaining: 0 });
    await cluster.run(refused.retryAfterMs);
    expect(await settle(other.rateLimit("calls", options).take())).toMatchObject({ allowed: true });
    await expect(client.rateLimit("calls", options).take(11)).rejects.toBeInstanceOf(RangeError);
    expect(() => client.rateLimit("x", { limit: 0, perMs: 1 })).toThrow(RangeError);
    expect(() => client.rateLimit("x", { limit: 1, perMs: 1, algorithm: "x" as "window" })).toThrow(
      TypeError,
    );
  });
});
