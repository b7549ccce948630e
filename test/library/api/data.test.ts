/**
 * Typed values, locks and computed values, by a member and two clients of one cluster in virtual time.
 */
import { beforeAll, describe, expect, test } from "vitest";
import { CremaError } from "../../../src/foundation/base/errors.ts";
import type { GetOrSetOptions } from "../../../src/library/api/computed/computed-options.ts";
import { connected } from "../../support/virtual-client.ts";
import { VirtualCluster, type VirtualMember } from "../../support/virtual-cluster.ts";
import { SharedCache } from "./shared-cache.ts";

const cluster = new VirtualCluster(21);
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

interface User {
  readonly name: string;
  readonly born: Date;
  readonly tags: ReadonlySet<string>;
}
const ADA: User = { name: "Ada", born: new Date(-4_885_920_000_000), tags: new Set(["a"]) };

describe("a namespace", () => {
  test("gives back what was stored, on nodes and clients", async () => {
    const stored = await settle(node.namespace<User>("users").put("1", ADA));
    const users = client.namespace<User>("users");
    expect(await settle(users.get("1"))).toEqual(ADA);
    expect(await settle(users.getVersioned("1"))).toEqual({
      value: ADA,
      version: stored?.version,
      ttlMs: null,
    });
    const next = { ...ADA, name: "Ada King" };
    expect(await settle(users.cas("1", 999_999, next))).toBeNull();
    expect(await settle(users.cas("1", stored?.version ?? 0, next))).not.toBeNull();
    expect(await settle(users.consistentGet("1"))).toEqual(next);
    expect(await settle(users.delete("1"))).toBe(true);
    expect(await settle(users.get("1"))).toBeNull();
  });

  test("answers many in the order of their keys", async () => {
    const numbers = client.namespace<number>("numbers");
    const keys = Array.from({ length: 1_500 }, (_, at) => String(at));
    await settle(numbers.setMany(keys.map((key) => [key, Number(key)])));
    const asked = [...keys].reverse();
    expect(await settle(numbers.getMany(["none", ...asked]))).toEqual([null, ...asked.map(Number)]);
  });

  test("reads text that others wrote, and says what it cannot decode", async () => {
    await settle(node.put("mixed:text", "Zoë"));
    await settle(node.put("mixed:bytes", new Uint8Array([0xff, 1])));
    const packed = client.namespace("mixed");
    expect(await settle(packed.get("text"))).toBe("Zoë");
    await expect(settle(packed.get("bytes"))).rejects.toMatchObject({
      code: "CREMA_WRONG_TYPE",
      message: expect.stringContaining("'mixed:bytes' cannot be decoded"),
    });
    const json = client.namespace("mixed", { codec: "json" });
    await expect(settle(json.get("text"))).rejects.toMatchObject({ code: "CREMA_WRONG_TYPE" });
    await settle(json.put("object", { a: [1] }));
    expect(await settle(node.get("mixed:object"))).toBe('{"a":[1]}');
  });

  test("has a time-to-live of its own, which a call may change", async () => {
    const short = client.namespace<number>("short", { ttlMs: 1_000 });
    await settle(short.setMany([["a", 1]]));
    await settle(short.put("b", 2, { ttlMs: 60_000 }));
    await cluster.run(1_500);
    expect(await settle(Promise.all([short.consistentGet("a"), short.consistentGet("b")]))).toEqual([
      null,
      2,
    ]);
  });

  test("refuses options that mean nothing", () => {
    expect(() => client.namespace("")).toThrow(TypeError);
    expect(() => client.namespace("x", { ttl: 1 } as object)).toThrow(TypeError);
    expect(() => client.namespace("x", { codec: "xml" } as object)).toThrow(TypeError);
    expect(() => client.namespace("x", { ttlMs: 0 })).toThrow(RangeError);
  });
});

describe("a computed value", () => {
  const later = <T>(delayMs: number, value: T): Promise<T> =>
    new Promise((resolve) => cluster.clock.setTimer(delayMs, () => resolve(value)));

  test("is computed once for all who ask at once, wherever they are", async () => {
    let loads = 0;
    const load = (): Promise<object> => later(300, { load: ++loads });
    const asked = [node, client, other, client].map((cache) => cache.getOrSet("once", load));
    expect(await settle(Promise.all(asked))).toEqual(asked.map(() => ({ load: 1 })));
    expect(await settle(other.getOrSet("once", load))).toEqual({ load: 1 });
    expect(loads).toBe(1);
  });

  test("that is stale is answered while a new one is computed", async () => {
    let loads = 0;
    const options: GetOrSetOptions = { ttlMs: 1_000, staleMs: 5_000 };
    const ask = (): Promise<number> => client.getOrSet("stale", () => later(100, ++loads), options);
    expect(await settle(ask())).toBe(1);
    await cluster.run(1_200);
    expect(await settle(Promise.all([ask(), ask()]))).toEqual([1, 1]);
    await cluster.run(300);
    expect(await settle(ask())).toBe(2);
    expect(loads).toBe(2);
    await cluster.run(7_000);
    expect(await settle(ask())).toBe(3);
  });

  test("that cannot be computed fails for those who asked together, and is tried again by others", async () => {
    let tries = 0;
    let begun = 0;
    const fail = async (): Promise<string> => {
      begun++;
      await later(50, null);
      throw new Error(`no ${++tries}`);
    };
    const together = [client.getOrSet("failing", fail), client.getOrSet("failing", fail)];
    await cluster.until(() => begun === 1, 1_000);
    const elsewhere = other.getOrSet("failing", () => "found");
    for (const asked of together) await expect(settle(asked)).rejects.toThrow("no 1");
    expect(await settle(elsewhere)).toBe("found");
    const refused: unknown[] = [];
    const options = { ttlMs: 100, staleMs: 10_000, onRefreshError: (error: unknown) => refused.push(error) };
    await settle(client.getOrSet("refresh", () => "old", options));
    await cluster.run(200);
    expect(await settle(client.getOrSet("refresh", fail, options))).toBe("old");
    expect(await cluster.until(() => refused.length === 1, 1_000)).toBe(true);
  });

  test("is given up in time, or when nobody waits any more", async () => {
    const signals: AbortSignal[] = [];
    const never = ({ signal }: { signal: AbortSignal }): Promise<string> => {
      signals.push(signal);
      return new Promise(() => {});
    };
    const late = client.getOrSet("never", never, { loadTimeoutMs: 200 });
    await expect(settle(late)).rejects.toMatchObject({ code: "CREMA_TIMEOUT" });
    const stops = [new AbortController(), new AbortController()];
    const asked = stops.map(({ signal }) => client.getOrSet("never", never, { signal }));
    const outcomes = Promise.allSettled(asked);
    await cluster.until(() => signals.length === 2, 1_000);
    stops[0]?.abort();
    await cluster.run(10);
    expect(signals[1]?.aborted).toBe(false);
    stops[1]?.abort();
    const reasons = (await settle(outcomes)).map(
      (outcome) => outcome.status === "rejected" && outcome.reason,
    );
    expect(reasons).toEqual([expect.any(CremaError), expect.any(CremaError)]);
    expect(signals.map(({ aborted }) => aborted)).toEqual([true, true]);
    expect(await settle(other.getOrSet("never", () => "now"))).toBe("now");
  });

  test("is computed by somebody else soon after its holder has died", async () => {
    const doomed = new SharedCache(await connected(cluster, 11));
    let begun = false;
    const abandoned = doomed.getOrSet("passed-on", () => {
      begun = true;
      return new Promise<string>(() => {});
    });
    abandoned.catch(() => {});
    expect(await cluster.until(() => begun, 1_000)).toBe(true);
    const next = client.getOrSet("passed-on", () => "mine");
    // Longer than a lease lasts that nobody renews.
    await cluster.run(6_000);
    expect(await Promise.race([next, "waits"])).toBe("waits");
    cluster.network.crash(cluster.address(11), "power-lost");
    expect(await cluster.settle(next, 6_000)).toBe("mine");
  });

  test("is computed anew before it is stale, if somebody asks late enough", async () => {
    let loads = 0;
    const options = { ttlMs: 2_000, earlyMs: 500, jitter: 0.1 };
    const ask = (): Promise<number> => client.getOrSet("early", () => ++loads, options);
    expect(await settle(ask())).toBe(1);
    await cluster.run(1_200);
    expect([await settle(ask()), loads]).toEqual([1, 1]);
    await cluster.run(400);
    expect(await settle(ask())).toBe(1);
    await cluster.run(100);
    expect([await settle(ask()), loads]).toEqual([2, 2]);
  });

  test("that is nothing is remembered for as long as a call says", async () => {
    let loads = 0;
    const ask = (cache: SharedCache): Promise<null> =>
      cache.getOrSet(
        "remembered",
        () => {
          loads++;
          return null;
        },
        { nullTtlMs: 1_000 },
      );
    expect([await settle(ask(client)), await settle(ask(other)), loads]).toEqual([null, null, 1]);
    await cluster.run(1_100);
    expect([await settle(ask(other)), loads]).toEqual([null, 2]);
    await settle(node.put("remembered", "now"));
    expect(await settle(ask(client))).toBe("now");
  });

  test("is removed with all others of its tag, also while it is computed", async () => {
    const options = { ttlMs: 60_000, tags: ["user", "grüße"] };
    const users = client.namespace<string>("tagged");
    await settle(users.getOrSet("1", () => "one", options));
    await settle(users.getOrSet("2", () => "two", { ...options, tags: ["user"] }));
    await settle(users.getOrSet("3", () => "three", { tags: ["other"] }));
    expect(await settle(node.invalidateTag("user"))).toBe(2);
    expect(await settle(users.getMany(["1", "2", "3"]))).toEqual([null, null, "three"]);
    const old = users.getOrSet("1", () => later(200, "old"), options);
    await cluster.run(100);
    expect(await settle(other.invalidateTag("grüße"))).toBe(0);
    expect(await settle(old)).toBe("old");
    expect(await settle(users.consistentGet("1"))).toBeNull();
    expect(await settle(users.getOrSet("1", () => "new", options))).toBe("new");
    expect(await settle(node.invalidateTag("grüße"))).toBe(1);
  });

  test("that is nothing is answered and not stored", async () => {
    expect(await settle(client.getOrSet("nothing", () => null))).toBeNull();
    expect(await settle(client.contains("nothing"))).toBe(false);
    await expect(client.getOrSet("x", () => 1, { staleMs: 5 })).rejects.toBeInstanceOf(TypeError);
    await expect(client.getOrSet("x", () => 1, { tags: [""] })).rejects.toBeInstanceOf(TypeError);
    for (const wrong of [{ jitter: 2 }, { earlyMs: 5 }, { nullTtlMs: -1 }])
      await expect(client.getOrSet("x", () => 1, { ttlMs: 5, ...wrong })).rejects.toBeInstanceOf(RangeError);
  });
});
