/** `changes()` as programs use it. */
// @tier full-timing
import { Redis } from "ioredis";
import { expect, onTestFinished, test } from "vitest";
import { CremaNode } from "../../../../src/index.ts";
import { LoginCluster } from "../../../library/client/login-cluster.ts";

async function openNode(options = {}): Promise<CremaNode> {
  const node = await CremaNode.open({ port: 0, shards: 4, ...options });
  onTestFinished(() => node.close());
  return node;
}

/** The changes up to the batch for which `isLast` holds. */
async function readUntil(feed, isLast) {
  const changes = [];
  for (;;) {
    const { value: batch } = await feed.next();
    changes.push(...batch.changes);
    if (isLast(batch)) return changes;
  }
}

const hasKey = (key: string) => (batch) => batch.changes.some((change) => change.key === key);

test("a snapshot shows every type of value, and bytes that are not text survive", async () => {
  const node = await openNode({ respPort: 0 });
  const redis = new Redis({ ...node.respAddress, db: 2 });
  onTestFinished(() => redis.disconnect());
  await node.put("bytes", Uint8Array.of(255, 0));
  await redis.set("text", "\ufeffgrün", "PXAT", 4_000_000_000_000);
  await redis
    .pipeline()
    .hset("hash", "f", "v")
    .rpush("list", "a", "b")
    .sadd("set", "m")
    .zadd("zset", "inf", "m")
    .xadd("stream", "1-1", "f", "v")
    .exec();
  await redis.rpush("long", ...Array.from({ length: 3_000 }, (_, at) => `${at}`.padStart(50)));

  const changes = await readUntil(node.changes(), ({ consistent }) => consistent);

  const byKey = Object.fromEntries(
    changes.filter(({ op }) => op === "set").map((change) => [change.key, change]),
  );
  expect(byKey).toMatchObject({
    [btoa("bytes")]: { encoding: "base64", database: 0, value: "/wA=", expiresAtMs: null, timeMs: null },
    text: { database: 2, type: "string", value: "\ufeffgrün", expiresAtMs: 4_000_000_000_000 },
    hash: { type: "hash", value: [["f", "v"]] },
    list: { type: "list", value: ["a", "b"] },
    set: { type: "set", value: ["m"] },
    zset: { type: "zset", value: [["m", "inf"]] },
    stream: { type: "stream", value: [["1-1", ["f", "v"]]] },
  });
  const parts = changes.filter(({ key }) => key === "long");
  expect([parts.at(-1).op, parts.flatMap(({ value }) => value)]).toEqual([
    "more",
    await redis.lrange("long", 0, -1),
  ]);
});

test("changes name their operation, and the end of their transaction", async () => {
  const node = await openNode();
  const feed = node.changes({ from: "now", prefix: ["a:", "b:"] });
  await feed.started;
  await node.put("other", "1");
  await node.transaction(["a:1", "a:2", "a:3", "b:1"].map((key) => ({ type: "increment", key })));
  const transaction = await readUntil(feed, hasKey("a:1"));
  expect(transaction.map(({ op, value, last }) => `${op} ${value} ${last}`)).toEqual([
    ...Array(3).fill("set 1 false"),
    "set 1 true",
  ]);
  expect(new Set(transaction.map((change) => change.transaction))).toEqual(
    new Set([expect.stringMatching(/^\d+:\d+:\d+$/)]),
  );

  await node.hash("a:hash").set("f", "1");
  await node.hash("a:hash").set("g", "2");
  await node.expire("a:hash", 1);
  expect(await readUntil(feed, ({ changes }) => changes.at(-1)?.op === "delete")).toMatchObject([
    { op: "set", type: "hash", timeMs: expect.closeTo(Date.now(), -5) },
    { op: "command", commands: [["hset", "a:hash", "g", "2"]] },
    { op: "expire", expiresAtMs: expect.any(Number) },
    { op: "delete", reason: "expired" },
  ]);
});

test("batches end at their number of records or bytes, or after their delay", async () => {
  const node = await openNode({ shards: 1 });
  const feeds = [{ batchRecords: 4 }, { batchBytes: 2_500 }, { batchDelayMs: 200 }].map((limit) =>
    node.changes({ from: "now", batchDelayMs: 60_000, ...limit }),
  );
  await Promise.all(feeds.map(({ started }) => started));
  for (let number = 0; number < 10; number++) await node.put(`key${number}`, "x".repeat(1_000));
  const sizes = await Promise.all(feeds.map(async (feed) => (await feed.next()).value.changes.length));
  expect(sizes).toEqual([4, 3, 10]);
});

test("a feed ends by close, and fails by its signal or when its node closes", async () => {
  const node = await openNode();
  const abort = new AbortController();
  const options = { from: "now", batchDelayMs: 60_000 };
  const [closed, aborted, left] = [
    node.changes(options),
    node.changes({ ...options, signal: abort.signal }),
    node.changes(options),
  ];
  const results = Promise.allSettled([closed.next(), aborted.next(), left.next(), left.next()]);
  closed.close();
  abort.abort();
  await node.close();
  expect(await results).toMatchObject([
    { value: { done: true } },
    { reason: { code: "CREMA_ABORTED" } },
    { reason: { code: "CREMA_CLOSED" } },
    { reason: { name: "TypeError" } },
  ]);
  expect(() => node.changes()).toThrow(/closed/);
});

test("a client that has logged in as a user gets the changes of the prefixes that its rules allow", async () => {
  const cluster = new LoginCluster();
  onTestFinished(() => cluster.close());
  await cluster.add();
  const [app, other] = [await cluster.connect("app"), await cluster.connect("other")];
  await Promise.all([app.put("app:1", "1"), other.put("other:1", "1")]);
  const denied = (rule: string) => ({ code: "CREMA_NOT_ALLOWED", message: expect.stringContaining(rule) });
  await expect(app.changes({ prefix: "app:" }).next()).rejects.toMatchObject(denied("+sync"));

  await cluster.acl("SETUSER", "app", "+sync");
  const feed = app.changes({ prefix: "app:" });
  expect((await readUntil(feed, ({ consistent }) => consistent)).flatMap(({ key }) => key ?? [])).toEqual([
    "app:1",
  ]);
  await expect(readUntil(app.changes(), () => false)).rejects.toMatchObject({ code: "CREMA_NOT_ALLOWED" });
  await expect(app.changes({ from: "now", prefix: "app:", slowWriters: true }).next()).rejects.toMatchObject(
    denied("crema|manage"),
  );
});
