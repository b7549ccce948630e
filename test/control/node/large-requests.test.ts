/** Requests that exceed one log entry, one query or the usual timeouts. */
import { describe, expect, test, vi } from "vitest";
import { STRING_BYTES_MAX } from "../../../src/foundation/base/limits.ts";
import { isLimitReply } from "../../../src/storage/shard/metering/limit-replies.ts";
import { fleet, members } from "./cross-shard-fleet.ts";

const SMALL_PARTS = { partBytesMax: 48_000 };
const rename = (from, to) => ({ type: "rename", from, to, onlyIfAbsent: false });
const machinesOf = (cluster, key) =>
  cluster.living.flatMap(({ node }) => node.shards.machine(node.router.shardOf(key)) ?? []);

/** Calls `action` once, when `node` is about to send the tenth piece of a staged part. */
function atTenthPiece({ router: { writes } }, action) {
  const send = writes.send.bind(writes);
  const spy = vi.spyOn(writes, "send").mockImplementation((shard, op, ...rest) => {
    if (op.type === "stage" && op.piece === 10) {
      spy.mockRestore();
      action();
    }
    send(shard, op, ...rest);
  });
}

describe("a staged value", () => {
  test("arrives whole, of every type, also on a replica that is restored from a snapshot halfway", async () => {
    const {
      cluster,
      nodes,
      keys: [from, to],
      send,
      call,
      script,
    } = await fleet(1, {}, 3, SMALL_PARTS);
    for (const [add, [read, ...range]] of [
      ["'rpush', k, m", ["lrange", "0", "-1"]],
      ["'sadd', k, m", ["smembers"]],
      ["'hsetex', k, 'ex', 500, 'fields', 1, m, i", ["hgetall"]],
      ["'zadd', k, i % 7, m", ["zrange", "0", "-1", "withscores"]],
      ["'xadd', k, i .. '-1', 'f', m", ["xrange", "-", "+"]],
    ]) {
      await cluster.settle(
        script(
          `local k = KEYS[1] for i = 1, 1000 do local m = i .. ('.'):rep(i % 400) redis.call(${add}) end`,
          [from],
        ),
      );
      const before = await call(read, from, ...range);
      const reload = vi.fn(() => {
        const [machine] = machinesOf(cluster, to);
        const [source, sink] = [machine.beginSnapshot(), machine.beginRestore()];
        for (let slice = source.next(4_096); slice !== null; slice = source.next(4_096)) sink.write(slice);
        sink.finish();
        sink.install();
      });
      atTenthPiece(nodes[0], reload);
      expect(await cluster.settle(send(rename(from, to)))).toBe(1);
      expect(reload).toHaveBeenCalled();
      expect(await call(read, to, ...range)).toEqual(before);
      expect(await call(read, from, ...range)).toEqual([]);
      await cluster.run(500);
      expect(new Set(machinesOf(cluster, to).map(({ cache }) => cache.digest())).size).toBe(1);
    }
  });

  test.each(["coordinator", "leader"])(
    "is all or nothing when its %s dies, and leaves no pieces",
    async (victim) => {
      const {
        cluster,
        nodes,
        keys: [from, to],
        send,
        call,
        onKey,
      } = await fleet(2, {}, 3, SMALL_PARTS);
      await call("rpush", from, ...members(1_000, 200));
      await call("rpush", to, "old");
      const dying =
        victim === "coordinator"
          ? 0
          : nodes.findIndex(({ shards, router }) => shards.group(router.shardOf(to)).isLeader);
      atTenthPiece(nodes[0], () => cluster.kill(cluster.members[dying]));
      void send(rename(from, to));
      await cluster.run(10_000);
      const length = (key) => onKey(key, { type: "call", args: ["llen", key] }, (dying + 1) % 3);
      expect([await length(from), await length(to)]).toEqual(victim === "leader" ? [0, 1_000] : [1_000, 1]);
      expect(machinesOf(cluster, to).map(({ cache }) => cache.hasTransactions)).toEqual([false, false]);
    },
  );

  test("above the size of a reply moves between other nodes, although its source keeps changing", async () => {
    const {
      cluster,
      nodes,
      keys: [from, to],
      send,
      call,
    } = await fleet(3);
    for (let part = 0; part < 2; part++) await call("rpush", from, ...members(130, 100_000));
    let [isOver, pushed] = [false, 260];
    const writing = (async () => {
      for (; !isOver; pushed++)
        await send({ type: "call", args: ["rpush", from, "x"] }, 1, nodes[1].router.shardOf(from));
    })();
    expect(await cluster.settle(send(rename(from, to)))).toBe(1);
    isOver = true;
    await cluster.settle(writing);
    expect(await call("llen", from)).toBeLessThan(5);
    expect((await call("llen", from)) + (await call("llen", to))).toBe(pushed);
  });

  test("is refused if it does not fit, and changes nothing", async () => {
    const {
      cluster,
      keys: [from, to],
      send,
      call,
    } = await fleet(4, { maxMemoryBytes: 2 ** 20, evictionPolicy: "none" }, 3, SMALL_PARTS);
    await call("rpush", from, ...members(700, 1_000));
    await expect(cluster.settle(send({ type: "call", args: ["copy", from, to] }))).rejects.toMatchObject({
      code: "CREMA_CAPACITY",
      ambiguous: false,
    });
    expect([await call("llen", from), await call("llen", to)]).toEqual([700, 0]);
  });
});

test("a transaction across shards changes nothing if any of its parts exceeds a limit", async () => {
  const {
    cluster,
    nodes: [{ router }],
    keys,
    call,
  } = await fleet(5);
  const step = (key, command) => ({ shard: router.shardOf(key), command, query: null });
  const transact = (steps) =>
    cluster.settle(new Promise((reply, fail) => router.transact(steps, [], 5_000, { reply, fail })));
  // On the deciding shard, and on another one.
  for (const [large, other] of [keys, keys.toReversed()]) {
    const fill = step(large, { type: "set-range", key: large, offset: STRING_BYTES_MAX - 1, value: "x" });
    const append = step(large, { type: "append", key: large, value: "x" });
    expect(
      await transact([step(other, { type: "call", args: ["rpush", other, "x"] }), fill, append]),
    ).toSatisfy(isLimitReply);
    expect([await call("llen", large), await call("llen", other)]).toEqual([0, 0]);
  }
});

describe("a script on a node that lacks its shards", () => {
  const CHAIN =
    "local n, at = 0, '1' while at do at = redis.call('get', 'n:' .. at) n = n + 1 end return n - 1";
  test.each([
    ["follows a chain of keys", CHAIN, 1],
    ["follows a chain of keys while it holds all shards", `redis.call('dbsize') ${CHAIN}`, 1],
    [
      "reads the keys of a scan one by one",
      "local n, at = 0, '0' repeat local page = redis.call('scan', at) at = page[1] for _, key in ipairs(page[2]) do n = n + math.min(1, redis.call('get', key)) end until at == '0' return n",
      0.1,
    ],
  ])("takes linear time if it %s", async (_, source, queriesPerKey) => {
    const count = 2_000;
    const {
      cluster,
      nodes: [node],
      script,
    } = await fleet(6);
    await cluster.settle(script(`for i = 1, ${count} do redis.call('set', 'n:' .. i, i + 1) end`, []));
    await cluster.run(100);
    let operations = 0;
    for (const method of ["run", "runResumably"]) {
      const run = node.scripts[method].bind(node.scripts);
      node.scripts[method] = (shard, order, ...rest) =>
        run(shard, { ...order, execute: (...args) => ++operations && order.execute(...args) }, ...rest);
    }
    const read = vi.spyOn(node.router, "read");
    expect(await cluster.settle(script(source, []))).toBe(count);
    // A restart at every query would take 700 times the count.
    expect(operations).toBeLessThan(20 * count);
    expect(read.mock.calls.filter((call) => call[5] === "step").length).toBeLessThan(queriesPerKey * count);
  });
});

test.each([true, false])(
  "a blocked node keeps its leaderships only if it reports progress: %s",
  async (reports) => {
    const { cluster, nodes, script, send } = await fleet(7, {}, 3);
    const progress = vi.spyOn(nodes[0].turns, "onProgress");
    await cluster.settle(
      script("for i = 1, 20 do redis.call('incr', 'k' .. i) end for i = 1, 1e6 do end", []),
    );
    expect(progress).toHaveBeenCalled();
    const leaders = cluster.leaders();
    const [blocked, ...others] = cluster.members;
    blocked.clock.pause();
    for (const { address } of others) cluster.network.stallStreams(blocked.address, address);
    // Requests that wait for the node make the others doubt their links to it.
    for (const key of members(20, 2))
      void send({ type: "increment", key, by: 1 }, 1, nodes[1].router.shardOf(key));
    for (let elapsedMs = 0; elapsedMs < 4_000; elapsedMs += 50) {
      if (reports) nodes[0].turns.progress();
      await cluster.run(50);
    }
    expect(cluster.leaders().every((leader, shard) => leader === leaders[shard])).toBe(reports);
  },
);
