/**
 * A node with a small heap: strings lie outside it, and collections are refused before V8 would end the process.
 */
// @tier long
import { expect, it } from "vitest";
import { RespClient, RespError, type RespValue } from "../support/resp-client.ts";
import { TestCluster } from "./harness.ts";

const VALUE = "v".repeat(20_000);
const AT_ONCE = 100;
/** More than twice what the heap has. */
const KEYS_MAX = 30_000;

it.each([{}, { "max-memory": "2gb", eviction: "lru" }])(
  "a node with %o whose heap is full of lists refuses growth, and serves the rest",
  async (settings) => {
    const cluster = new TestCluster();
    const node = cluster.launch(settings, [], ["env", "NODE_OPTIONS=--max-old-space-size=256"]);
    await node.untilReady();
    const client = await RespClient.open(node.respPort);
    const each = async (first: number, send: (key: string) => Promise<RespValue>): Promise<RespValue[]> =>
      await Promise.all(Array.from({ length: AT_ONCE }, (_, at) => send(`key:${first + at}`)));

    let refused: readonly RespValue[] = [];
    let keys = 0;
    for (; refused.length === 0 && keys < KEYS_MAX; keys += AT_ONCE)
      refused = (await each(keys, (key) => client.send("RPUSH", key, VALUE))).filter((reply) => reply !== 1);
    expect(refused[0]).toBeInstanceOf(RespError);
    expect(refused[0]).toHaveProperty("message", expect.stringContaining("OOM command not allowed"));

    for (let first = 0; first < keys - AT_ONCE; first += AT_ONCE)
      expect(new Set(await each(first, (key) => client.send("LLEN", key)))).toEqual(new Set([1]));
    expect(await client.ask("LINDEX", "key:0", "0")).toBe(VALUE);
    expect(String(await client.ask("INFO"))).toContain("evicted_keys:0\r\n");
    expect(await each(0, (key) => client.send("DEL", key))).toEqual(new Array(AT_ONCE).fill(1));
    expect(await client.ask("SET", "again", VALUE)).toBe("OK");
    expect(node.lines.join("\n")).toMatch(/"event":"capacity-near".*"event":"capacity-reached"/s);
    expect(node.exit).toBe(null);
  },
);

it.each([
  ["short strings", 120_000, (key) => ["SET", key, "v".repeat(2_000)]],
  ["long strings", 6_000, (key) => ["SET", key, "v".repeat(40_000)]],
  ["bitmaps", 60, (key) => ["SETBIT", key, "32000000", "1"]],
])("%s of twice the size of the heap are stored, and survive SWAPDB", async (_, keys, commandFor) => {
  const cluster = new TestCluster();
  const node = cluster.launch({ shards: "2" }, [], ["env", "NODE_OPTIONS=--max-old-space-size=120"]);
  await node.untilReady();
  const client = await RespClient.open(node.respPort);
  const step = keys / 60;
  for (let first = 0; first < keys; first += step) {
    const batch = Array.from({ length: step }, (_, at) => client.send(...commandFor(`key:${first + at}`)));
    expect((await Promise.all(batch)).filter((reply) => reply instanceof RespError)).toEqual([]);
  }
  const length = await client.ask("STRLEN", "key:0");
  // SWAPDB copies every key, which can outlast the request timeout on a busy machine.
  const reply = await client.send("SWAPDB", "0", "1");
  expect(reply instanceof RespError ? reply.message : reply).toMatch(/^OK$|^TIMEOUT .*ambiguous/);
  await client.ask("SELECT", "1");
  await expect.poll(() => client.ask("DBSIZE")).toBe(keys);
  expect(await client.ask("STRLEN", `key:${keys - 1}`)).toBe(length);
});

it("scripts that grow all shards at the same time do not fill the heap", async () => {
  const cluster = new TestCluster();
  const node = cluster.launch(
    { shards: "16", "max-memory": "64mb", eviction: "lru" },
    [],
    ["env", "NODE_OPTIONS=--max-old-space-size=256"],
  );
  await node.untilReady();
  const source = "for i = 1, 6000 do redis.call('SETBIT', KEYS[1] .. i, 1600000, 1) end";
  const clients = await Promise.all(Array.from({ length: 64 }, () => RespClient.open(node.respPort)));
  const replies = await Promise.all(clients.map((client, at) => client.send("EVAL", source, "1", `{${at}}`)));
  for (const reply of replies) expect(reply).toHaveProperty("message", expect.stringMatching(/OOM|TIMEOUT/));
  expect(await clients[0]?.ask("FLUSHALL")).toBe("OK");
});
