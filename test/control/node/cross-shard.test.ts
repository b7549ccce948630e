/** Commands and scripts across shards on whole nodes, each of which holds only some of the shards. */
import { expect, test, vi } from "vitest";
import { fleet, members } from "./cross-shard-fleet.ts";

test("one element moves between large lists without a copy of either", async () => {
  const {
    cluster,
    nodes,
    keys: [from, to],
    send,
    call,
  } = await fleet(1);
  for (const key of [from, to]) await call("rpush", key, ...members(2_000, 500));
  const read = vi.spyOn(nodes[0].router, "read");
  expect(await cluster.settle(send({ type: "call", args: ["lmove", from, to, "left", "right"] }))).toBe(
    members(1, 500)[0],
  );
  const asked = read.mock.calls.filter((call) => call[5] === "step").map(([, query]) => query);
  expect(asked.map(({ type }) => type)).toEqual([
    "copy-small-keys",
    "copy-small-keys",
    "try-calls",
    "try-calls",
  ]);
  expect(Math.max(...asked.map(({ bytesMax = 0 }) => bytesMax))).toBeLessThan(20_000);
  expect([await call("llen", from), await call("llen", to)]).toEqual([1_999, 2_001]);
});

test.each([
  ["rpush", "llen", (member) => [member]],
  ["sadd", "scard", (member) => [member]],
  ["hset", "hlen", (member) => [member, "v"]],
  ["zadd", "zcard", (member) => ["1", member]],
])("RENAME moves a large collection (%s) with its expiry", async (add, size, argumentsOf) => {
  const {
    cluster,
    nodes,
    keys: [from, to],
    send,
    call,
    onKey,
  } = await fleet(2);
  await onKey(from, { type: "call", args: [add, from, ...members(20_000, 100).flatMap(argumentsOf)] });
  await onKey(from, { type: "expire", key: from, ttlMs: 60_000, condition: "always" });
  expect(await cluster.settle(send({ type: "rename", from, to, onlyIfAbsent: false }))).toBe(1);
  expect([await call(size, from), await call(size, to)]).toEqual([0, 20_000]);
  await cluster.run(59_000);
  expect(await call(size, to)).toBe(20_000);
  await cluster.run(1_100);
  expect(await call(size, to)).toBe(0);
  expect(nodes[0].crossShard.counters).toMatchObject({ jobs: 1, conflicts: 0 });
});

test("scripts of all nodes on the same keys commit in batches, although plain writes never pause", async () => {
  const {
    cluster,
    nodes,
    keys: [hot, other],
    onKey,
    send,
    script,
  } = await fleet(4, {}, 3);
  let [isOver, plain] = [false, 0];
  const write = async () => {
    for (; !isOver; plain++)
      await send({ type: "increment", key: hot, by: 1 }, 1, nodes[1].router.shardOf(hot));
  };
  const writers = Promise.all([write(), write(), write()]);
  const source =
    "redis.call('set', KEYS[1], (redis.call('get', KEYS[1]) or 0) + 1) return redis.call('incr', KEYS[2])";
  const sums = await cluster.settle(
    Promise.all(Array.from({ length: 90 }, (_, at) => script(source, [hot, other], at % 3))),
  );
  isOver = true;
  await cluster.settle(writers);
  expect(new Set(sums).size).toBe(90);
  expect(await onKey(hot, { type: "increment", key: hot, by: 0 })).toBe(plain + 90);
  expect(nodes.map(({ crossShard }) => crossShard.counters.commits)).toEqual([1, 1, 1]);
});

test("a script with hundreds of undeclared keys needs few rounds", async () => {
  const { cluster, nodes, keys, script } = await fleet(5);
  const runs = vi.spyOn(nodes[0].scripts, "run");
  expect(
    await cluster.settle(script("for i = 1, 500 do redis.call('incr', 'n' .. i) end return 1", keys)),
  ).toBe(1);
  expect(runs).toHaveBeenCalledTimes(2);
});

test("at the memory limit a script is refused whole, and one that only removes is not", async () => {
  const {
    cluster,
    nodes,
    keys: [one, two],
    script,
  } = await fleet(6, { maxMemoryBytes: 1_100_000, evictionPolicy: "none" });
  const fill = (bytes) =>
    script(`redis.call('incr', KEYS[1]) redis.call('set', KEYS[2], string.rep('x', ${bytes}))`, [one, two]);
  await cluster.settle(fill(10));
  await expect(cluster.settle(fill(2_000_000))).rejects.toMatchObject({
    code: "CREMA_CAPACITY",
    ambiguous: false,
  });
  expect(await cluster.settle(nodes[0].cache.consistentGet(one))).toBe("1");
  expect(await cluster.settle(script("return redis.call('del', KEYS[1], KEYS[2])", [one, two]))).toBe(2);
});

test("blocked clients take one element each, the oldest first, and those that have gone take none", async () => {
  const {
    cluster,
    keys: [one, two],
    call,
    block,
  } = await fleet(7);
  const [gone, first, second] = [1, 2, 3].map(() => block(["blpop", one, two, "0"]));
  const timed = block(["blpop", one, two, "1"], 1_000);
  await cluster.run(1_100);
  expect(timed.replies).toEqual([null]);
  expect(gone.call.leave()).toBe(true);
  await call("rpush", two, "a");
  await cluster.run(500);
  for (const key of [one, two]) await call("rpush", key, "b");
  await cluster.run(500);
  expect([gone.replies, first.replies, second.replies.length]).toEqual([[], [[two, "a"]], 1]);
  expect((await call("llen", one)) + (await call("llen", two))).toBe(1);
  const leaving = block(["blpop", one, two, "0"]);
  expect(leaving.call.leave()).toBe(false);
  await cluster.run(500);
  expect([leaving.replies, (await call("llen", one)) + (await call("llen", two))]).toEqual([[], 1]);
  expect(
    cluster.members
      .flatMap(({ node }) => [...node.groups.groups()])
      .some(({ machine }) => machine.cache?.waits.isBusy),
  ).toBe(false);
});

test("blocking reads of streams wake for any shard", async () => {
  const {
    cluster,
    keys: [one, two],
    call,
    block,
  } = await fleet(8);
  for (const key of [one, two]) await call("xadd", key, "1", "f", "v");
  const read = block(["xread", "block", "0", "streams", one, two, "$", "$"]);
  await cluster.run(500);
  await call("xadd", two, "3", "f", "v");
  await cluster.run(500);
  expect(read.replies).toEqual([[two, [["3-0", ["f", "v"]]]]]);
});

test("a blocked move survives the death of a leader, and fails when its node closes", async () => {
  const {
    cluster,
    nodes,
    keys: [from, to],
    call,
    block,
  } = await fleet(9, {}, 3);
  const [moving, staying] = [1, 2].map(() => block(["blmove", from, to, "left", "left", "0"]));
  await cluster.run(500);
  cluster.kill(cluster.members.find(({ node }) => node.shards.group(node.router.shardOf(from))?.isLeader));
  await cluster.run(3_000);
  await call("rpush", from, "job");
  await cluster.run(2_000);
  expect([moving.replies, await call("lrange", to, "0", "-1")]).toEqual([["job"], ["job"]]);
  nodes[0].router.close();
  expect(staying.replies).toMatchObject([{ code: "CREMA_CLOSED", ambiguous: false }]);
});

test.each([
  ["memory", "string.rep('x', 2^28)", /all its memory/],
  ["a value", "redis.pcall('setrange', KEYS[2], 2^29, 'x')", /maximum allowed size/],
  ["growth", "for day = 1, 1500 do redis.pcall('setbit', 'day:' .. day, 4e6, 1) end", /^OOM/],
])(
  "a script that exceeds the limit on %s changes no shard, and spares its batch",
  async (_, source, error) => {
    const { cluster, keys, call, script } = await fleet(1, { maxMemoryBytes: 8 * 2 ** 20 });
    const push = "redis.call('rpush', KEYS[1], 'x')";
    const scripts = [`return ${push}`, `${push} ${source}`, `return ${push}`];
    const replies = await cluster.settle(Promise.all(scripts.map((each) => script(each, keys))));
    expect(replies).toMatchObject([1, { text: expect.stringMatching(error) }, 2]);
    expect(await call("llen", keys[0])).toBe(2);
  },
);

test("a loop over SCAN finds each key once, with few queries", async () => {
  const { cluster, nodes, script } = await fleet(1);
  await cluster.settle(script("for i = 1, 3000 do redis.call('set', 'page:' .. i, 1) end", []));
  const read = vi.spyOn(nodes[0].router, "read");
  const loop = `local cursor, found = '0', 0
    repeat local page = redis.call('scan', cursor) cursor, found = page[1], found + #page[2] until cursor == '0'
    return found`;
  expect(await cluster.settle(script(loop, []))).toBe(3_000);
  expect(read.mock.calls.filter((call) => call[5] === "step").length).toBeLessThan(30);
});
