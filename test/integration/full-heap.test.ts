/**
 * A node to which nobody gave a limit, and whose heap is small: it refuses to grow before V8 would end it.
 */
import { expect, it } from "vitest";
import { TestCluster } from "./harness.ts";
import { RespClient, RespError, type RespValue } from "./resp-client.ts";

const VALUE = "v".repeat(20_000);
const AT_ONCE = 100;
/** More than twice what the heap has. */
const KEYS_MAX = 30_000;

it("a node that is filled without a limit refuses writes, and still answers reads and removals", async () => {
  const cluster = new TestCluster();
  const node = cluster.launch({}, [], ["env", "NODE_OPTIONS=--max-old-space-size=256"]);
  await node.untilReady();
  const client = await RespClient.open(node.respPort);
  const each = async (first: number, send: (key: string) => Promise<RespValue>): Promise<RespValue[]> =>
    await Promise.all(Array.from({ length: AT_ONCE }, (_, at) => send(`key:${first + at}`)));

  let refused: readonly RespValue[] = [];
  let keys = 0;
  for (; refused.length === 0 && keys < KEYS_MAX; keys += AT_ONCE)
    refused = (await each(keys, (key) => client.send("SET", key, VALUE))).filter((reply) => reply !== "OK");
  expect(refused[0]).toBeInstanceOf(RespError);
  expect(refused[0]).toHaveProperty("message", expect.stringContaining("OOM command not allowed"));

  // What adds nothing goes on, also where it leaves V8 much to collect.
  for (let round = 0; round < 50; round++)
    expect(await each(0, (key) => client.send("SET", key, VALUE))).not.toContainEqual(expect.any(RespError));
  for (let first = 0; first < keys - AT_ONCE; first += AT_ONCE)
    expect(new Set(await each(first, (key) => client.send("STRLEN", key)))).toEqual(new Set([VALUE.length]));
  expect(await client.ask("GET", "key:0")).toBe(VALUE);
  expect(String(await client.ask("INFO"))).toContain("evicted_keys:0\r\n");
  expect(await each(0, (key) => client.send("DEL", key))).toEqual(new Array(AT_ONCE).fill(1));
  expect(await client.ask("SET", "again", VALUE)).toBe("OK");
  expect(node.lines.join("\n")).toMatch(/"event":"capacity-near".*"event":"capacity-reached"/s);
  expect(node.exit).toBe(null);
});

it("bitmaps fill the heap like any other value", async () => {
  const cluster = new TestCluster();
  const node = cluster.launch({}, [], ["env", "NODE_OPTIONS=--max-old-space-size=256"]);
  await node.untilReady();
  const client = await RespClient.open(node.respPort);
  const replies = await Promise.all(
    Array.from({ length: 100 }, (_, at) => client.send("SETBIT", `bits:${at}`, "32000000", "1")),
  );
  expect(replies.filter((reply) => reply === 0).length).toBeGreaterThan(20);
  expect(replies).toContainEqual(expect.objectContaining({ message: expect.stringContaining("OOM") }));
  expect(await client.ask("BITCOUNT", "bits:0")).toBe(1);
  expect(
    Number(/^crema_capacity_used_ratio\S* (\S+)/m.exec(await node.httpText("/metrics"))?.[1]),
  ).toBeGreaterThan(0.5);
});

it("scripts that grow all shards at the same time do not fill the heap", async () => {
  const cluster = new TestCluster();
  const node = cluster.launch(
    { shards: "16", "max-memory": "64mb" },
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
