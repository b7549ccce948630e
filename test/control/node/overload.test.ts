/** Whole clusters under more load than they can serve at once, in virtual time. */
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { ANY_SHARD } from "../../../src/foundation/base/ids.ts";
import { TransitBudget } from "../../../src/foundation/scheduler/transit-budget.ts";
import { promisedReply } from "../../../src/requests/contracts/promised-reply.ts";
import { IncrementalQueries } from "../../../src/requests/replica/incremental-queries.ts";
import { Attempt } from "../../../src/requests/routing/cross-shard/attempt.ts";
import { ITEMS_PER_TURN, Trial } from "../../../src/storage/shard/cross-shard/trial.ts";
import { Workspace } from "../../../src/storage/shard/cross-shard/workspace.ts";
import { connectTo } from "../../support/simulated-redis.ts";
import { connected } from "../../support/virtual-client.ts";
import { fleet } from "../reshard/split-fleet.ts";

const range = (length) => Array.from({ length }, (_, at) => at);

async function oneShard(options = {}) {
  const { cluster } = await fleet(1, { options: { shards: 1, evictionPolicy: "lru", ...options } });
  expect(await cluster.until(() => cluster.settledWith(3), 60_000)).toBe(true);
  const leads = ({ node }) => node.shards.group(0).isLeader;
  return {
    cluster,
    leader: cluster.members.find(leads),
    follower: cluster.members.find((each) => !leads(each)),
  };
}

describe("a long read that waits in the queue", () => {
  /** Returns a cluster with a large set, in which no long read starts before `release`. */
  async function blocked() {
    const { cluster, leader, follower } = await oneShard();
    await cluster.settle(
      connectTo(cluster, leader).ask(["SADD", "set", ...range(9_000).map((at) => `m${at}`)]),
    );
    const queues = cluster.members.map(({ node }) => node.shards.longReads);
    const hasReplyRoom = vi.fn(() => false);
    for (const queue of queues) queue.hasReplyRoom = hasReplyRoom;
    const callers = { leader: leader.node, follower: follower.node, client: await connected(cluster, 9) };
    const query = { type: "call", args: ["smembers", "set"] };
    return {
      cluster,
      leader,
      follower,
      release: () => hasReplyRoom.mockReturnValue(true),
      cancelled: () => queues.reduce((sum, { counters }) => sum + counters.cancelled, 0),
      read: (caller, consistency, timeoutMs, signal) =>
        promisedReply(
          (sink) => callers[caller].cache.requests.read(0, query, consistency, timeoutMs, sink),
          signal,
        ).then(
          ({ length }) => length,
          ({ code }) => code,
        ),
    };
  }
  const PATHS = ["leader", "follower", "client"].flatMap((caller) => [
    [caller, "linearizable"],
    [caller, "local"],
  ]);

  test.for(PATHS)("is queued once, for as long as its timeout allows: %s, %s", async (path) => {
    const { cluster, read, release } = await blocked();
    const add = vi.spyOn(IncrementalQueries.prototype, "add");
    onTestFinished(() => add.mockRestore());
    const replies = Promise.all([read(...path, 20_000), read(...path, 1_000)]);
    await cluster.run(8_000);
    release();
    expect(await cluster.settle(replies)).toEqual([9_000, "CREMA_BUSY"]);
    expect(add.mock.calls.length).toBe(2);
  });

  test("is cancelled by an abort, on every path", async () => {
    const { cluster, read, cancelled } = await blocked();
    const controller = new AbortController();
    for (const path of PATHS) void read(...path, 20_000, controller.signal);
    await cluster.run(200);
    controller.abort();
    await cluster.run(200);
    expect(cancelled()).toBe(PATHS.length);
  });

  test("is cancelled when its Redis connection closes", async () => {
    const { cluster, leader, follower, cancelled } = await blocked();
    const connections = [leader, follower].map((member) => connectTo(cluster, member));
    for (const connection of connections) void connection.ask("SMEMBERS set");
    await cluster.run(200);
    for (const connection of connections) connection.reset();
    await cluster.run(200);
    expect(cancelled()).toBe(2);
  });

  test("lets small requests pass, and does not see their writes", async () => {
    const { cluster, follower, read, release } = await blocked();
    const reply = read("follower", "linearizable", 20_000);
    await cluster.run(100);
    const small = connectTo(cluster, follower).ask("SADD set new", "SCARD set");
    expect(await cluster.settle(small, 500)).toEqual([1, 9_001]);
    release();
    expect(await cluster.settle(reply)).toBe(9_000);
  });

  test("moves to the next leader", async () => {
    const { cluster, leader, read, release } = await blocked();
    const replies = Promise.all(PATHS.slice(2).map((path) => read(...path, 6_000)));
    await cluster.run(200);
    leader.clock.halt();
    release();
    expect(await cluster.settle(replies)).toEqual([9_000, 9_000, 9_000, 9_000]);
  });
});

describe("long commands of many connections", () => {
  /** Returns a cluster with a set whose copy takes the whole capacity of a line. */
  async function withLargeSet() {
    const { cluster, leader, follower } = await oneShard();
    const connect = () => connectTo(cluster, follower);
    await cluster.settle(connect().ask(["SADD", "set", ...range(20_000).map((at) => `m${at}`)]));
    return { cluster, leader, connect };
  }

  /** Holds back the requests that `member` sends by `method`, until the returned list is run. */
  function intercept({ node }, method, matches) {
    const held = [];
    const original = node.router[method].bind(node.router);
    vi.spyOn(node.router, method).mockImplementation((...args) =>
      matches(args[1]) ? held.push(() => original(...args)) : original(...args),
    );
    return held;
  }

  test("write one at a time, in order, while small requests pass", async () => {
    const { cluster, connect } = await withLargeSet();
    const ended = [];
    const copies = range(5).map(async (at) => {
      ended.push([at, ...(await connect().ask(`SUNIONSTORE copy:${at} set`))]);
    });
    const small = connect()
      .ask("SET small 1")
      .then(() => ended.length);
    await cluster.settle(Promise.all(copies));
    expect(ended.map(([, size]) => size)).toEqual(Array(5).fill(20_000));
    expect(await small).toBeLessThanOrEqual(1);
  });

  test("walk the keys two at a time, and the newest first once a client has given up", async () => {
    const { cluster, follower } = await oneShard();
    const pages = intercept(follower, "read", ({ type }) => type === "scan");
    const [ended, connections] = [[], []];
    for (const at of range(6)) {
      connections.push(connectTo(cluster, follower));
      connections[at].ask("KEYS key-1").then(
        () => ended.push(at),
        () => {},
      );
      await cluster.run(20);
    }
    expect(pages).toHaveLength(2);
    connections[2].reset();
    await cluster.run(20);
    while (pages.length > 0) {
      pages.shift()();
      await cluster.run(50);
    }
    // The request of the reset connection ends at once.
    expect(ended).toEqual([2, 0, 1, 5, 4, 3]);
  });

  test("are refused without an effect after half a minute of waiting, and free their turn when they end", async () => {
    const { cluster, leader, connect } = await withLargeSet();
    const follower = cluster.members.find((each) => each !== leader);
    const writes = intercept(follower, "write", ({ type }) => type === "call");
    const [first, second] = [connect(), connect()];
    first.ask("SUNIONSTORE first set").catch(() => {});
    await cluster.run(20);
    const waiting = second.ask("SUNIONSTORE second set", "EXISTS second");
    await cluster.run(31_000);
    first.reset();
    writes[0]();
    expect(JSON.stringify(await cluster.settle(waiting), ["message", "text", "error"])).toMatch(
      /BUSY too many long.*,0]$/,
    );
    void second.ask("SUNIONSTORE second set");
    await cluster.run(20);
    expect(writes).toHaveLength(2);
  });

  test("write in their turn although their clients have left", async () => {
    const { cluster, leader, connect } = await withLargeSet();
    const follower = cluster.members.find((each) => each !== leader);
    const writes = intercept(follower, "write", ({ type }) => type === "call");
    for (const at of range(3)) {
      const connection = connect();
      connection.ask(`SUNIONSTORE copy:${at} set`).catch(() => {});
      await cluster.run(20);
      connection.reset();
    }
    while (writes.length > 0) {
      writes.shift()();
      await cluster.run(1_000);
    }
    expect(await cluster.settle(connect().ask("EXISTS copy:0 copy:1 copy:2"))).toEqual([3]);
  });

  test("are refused by the leader if they come in transactions, and its log has seconds of such work", async () => {
    const { cluster, connect } = await withLargeSet();
    const transactions = range(60).map(() => connect().ask("MULTI", "SUNIONSTORE copy set", "EXEC"));
    const replies = (await cluster.settle(Promise.all(transactions))).map((each) => each.at(-1));
    const refused = replies.filter((reply) => !Array.isArray(reply));
    expect(JSON.stringify(refused[0], ["message", "text", "error"])).toContain("BUSY");
    expect(replies.length - refused.length).toBeGreaterThanOrEqual(8);
    expect((await cluster.settle(connect().ask("MULTI", "SUNIONSTORE copy set", "EXEC"))).at(-1)).toEqual([
      20_000,
    ]);
  });
});

test.for(["SET", "APPEND"])(
  "a pipeline of large %s commands runs one at a time while the shards have too many",
  async (command) => {
    const { cluster, leader } = await oneShard();
    const connection = connectTo(cluster, leader);
    const entriesOf = async (bytes) => {
      const before = leader.node.shards.group(0).raft.lastIndex;
      await cluster.settle(connection.ask(...range(6).map((at) => [command, `${at}`, "v".repeat(bytes)])));
      return leader.node.shards.group(0).raft.lastIndex - before;
    };
    for (const _ of range(5)) await entriesOf(5_000);
    expect(await entriesOf(5_000)).toBeLessThan(6);
    const backedUp = vi.spyOn(TransitBudget.prototype, "delaysPipelined");
    onTestFinished(() => backedUp.mockRestore());
    backedUp.mockImplementation((bytes) => bytes > 4_096);
    expect(await entriesOf(5_000)).toBe(6);
    expect(await entriesOf(100)).toBeLessThan(6);
  },
);

test("the long strings of many clients are uploaded in turn, although they do not fit together", async () => {
  const { cluster } = await fleet(1, { machines: 1, options: { shards: 1, maxMemoryBytes: 40 * 2 ** 20 } });
  const value = new Uint8Array(17 * 2 ** 20);
  const clients = [];
  for (const at of range(6)) clients.push(await connected(cluster, 9 + at));
  const written = await cluster.settle(Promise.all(clients.map(({ cache }) => cache.put("long", value))));
  expect(new Set(written.map(({ version }) => version)).size).toBe(6);
});

describe("writers that outrun eviction", () => {
  const LIMITED = { maxMemoryBytes: 0, maxEntries: 1_000, evictionPolicy: "lru" };

  /** Writes 40,000 keys in commands of 4,000, each of which takes four entries to evict. Returns the replies. */
  async function warm(cluster, member, pauseMs = 0) {
    const connection = connectTo(cluster, member);
    const replies = [];
    for (const round of range(10)) {
      const command = ["MSET", ...range(4_000).flatMap((at) => [`${round}:${at}`, "v"])];
      replies.push(...(await cluster.settle(connection.ask(command))));
      await cluster.run(pauseMs);
    }
    return replies;
  }

  /** Delays each eviction that `node` proposes. */
  function slowEviction(cluster, { shards }, delayMs) {
    const evict = shards.evict.bind(shards);
    shards.evict = (...args) => cluster.clock.setTimer(delayMs, () => evict(...args));
  }

  test.for(["leader", "follower"])("wait instead of being refused, if the %s is full", async (role) => {
    const { cluster, ...members } = await oneShard();
    const { leader, follower } = members;
    await cluster.settle(members[role].node.capacity.changeLimits(LIMITED));
    slowEviction(cluster, leader.node, 100);
    expect(await warm(cluster, follower, 100)).toEqual(Array(10).fill("OK"));
    expect(leader.node.shards.machine(0).cache.entryCount).toBeLessThan(16_000);
  });

  test("are matched by larger removals while many of them wait in the log", async () => {
    const { cluster, leader } = await oneShard(LIMITED);
    const evict = vi.spyOn(leader.node.shards, "evict");
    vi.spyOn(leader.node.shards.group(0), "waiting", "get").mockReturnValue(1_500);
    await cluster.settle(
      connectTo(cluster, leader).ask(["MSET", ...range(5_000).flatMap((at) => [`${at}`, "v"])]),
    );
    await cluster.run(500);
    expect(evict.mock.calls[0][1].items).toHaveLength(3_000);
  });

  test("are refused if eviction removes nothing", async () => {
    const { cluster, leader } = await oneShard(LIMITED);
    slowEviction(cluster, leader.node, 600_000);
    expect(JSON.stringify((await warm(cluster, leader)).at(-1), ["message", "text", "error"])).toContain(
      "OOM",
    );
  });
});

describe("cross-shard execution", () => {
  test("prepares a large transaction over several turns", async () => {
    const { cluster } = await fleet(1, { machines: 1 });
    const perTurn = [0];
    const { run } = Workspace.prototype;
    const spy = vi.spyOn(Workspace.prototype, "run").mockImplementation(function (...args) {
      if (perTurn[0]++ === 0) cluster.clock.defer(() => perTurn.unshift(0));
      return run.apply(this, args);
    });
    onTestFinished(() => spy.mockRestore());
    const writes = range(5_000).map((at) => `SET ${at} v`);
    const sent = connectTo(cluster, cluster.members[0]).ask(
      "MULTI",
      ["EVAL", "return 1", "0"],
      ...writes,
      "EXEC",
    );
    expect((await cluster.settle(sent)).at(-1)).toEqual([1, ...writes.map(() => "OK")]);
    expect(Math.max(...perTurn)).toBe(ITEMS_PER_TURN);
  });

  test.for([
    { batchesMs: [2_000, 2_000], expected: "CREMA_TIMEOUT" },
    { batchesMs: [50, 2_950], expected: 0 },
  ])(
    "gives $expected to a write that has waited for batches of $batchesMs ms",
    async ({ batchesMs, expected }) => {
      const { cluster, node } = await fleet(1, { machines: 1 });
      const { commit } = Attempt.prototype;
      const spy = vi.spyOn(Attempt.prototype, "commit");
      onTestFinished(() => spy.mockRestore());
      for (const batchMs of batchesMs)
        spy.mockImplementationOnce(async function (...args) {
          await new Promise((resolve) => cluster.clock.setTimer(batchMs, resolve));
          return commit.apply(this, args);
        });
      const call = { type: "call", args: ["sunionstore", "k:a", "k:b"] };
      const write = (timeoutMs) =>
        promisedReply((sink) => node.router.write(ANY_SHARD, call, timeoutMs, sink)).catch(
          ({ code }) => code,
        );
      const sent = [write(20_000)];
      await cluster.run(10);
      sent.push(write(20_000));
      await cluster.run(batchesMs[0] + 200);
      sent.push(write(batchesMs[1] + 1_000), write(20_000));
      expect(await cluster.settle(Promise.all(sent))).toEqual([0, 0, expected, 0]);
    },
  );

  test("checks several expensive reads together, and runs each in a turn of its own", async () => {
    const { cluster, node } = await fleet(1, { machines: 1 });
    const connection = connectTo(cluster, cluster.members[0]);
    const members = range(20_000).map((at) => `m${at}`);
    for (const key of ["set:0", "set:1"]) await cluster.settle(connection.ask(["SADD", key, ...members]));
    const perTurn = [0];
    const { run } = Trial.prototype;
    const spy = vi.spyOn(Trial.prototype, "run").mockImplementation(function (...args) {
      if (perTurn[0]++ === 0) cluster.clock.defer(() => perTurn.unshift(0));
      return run.apply(this, args);
    });
    onTestFinished(() => spy.mockRestore());
    const query = { type: "call", args: ["sinter", "set:0", "set:1"] };
    const reads = range(6).map(() =>
      promisedReply((sink) => node.router.read(ANY_SHARD, query, "linearizable", 5_000, sink)),
    );
    expect((await cluster.settle(Promise.all(reads))).map(({ length }) => length)).toEqual(
      Array(6).fill(20_000),
    );
    expect(node.router.crossShard.counters.commits).toBeOneOf([2, 3]);
    expect(Math.max(...perTurn)).toBe(1);
  });

  test("does not start a read whose caller has given up", async () => {
    const { cluster, node } = await fleet(1, { machines: 1 });
    const sinks = [true, false].map((hasLeft) => ({
      isAbandoned: () => hasLeft,
      reply: vi.fn(),
      fail: vi.fn(),
    }));
    for (const sink of sinks)
      node.router.read(ANY_SHARD, { type: "call", args: ["sunion", "a", "b"] }, "linearizable", 5_000, sink);
    await cluster.run(100);
    expect(sinks.map(({ reply, fail }) => [reply.mock.calls.length, fail.mock.calls.length])).toEqual([
      [0, 1],
      [1, 0],
    ]);
  });
});
