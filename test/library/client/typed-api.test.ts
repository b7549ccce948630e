/** Watches, live maps, typed transactions and the errors of calls, on a node and its client. */
import { getEventListeners } from "node:events";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { CremaClient } from "../../../src/client-index.ts";
import { CremaNode } from "../../../src/index.ts";

let node: CremaNode;
let client: CremaClient;

beforeAll(async () => {
  node = await CremaNode.open({ port: 0, shards: 32 });
  await node.waitUntilReady();
  client = await CremaClient.connect({ nodes: [`127.0.0.1:${node.clusterAddress.port}`] });
});

afterAll(async () => {
  await client.close();
  await node.terminate();
});

test("one client holds 10,000 watches, which share one listener of their signal", async () => {
  const stop = new AbortController();
  const watches = Array.from({ length: 10_000 }, (_, at) =>
    client.watch(`browser:${at}:`, { signal: stop.signal }),
  );
  await Promise.all(watches.map(({ started }) => started));
  expect(getEventListeners(stop.signal, "abort")).toHaveLength(1);
  for (const at of [0, 5_000, 9_999]) {
    await node.put(`browser:${at}:news`, `${at}`);
    expect((await watches[at].next()).value.value).toBe(`${at}`);
  }
  stop.abort();
  expect((await watches[1].next()).done).toBe(true);
  expect(getEventListeners(stop.signal, "abort")).toHaveLength(0);
});

test("the watch of a namespace decodes values, and outlives one that it cannot decode", async () => {
  const settings = client.namespace("settings");
  const [watch, raw] = [settings.watch(), client.watch("settings:")];
  await Promise.all([watch.started, raw.started]);
  await node.put("settings:mail", Uint8Array.of(0xff));
  await settings.put("mail", { limit: 200n });
  await settings.delete("mail");
  expect((await raw.next()).value.bytes).toEqual(Uint8Array.of(0xff));
  expect((await watch.next()).value).toMatchObject({ type: "update", error: { code: "CREMA_WRONG_TYPE" } });
  expect((await watch.next()).value).toMatchObject({ type: "put", key: "mail", value: { limit: 200n } });
  expect((await watch.next()).value).toMatchObject({ type: "delete", key: "mail", value: null });
  for (const each of [watch, raw, client.subscribe("news")]) {
    await each[Symbol.asyncDispose]();
    expect((await each.next()).done).toBe(true);
  }
});

test("a live map has the current values, and follows writes, other types and a clear", async () => {
  const flags = client.namespace("flags");
  await flags.setMany([
    ["a", { on: true }],
    ["b", 1],
  ]);
  const map = await flags.liveMap();
  onTestFinished(() => map.close());
  expect(Object.fromEntries(map)).toEqual({ a: { on: true }, b: 1 });
  const [changes, errors] = [[], []];
  map.on("change", (change) => changes.push(change));
  map.on("error", ({ code }) => errors.push(code));
  await flags.put("b", 2);
  await flags.put("b", 2);
  await flags.delete("b");
  await client.hash("flags:b").set("field", "value");
  await expect.poll(() => errors).toEqual(["CREMA_WRONG_TYPE"]);
  await client.clear();
  await expect
    .poll(() => changes)
    .toEqual([
      { key: "b", value: 2, previous: 1 },
      { key: "b", value: undefined, previous: 2 },
      { key: "a", value: undefined, previous: { on: true } },
    ]);
  await flags.put("c", 3);
  await expect.poll(() => [...map]).toEqual([["c", 3]]);
});

test("a live map starts afresh in another cluster, a subscription continues, and both end with their node", async () => {
  await node.put("service:db", "10.0.0.1");
  const other = await CremaNode.open({ port: 0, shards: 1 });
  onTestFinished(() => other.terminate());
  await other.put("service:old", "10.0.0.2");
  const [map, news, errors] = [await other.liveMap("service:"), other.subscribe("news"), []];
  map.on("error", ({ code }) => errors.push(code));
  await other.join([node.clusterAddress], 30_000, { force: true });
  await expect.poll(() => [...map]).toEqual([["service:db", "10.0.0.1"]]);
  expect(errors).toContain("CREMA_WATCH_LAGGED");
  await expect.poll(() => node.publish("news", "hello")).toBe(1);
  expect((await news.next()).value.message).toBe("hello");
  await other.stop();
  expect(map.isLive).toBe(false);
  expect((await news.next()).done).toBe(true);
});

test("a transaction reads and writes typed values, with the time to live of their namespace", async () => {
  const [users, totals] = [
    client.namespace("users", { ttlMs: 60_000 }),
    client.namespace("totals", { codec: "json" }),
  ];
  const [written, , user, total, missing] = await client.transaction([
    users.operations.put("17", { born: new Date(5) }),
    totals.operations.put("users", [1]),
    users.operations.getVersioned("17"),
    totals.operations.get("users"),
    users.operations.get("18"),
  ]);
  expect(user).toEqual({ value: { born: new Date(5) }, version: written.version, ttlMs: expect.any(Number) });
  expect([total, missing]).toEqual([[1], null]);
  expect(
    await client.transaction([users.operations.delete("17")], { ifVersions: new Map([["users:17", 0]]) }),
  ).toBeNull();
});

test("a loader sees the stale value that it refreshes", async () => {
  const pages = client.namespace("pages");
  const options = { ttlMs: 600_000, staleMs: 600_000 };
  await pages.put("home", { edition: 1 }, { ttlMs: 300_000 });
  const load = ({ stale }) => ({ edition: (stale?.edition ?? 10) + 1 });
  expect(await pages.getOrSet("home", load, options)).toEqual({ edition: 1 });
  await expect.poll(() => pages.get("home")).toEqual({ edition: 2 });
  expect(await pages.getOrSet("new", load, options)).toEqual({ edition: 11 });
});

test.each([
  ["put", (signal) => client.put("key", "value", { signal })],
  ["namespace", (signal) => client.namespace("users").consistentGet("1", { signal })],
  ["getOrSet", (signal) => client.getOrSet("never", () => new Promise(() => {}), { signal })],
  ["lock", (signal) => client.lock("lock", { signal })],
  ["shift", (signal) => client.list("empty").shift({ waitMs: 60_000, signal })],
  ["position", (signal) => client.position({ signal })],
  ["liveMap", (signal) => client.liveMap("none:", { signal })],
])("an error of %s has the caller's stack and the abort reason", async (_name, call) => {
  const stop = new AbortController();
  async function applicationCode() {
    await call(stop.signal);
  }
  const failure = applicationCode().catch((error) => error);
  stop.abort("shutting down");
  expect(await failure).toMatchObject({
    code: "CREMA_ABORTED",
    cause: "shutting down",
    stack: expect.stringContaining("applicationCode"),
  });
});
