/** `update`, on clients of a cluster in virtual time. */
import { beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { z } from "zod";
import { CremaError } from "../../../src/foundation/base/errors.ts";
import { connected } from "../../support/virtual-client.ts";
import { VirtualCluster } from "../../support/virtual-cluster.ts";
import { SharedCache } from "./shared-cache.ts";

const cluster = new VirtualCluster(23);
const settle = (work) => cluster.settle(work, 60_000);
const addOne = (text) => String(Number(text) + 1);
let client: Awaited<ReturnType<typeof connected>>;
let crema: SharedCache;

beforeAll(async () => {
  cluster.start(1, [], { shards: 1 });
  await cluster.until(() => cluster.ready, 10_000);
  client = await connected(cluster, 8);
  crema = new SharedCache(client);
});

test.each([
  ["one program", () => crema],
  ["as many programs", () => new SharedCache(client)],
])("fifty callers in %s all finish, each on the result of another", async (key, programOf) => {
  const results = await settle(
    Promise.all(Array.from({ length: 50 }, () => programOf().update(key, addOne))),
  );
  expect(new Set(results).size).toBe(50);
  expect(await settle(crema.consistentGet(key))).toBe("50");
});

test("a new key gets the default TTL, and keeps its expiry unless another is given", async () => {
  const visits = crema.namespace("visits", { ttlMs: 60_000 });
  const ttlAfter = async (options) => {
    await settle(visits.update(1, (count) => count + 1, options));
    return (await settle(visits.getVersioned(1))).ttlMs;
  };
  expect(await ttlAfter()).toBeCloseTo(60_000, -3);
  await cluster.run(10_000);
  expect(await ttlAfter()).toBeCloseTo(50_000, -3);
  expect(await ttlAfter({ ttlMs: 5_000 })).toBeCloseTo(5_000, -3);
  expect(await ttlAfter({ ttlMs: 0 })).toBeNull();
});

test("a transform of the schema is applied once, however often the key is updated", async () => {
  const schema = z.object({ price: z.number().transform((euros) => 100 * euros), sold: z.number() });
  const products = crema.namespace("products", { schema, storeParsed: false });
  await settle(products.put(1, { price: 2, sold: 0 }));
  for (const sold of [1, 2])
    expect(await settle(products.update(1, (old) => ({ ...old, sold: old.sold + 1 })))).toEqual({
      price: 200,
      sold,
    });
  await expect(settle(products.update(1, () => ({ sold: 3 })))).rejects.toThrow("does not match");
  await expect(settle(products.update(1, () => {}))).rejects.toThrow("must return");
  expect(await settle(products.get(1))).toEqual({ price: 200, sold: 2 });
});

test("an ambiguous write is not repeated", async () => {
  const cas = client.cache.cas.bind(client.cache);
  const spy = vi.spyOn(client.cache, "cas").mockImplementation(async (...args) => {
    await cas(...args);
    throw new CremaError("CREMA_TIMEOUT", "the reply was lost", { ambiguous: true });
  });
  onTestFinished(() => spy.mockRestore());
  await expect(settle(crema.update("once", addOne))).rejects.toMatchObject({ ambiguous: true });
  expect(await settle(crema.consistentGet("once"))).toBe("1");
});

test("callers that time out, abort or throw change nothing, and do not hold up the next one", async () => {
  const abort = new AbortController();
  const outcomes = Promise.allSettled([
    crema.update("stuck", () => new Promise(() => {}), { timeoutMs: 500 }),
    crema.update("stuck", addOne, { timeoutMs: 100 }),
    crema.update("stuck", addOne, { signal: abort.signal }),
    crema.update("stuck", () => Promise.reject(new RangeError("sold out"))),
    crema.update("stuck", addOne),
  ]);
  abort.abort();
  const timedOut = { reason: { code: "CREMA_TIMEOUT", ambiguous: false } };
  expect(await settle(outcomes)).toMatchObject([
    timedOut,
    timedOut,
    { reason: { code: "CREMA_ABORTED", ambiguous: false } },
    { reason: { message: "sold out" } },
    { value: "1" },
  ]);
});

test("endless conflicts end at the deadline", async () => {
  const interfere = () => crema.put("busy", "theirs").then(() => "ours");
  await expect(settle(crema.update("busy", interfere))).rejects.toMatchObject({ code: "CREMA_TIMEOUT" });
  expect(await settle(crema.consistentGet("busy"))).toBe("theirs");
});
