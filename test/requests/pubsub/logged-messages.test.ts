/** Messages of scripts and transactions, between Redis clients of whole nodes in virtual time. */
// @tier main-compute
import { expect, test } from "vitest";
import { groupOfShard } from "../../../src/foundation/base/ids.ts";
import { BACKLOG_MS } from "../../../src/requests/pubsub/logged/backlog.ts";
import { connectTo } from "../../support/simulated-redis.ts";
import { VirtualCluster } from "../../support/virtual-cluster.ts";

const NUMBER = "local n = redis.call('INCR', KEYS[1])";
const numbered = (key = "n") => ["EVAL", `${NUMBER} redis.call('PUBLISH', 'room', n)`, "1", key];
const saying = (key, text) => ["EVAL", "redis.call('PUBLISH', 'room', ARGV[1])", "1", key, `${text}`];
const upTo = (count) => Array.from({ length: count }, (_, at) => at + 1);

async function open(size = 3) {
  const cluster = new VirtualCluster(3);
  const members = upTo(size).map((machine) => cluster.start(machine, [1, 2, 3], { shards: 4 }));
  expect(await cluster.until(() => cluster.ready && cluster.settledWith(3), 60_000)).toBe(true);
  await cluster.run(3_000);
  const connect = (member) => connectTo(cluster, member);
  const group = groupOfShard(members[0].node.router.shardOf("n"));
  const leader = members.find(({ node }) => node.nodeId === cluster.leaderOf(group));
  return {
    cluster,
    members,
    connect,
    leader,
    others: members.filter((member) => member !== leader),
    ask: (member, ...commands) => cluster.settle(connect(member).ask(...commands)),
    async subscribe(member) {
      const connection = connect(member);
      await cluster.settle(connection.ask("SUBSCRIBE room"));
      const heard = () =>
        [...connection.received.matchAll(/room\r\n\$\d+\r\n(\d+)/g)].map(([, text]) => Number(text));
      return { connection, heard };
    },
    /** Sends `commands` through each of `through` until `isDone`. */
    repeat: (through, commands, isDone) =>
      Promise.all(
        through.map(async (member) => {
          const connection = connect(member);
          for (let round = 0; !isDone(round); round++) await connection.ask(...commands);
        }),
      ),
  };
}

const SPREAD = "for _, key in ipairs({'a', 'b', 'c', 'd'}) do redis.call('INCR', key) end";
const LIBRARY = `#!lua name=rooms\nredis.register_function('say', function(KEYS) ${NUMBER} redis.call('PUBLISH', 'room', n) end)`;

test.each([
  ["a script", [numbered()]],
  ["a function", ["FCALL say 1 n"]],
  [
    "a script that fails afterwards",
    [["EVAL", `${NUMBER} redis.call('PUBLISH', 'room', n) error('x')`, "1", "n"]],
  ],
  ["a script that uses the reply", [["EVAL", `${NUMBER} return redis.call('PUBLISH', 'room', n)`, "1", "n"]]],
  ["a script across shards", [["EVAL", `${NUMBER} redis.call('PUBLISH', 'room', n) ${SPREAD}`, "1", "n"]]],
  [
    "a script without declared keys",
    [["EVAL", `redis.call('PUBLISH', 'room', redis.call('INCR', 'n')) ${SPREAD}`, "0"]],
  ],
  ["a script in a transaction", ["MULTI", numbered(), "MSET a 1 b 1 c 1", "EXEC"]],
])("the messages of %s arrive in the order of the log", async (_, commands) => {
  const { cluster, members, ask, subscribe, repeat } = await open();
  await ask(members[0], ["FUNCTION", "LOAD", LIBRARY]);
  const subscribers = [await subscribe(members[0]), await subscribe(members[2])];
  const isDone = (round) => round === 10;
  await cluster.settle(
    Promise.all([repeat(members, commands, isDone), repeat(members, [numbered()], isDone)]),
  );
  await cluster.run(50);
  for (const { heard } of subscribers) expect(heard()).toEqual(upTo(60));
});

test.each(["GET n", "MSET a 1 b 1 c 1", "SUNIONSTORE a b c d"])(
  "PUBLISH beside %s follows the order of the transactions",
  async (other) => {
    const { cluster, members, connect, ask, subscribe } = await open();
    const { heard } = await subscribe(members[1]);
    const sent = upTo(30).map((id) =>
      connect(members[id % 3]).ask("MULTI", `PUBLISH room ${id}`, `RPUSH {n}ids ${id}`, other, "EXEC"),
    );
    const results = (await cluster.settle(Promise.all(sent))).map((replies) => replies.at(-1));
    const [ids] = await ask(members[0], "LRANGE {n}ids 0 -1");
    expect(heard()).toEqual(ids.map(Number));
    expect(results.map(([receivers, length]) => [receivers, heard()[length - 1]])).toEqual(
      upTo(30).map((id) => [1, id]),
    );
  },
);

test("a transaction whose watched key has changed publishes nothing", async () => {
  const { cluster, members, ask, subscribe } = await open();
  const { heard } = await subscribe(members[1]);
  await ask(members[0], "WATCH a", "SET a 1", "MULTI", "INCR n", "PUBLISH room 7", "EXEC", numbered());
  await cluster.run(50);
  expect(heard()).toEqual([1]);
});

test("a subscriber gets no message from before its subscription", async () => {
  const { cluster, others, ask, subscribe } = await open();
  await ask(others[1], "SUBSCRIBE another");
  await ask(others[0], numbered());
  const { heard } = await subscribe(others[1]);
  await ask(others[0], numbered());
  await cluster.run(50);
  expect(heard()).toEqual([2]);
});

test("a subscriber gets no message that its node is still reading for another one", async () => {
  const { cluster, members, connect, subscribe, repeat } = await open();
  const { heard: all } = await subscribe(members[1]);
  let isDone = false;
  const publishing = repeat([...members, ...members], [numbered()], () => isDone);
  const subscribers = [];
  for (const round of upTo(20)) {
    const connection = connect(members[round % 3]);
    const [before] = await cluster.settle(connection.ask("GET n"));
    subscribers.push({ before: Number(before), ...(await subscribe(members[round % 3])) });
  }
  isDone = true;
  await cluster.settle(publishing);
  await cluster.run(50);
  for (const { before, heard } of subscribers) {
    expect(heard()[0] ?? Number.POSITIVE_INFINITY).toBeGreaterThan(before);
    expect(heard()).toEqual(all().slice(all().length - heard().length));
  }
});

test.each([
  ["script", [saying("n", 2)]],
  ["script whose command is an argument", [["EVAL", "redis.call(ARGV[1], 'room', 2)", "1", "n", "publish"]]],
  [
    "script whose command is inside an argument",
    [["EVAL", "redis.call(unpack(cjson.decode(ARGV[1])))", "1", "n", '["PUBLISH","room","2"]']],
  ],
  ["transaction", ["MULTI", "INCR n", "PUBLISH room 2", "EXEC"]],
])("the message of a %s does not overtake a PUBLISH of another connection", async (_, commands) => {
  const { cluster, others, connect, ask, subscribe } = await open();
  await ask(others[0], ...commands);
  const { heard } = await subscribe(others[1]);
  cluster.network.stallStreams(others[0].address, others[1].address);
  await ask(others[0], "PUBLISH room 1");
  const published = connect(others[0]).ask(...commands);
  await cluster.run(200);
  cluster.network.heal();
  await cluster.settle(published);
  await cluster.run(50);
  expect(heard()).toEqual([1, 2]);
});

test.each([
  ["a script", (key, id) => [saying(key, id)]],
  [
    "a script across shards",
    (key, id) => [["EVAL", `redis.call('PUBLISH', 'room', ARGV[1]) ${SPREAD}`, "1", key, `${id}`]],
  ],
  ["a transaction", (key, id) => ["MULTI", `INCR ${key}`, `PUBLISH room ${id}`, "EXEC"]],
  [
    "a transaction across shards",
    (key, id) => ["MULTI", `INCR ${key}`, `PUBLISH room ${id}`, "MSET a 1 b 1 c 1", "EXEC"],
  ],
  [
    "a script in a transaction across shards",
    (key, id) => ["MULTI", saying(key, id), "MSET a 1 b 1 c 1", "EXEC"],
  ],
])(
  "%s and PUBLISH alternate in order, whichever node publishes, subscribes or leads",
  async (_, commandsOf) => {
    const { cluster, members, connect, subscribe } = await open();
    const { router } = members[0].node;
    const keys = new Map(upTo(40).map((at) => [router.shardOf(`key${at}`), `key${at}`]));
    expect(new Set([...keys.keys()].map((shard) => cluster.leaderOf(groupOfShard(shard)))).size).toBe(3);
    // Uneven delays let a reply overtake the news of its commit.
    cluster.network.setConditions({ delayMs: 0, jitterMs: 0.01, tailRate: 0.3, tailDelayMs: 1 });
    for (const subscriber of members) {
      const { heard, connection } = await subscribe(subscriber);
      let count = 0;
      for (const publisher of members) {
        const [direct, logged] = [connect(publisher), connect(publisher)];
        const alternate = async () => {
          for (const key of upTo(4).flatMap(() => [...keys.values()])) {
            await logged.ask(...commandsOf(key, ++count));
            await direct.ask(`PUBLISH room ${++count}`);
          }
        };
        await cluster.settle(alternate());
        await cluster.run(50);
      }
      expect(heard()).toEqual(upTo(count));
      void connection.ask("UNSUBSCRIBE");
    }
  },
);

test("direct and logged messages of one connection keep their order while the subscriber's node stalls", async () => {
  const { cluster, others, connect, subscribe } = await open();
  const { heard } = await subscribe(others[1]);
  const publisher = connect(others[0]);
  const publishing = (async () => {
    for (const id of upTo(60))
      await publisher.ask(id % 3 === 0 ? `PUBLISH room ${id}` : saying(`key${id}`, id));
  })();
  while (heard().length < 60) {
    others[1].clock.pause();
    await cluster.run(30);
    others[1].clock.resume();
    await cluster.run(2);
    expect(cluster.clock.nowMs()).toBeLessThan(60_000);
  }
  await cluster.settle(publishing);
  expect(heard()).toEqual(upTo(60));
});

test("a message arrives although the node that received its script has died", async () => {
  const { cluster, leader, others, connect, subscribe } = await open();
  const { heard } = await subscribe(others[1]);
  void connect(others[0]).ask(numbered());
  const { cache } = leader.node.shards.machine(leader.node.router.shardOf("n"));
  await cluster.until(() => cache.entryCount === 1, 1_000);
  cluster.kill(others[0]);
  await cluster.run(100);
  expect(heard()).toEqual([1]);
});

test.each(["killed", "power-lost"])(
  "no message is lost or repeated when the leader is %s",
  async (manner) => {
    const { cluster, leader, others, subscribe, repeat } = await open(5);
    const subscribers = [];
    for (const member of others) subscribers.push(await subscribe(member));
    const publishing = repeat(others, [numbered()], (round) => round === 20);
    await cluster.until(() => subscribers[0].heard().length > 20, 1_000);
    cluster.kill(leader, manner);
    await cluster.settle(publishing);
    await cluster.run(3_000);
    for (const { heard, connection } of subscribers)
      expect([heard(), connection.isOpen]).toEqual([upTo(80), true]);
  },
);

test("splits and merges lose no message and no subscriber", async () => {
  const { cluster, members, ask, subscribe } = await open();
  const { heard, connection } = await subscribe(members[1]);
  let count = 0;
  for (const shards of [8, 2, 4]) {
    let isDone = false;
    const resharding = members[0].node.resharding.run({ shards }).finally(() => {
      isDone = true;
    });
    while (!isDone) {
      await ask(members[count % 3], saying(`key${count}`, ++count));
      await cluster.run(50);
    }
    await resharding;
  }
  expect([heard(), connection.isOpen]).toEqual([upTo(count), true]);
});

test.each([
  { pauseMs: 2_000, commands: [numbered()], isOpen: true },
  { pauseMs: BACKLOG_MS + 2_000, commands: ["INCR other"], isOpen: true },
  { pauseMs: BACKLOG_MS + 2_000, commands: [numbered()], isOpen: false },
])(
  "a Redis subscriber is disconnected only if its paused node has lost messages: %#",
  async ({ pauseMs, commands, isOpen }) => {
    const { cluster, members, leader, ask, subscribe } = await open();
    const away = cluster.start(4, [1], { weight: 0 });
    await cluster.until(() => cluster.ready, 30_000);
    const { heard, connection } = await subscribe(away);
    const typed = away.node.messageApi.subscribe(["typed"], {});
    await cluster.settle(typed.started);
    away.clock.pause();
    for (const member of members) await ask(member, ...commands);
    await cluster.run(pauseMs);
    away.clock.resume();
    await cluster.run(4_000);
    const [, , count] = await ask(
      leader,
      numbered(),
      ["EVAL", "redis.call('PUBLISH', 'typed', 'later')", "1", "n"],
      "GET n",
    );
    await cluster.run(100);
    expect(connection.isOpen).toBe(isOpen);
    expect(heard()).toEqual(upTo(isOpen ? Number(count) : heard().length));
    expect((await cluster.settle(typed.next())).value.message).toBe("later");
  },
);

test("an unresponsive node with subscribers delays only the first script", async () => {
  const { cluster, leader, others, connect, subscribe } = await open();
  await subscribe(others[0]);
  others[0].clock.pause();
  const publisher = connect(leader);
  await cluster.settle(publisher.ask(numbered()), 1_000);
  for (const _ of upTo(5)) expect(await cluster.settle(publisher.ask(numbered()), 100)).toEqual([null]);
});
