/** Replicas of Redis follow real nodes: what they are sent, what they make of it, and who may be one. */
// @tier long
import { spawn } from "node:child_process";
import { Redis } from "ioredis";
import { expect, it, onTestFinished } from "vitest";
import { requestText } from "../../src/execution/resp/request-text.ts";
import { Random } from "../../src/foundation/base/random.ts";
import { crc64 } from "../../src/storage/rdb/crc64.ts";
import { FEEDS_MAX } from "../../src/streams/changes/redis-feed/feed.ts";
import { amount } from "../support/amount.ts";
import { lacksPrograms } from "../support/requirements.ts";
import { RespClient } from "../support/resp-client.ts";
import { DATABASES, drawCommands } from "./drawn-commands.ts";
import { testFolder } from "./durability/backup-process.ts";
import { freePorts, TestCluster } from "./harness.ts";
import { TestReplica } from "./test-replica.ts";
import { waitUntil } from "./wait-until.ts";

const TAGS = ["a", "b", "c"];
const LIBRARY = "#!lua name=lib\nredis.register_function('one', function() return 1 end)";

function clientAt(port: number, db = 0): Redis {
  const redis = new Redis({ port, db, host: "127.0.0.1", retryStrategy: () => 20, enableReadyCheck: false });
  redis.on("error", () => undefined);
  onTestFinished(() => redis.disconnect());
  return redis;
}

async function portsOf(
  nodes: number,
  shards: number,
  cluster = new TestCluster(),
): Promise<readonly [number, ...number[]]> {
  const started = await cluster.start(nodes, { shards: String(shards) });
  return started.map(({ respPort }) => respPort) as [number, ...number[]];
}

/** Two clients at each port write at the same time, so that some find what others wait for. */
async function writeAtRandom(ports: readonly number[], seed: number, rounds: number): Promise<void> {
  const write = async (port: number, at: number): Promise<void> => {
    const random = new Random(seed, at);
    const client = await RespClient.open(port);
    for (let round = 0; round < rounds; round++)
      await Promise.all(drawCommands(random, TAGS).map((args) => client.send(...args)));
    client.close();
  };
  await Promise.all([...ports, ...ports].map(write));
}

/** All that clients can read of all keys, but the times of streams. Of an expiry whether there is one. */
async function contents(port: number): Promise<Record<string, unknown>> {
  const all: Record<string, unknown> = {};
  for (const database of DATABASES) {
    const redis = clientAt(port, database);
    for (const key of await redis.keys("*"))
      all[`${database} ${key}`] = [await contentOf(redis, key), (await redis.pttl(key)) > 0];
    redis.disconnect();
  }
  return all;
}

async function contentOf(redis: Redis, key: string): Promise<unknown> {
  switch (await redis.type(key)) {
    case "hash":
      return redis.hgetall(key);
    case "list":
      return redis.lrange(key, 0, -1);
    case "set":
      return (await redis.smembers(key)).sort();
    case "zset":
      return (await redis.zrange(key, "0", "-1", "WITHSCORES")).map((text, at) =>
        at % 2 === 0 ? text : Number(text),
      );
    case "stream": {
      const groups = (await redis.xinfo("GROUPS", key)) as string[][];
      const pending = groups.map(async ([, name = ""]) => {
        const entries = (await redis.xpending(key, name, "-", "+", 1_000)) as unknown[][];
        return entries.map((entry) => entry.toSpliced(2, 1));
      });
      return [
        await redis.xrange(key, "-", "+"),
        groups.map((group) => group.slice(0, 8)),
        await Promise.all(pending),
      ];
    }
    default:
      return redis.get(key);
  }
}

/** `catchUp` is called before each comparison. */
async function expectEqualSoon(source: number, replica: number, catchUp = async () => {}): Promise<void> {
  await waitUntil("both hold the same", 10_000, async () => {
    await catchUp();
    const wanted = await contents(source);
    expect(await contents(replica)).toEqual(wanted);
    return true;
  }).catch(async () => expect(await contents(replica)).toEqual(await contents(source)));
}

it("a replica is told what came of each command, in commands that neither wait nor draw nor count from now", async () => {
  const [port] = await portsOf(1, 1);
  const replica = await TestReplica.attached(port);
  const [client, waiter] = [clientAt(port), clientAt(port)];
  const popped = waiter.blpop("queue", 0);
  await waitUntil("it waits", 5_000, async () =>
    (await client.info("clients")).includes("blocked_clients:1"),
  );
  await client.rpush("queue", "job");
  await popped;
  await client.set("k", "v", "EX", 100);
  const expiresAt = await client.pexpiretime("k");
  await client.multi().get("k").del("absent").incr("n").exec();
  await client.multi().sadd("s", "only").spop("s").exec();
  await client.set("k", "other", "NX");
  const id = await client.xadd("x", "MAXLEN", "~", 5, "*", "f", "v");
  await client.config("SET", "lazyfree-lazy-server-del", "yes");
  await clientAt(port, 3).multi().set("short", "v", "PX", 1).exec();

  const told = [...(await replica.upTo("short")), ...(await replica.upTo("short"))].map((args) =>
    args.join(" "),
  );

  expect(told).toEqual([
    "SELECT 0",
    "rpush queue job",
    "LPOP queue",
    expect.stringMatching(/^SET k v PXAT \d+$/),
    "INCR n",
    "MULTI",
    "sadd s only",
    "SREM s only",
    "EXEC",
    `XADD x MAXLEN = 1 ${id} f v`,
    "SELECT 3",
    expect.stringMatching(/^SET short v PXAT \d+$/),
    "UNLINK short",
  ]);
  expect(Math.abs(Number(told[3]?.split(" ").at(-1)) - expiresAt)).toBeLessThan(2_000);
});

it("whoever carries out what a replica is told holds what the cluster holds, after writes of every kind", async () => {
  const ports = await portsOf(3, 4);
  const [copyPort] = await portsOf(1, 1);
  const replica = await TestReplica.attached(ports[0]);
  const copy = clientAt(copyPort);
  const refusals: string[] = [];
  const carryOut = async (): Promise<void> => {
    const sent = replica.commands.splice(0).map((args) => {
      // Unlike a replica it lets keys expire by itself, so it is told of a much later time.
      const late = args.map((arg, at) => (isMoment(args, at) ? `1${arg}` : arg));
      return copy.call(late[0] as string, ...late.slice(1).map((arg) => Buffer.from(arg, "latin1")));
    });
    for (const answer of await Promise.allSettled(sent))
      if (answer.status === "rejected") refusals.push(String(answer.reason));
  };

  for (let seed = 0; seed < amount(4, 40); seed++) {
    await writeAtRandom(ports, seed, 200);
    await expectEqualSoon(ports[0], copyPort, carryOut);
  }

  expect(Object.keys(await contents(copyPort)).length).toBeGreaterThan(10);
  expect([refusals, replica.isClosed]).toEqual([[], false]);
});

/** Whether the argument at `at` tells when a key expires. */
function isMoment(args: readonly string[], at: number): boolean {
  const isOfKey = at === 2 && (args[0] === "PEXPIREAT" || args[0] === "RESTORE") && args[at] !== "0";
  return isOfKey || args[at - 1] === "PXAT";
}

it.skipIf(lacksPrograms("redis-server"))(
  "redis-server follows three nodes from the middle of their writes, and needs no full sync after one died",
  async () => {
    const cluster = new TestCluster();
    const [first, second, third] = await cluster.start(3, { shards: "4" });
    if (!first || !second || !third) throw new Error("three nodes were started");
    const ports = [first.respPort, second.respPort];
    const source = clientAt(first.respPort);
    await source.function("LOAD", LIBRARY);
    // One ZADD of all members can outlast the request timeout while other tests occupy the processors.
    const members = Array.from({ length: 20_000 }, (_, at) => [at / 3, `m${at}`]);
    while (members.length > 0) await source.zadd("large", ...members.splice(0, 500).flat());
    await writeAtRandom(ports, 100, 200);
    const [port = 0] = await freePorts(1);
    const flags = ["--port", `${port}`, "--bind", "127.0.0.1", "--dir", await testFolder(), "--save", ""];
    const server = spawn("redis-server", [...flags, "--replicaof", "127.0.0.1", `${first.respPort}`]);
    onTestFinished(() => void server.kill("SIGKILL"));
    let log = "";
    server.stdout.on("data", (text) => (log += text));

    for (let seed = 101; seed < 101 + amount(3, 40); seed++) {
      await writeAtRandom(ports, seed, 200);
      await expectEqualSoon(first.respPort, port);
    }
    expect(log.match(/Full resync from master/g)).toHaveLength(1);
    expect(await clientAt(port).function("LIST")).toHaveLength(1);
    await source.function("FLUSH");
    await waitUntil(
      "the library is gone",
      5_000,
      async () => (await clientAt(port).function("LIST")).length === 0,
    );
    await third.kill();
    const [, id] = /^id=(\d+)/.exec(await source.client("LIST", "TYPE", "replica"));
    await source.client("KILL", "ID", id);
    await writeAtRandom(ports, 99, 200);
    await expectEqualSoon(first.respPort, port);

    expect(log.match(/Full resync from master/g)).toHaveLength(1);
    expect(log).toContain("Successful partial resynchronization");
    expect(log).not.toContain("CRITICAL");
    expect(await source.info("replication")).toContain(`slave0:ip=127.0.0.1,port=${port},state=online`);
  },
);

it("a file with a mark is whole, and commands follow only when the replica says that it has it", async () => {
  const [port] = await portsOf(1, 4);
  const client = clientAt(port);
  await client.set("before", "x".repeat(2_000_000));
  const replica = new TestReplica(port);
  expect(await replica.ask("REPLCONF listening-port 6380 capa eof")).toBe("+OK");
  replica.send("PSYNC ? -1");

  const file = await replica.untilFile();
  await client.set("after", "1");

  expect(replica.received).toMatch(/^\+OK\r\n\+FULLRESYNC [0-9a-f]{40} 0\r\n\$EOF:/);
  expect([file.slice(0, 9), file.slice(-8)]).toEqual(["REDIS0010", crc64(file.slice(0, -8))]);
  expect(file.length).toBeGreaterThan(2_000_000);
  expect(await client.info("replication")).toContain("port=6380,state=send_bulk");
  expect(replica.commands).toEqual([]);
  replica.send("REPLCONF ACK 0");
  expect(await replica.upTo("after")).toEqual([
    ["SELECT", "0"],
    ["SET", "after", "1"],
  ]);
  await client.config("SET", "repl-ping-replica-period", "1");
  await waitUntil("it is pinged", 5_000, () => replica.commands[0]?.[0] === "PING");
  expect(await client.call("CLIENT", "KILL", "TYPE", "replica")).toBe(1);
  await waitUntil("it is closed", 5_000, () => replica.isClosed);
});

it("PSYNC continues at any byte that was not acknowledged, and otherwise starts again", async () => {
  const [port] = await portsOf(1, 2);
  const client = clientAt(port);
  const first = new TestReplica(port, "PSYNC ? -1");
  await first.untilFile();
  const id = first.received.split(" ")[1];
  await client.set("one", "1");
  const bytes = (await first.upTo("one")).map(requestText).join("").length;

  const second = new TestReplica(port, `PSYNC ${id} ${bytes - 2}`);
  await waitUntil("the first connection is closed", 5_000, () => first.isClosed);
  await client.set("two", "2");
  const expected = `+CONTINUE ${id}\r\n1\r\n${requestText(["SET", "two", "2"])}`;
  await waitUntil("the rest arrives", 5_000, () => second.received === expected);

  second.send(`REPLCONF ACK ${bytes}`);
  await waitUntil("it counts", 5_000, async () =>
    (await client.info("replication")).includes(`offset=${bytes},`),
  );
  for (const request of [`PSYNC ${id} 1`, `PSYNC ${id} 100000`, `PSYNC ${"0".repeat(40)} 1`]) {
    const other = new TestReplica(port, request);
    await other.untilFile();
    expect(other.received).toMatch(/^\+FULLRESYNC /);
  }
});

it("who wants changes only gets an empty file", async () => {
  const [port] = await portsOf(1, 4);
  const client = clientAt(port);
  await client.set("before", "1");
  const replica = new TestReplica(port);
  expect(await replica.ask("REPLCONF rdb-filter-only ")).toBe("+OK");
  replica.send("SYNC");

  expect(await replica.untilFile()).not.toContain("before");
  await client.set("after", "1");
  expect((await replica.upTo("after")).at(-1)).toEqual(["SET", "after", "1"]);
});

it("a replica is closed where it would miss something, and writes go on", async () => {
  const [port] = await portsOf(1, 2);
  const client = clientAt(port);
  const closing = async (cause: (replica: TestReplica) => Promise<unknown>): Promise<void> => {
    const replica = await TestReplica.attached(port);
    await cause(replica);
    await waitUntil("it is closed", 10_000, async () =>
      (await client.info("replication")).includes("connected_slaves:0"),
    );
  };

  await closing(async () => {
    await client.mset(Array.from({ length: 10_001 }, (_, at) => [`{a}${at}`, "v"]).flat());
    await client.flushall();
  });
  await closing(async (replica) => {
    // The node keeps all changes for a replica until that has caught up.
    await client.set("k", "first");
    await replica.upTo("k");
    replica.socket.pause();
    for (let written = 0; written < 100; written++) await client.set("k", "x".repeat(2 ** 20));
    replica.socket.resume();
  });
});

it("a replica needs the right to read all keys, a connection of its own, and a free place", async () => {
  const [port] = await portsOf(1, 2);
  const client = clientAt(port);
  await client.acl("SETUSER", "narrow", "on", ">secret", "~app:*", "+@all");
  const answers = async (...requests: readonly string[]): Promise<string> => {
    const asking = new TestReplica(port);
    let last = "";
    for (const request of requests) last = await asking.ask(request);
    return last;
  };

  expect(await answers("AUTH narrow secret", "SYNC")).toMatch(/^-NOPERM /);
  expect(await answers("MULTI", "PSYNC ? -1")).toBe("-ERR Command not allowed inside a transaction");
  expect(await answers("SUBSCRIBE news", "UNSUBSCRIBE", "SYNC")).toMatch(/^-ERR SYNC and PSYNC are invalid/);
  expect(await answers("REPLCONF listening-port many")).toMatch(/^-ERR value is not an integer/);
  expect(await answers("REPLCONF rdb-filter-only functions")).toMatch(/^-ERR Unsupported rdb-filter-only/);
  expect(await answers("REPLCONF speed high")).toMatch(/^-ERR Unrecognized REPLCONF option/);
  const replicas: TestReplica[] = [];
  while (replicas.length < FEEDS_MAX) replicas.push(await TestReplica.attached(port));
  expect(await answers("SYNC")).toMatch(/^-BUSY node \w+ already feeds 4 replicas/);
  replicas[0]?.socket.destroy();
  await waitUntil("it is gone", 5_000, async () =>
    (await client.info("replication")).includes("connected_slaves:3"),
  );
  await TestReplica.attached(port);
});
