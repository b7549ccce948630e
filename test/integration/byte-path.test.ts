/**
 * The byte path against the general path on real nodes. A connection with client tracking never takes the byte path, so the same pipelines,
 * sent over it on other keys, must get the same bytes back.
 */
// @tier long
import { expect, onTestFinished, test } from "vitest";
import { Random } from "../../src/foundation/base/random.ts";
import { pick } from "../fuzz/commands/generator.ts";
import { amount } from "../support/amount.ts";
import { encodeRequest, RespTestClient } from "../support/resp-client.ts";
import { sha1 } from "../support/script-name.ts";
import { sharedCluster, TestCluster } from "./harness.ts";

const loneNode = sharedCluster(1, { "slow-request": "0" });

const SCRIPTS = {
  COUNT: "return {redis.call('INCR', KEYS[1]), #ARGV[1]}",
  SWAP: "local old = redis.call('GET', KEYS[1]) redis.call('SET', KEYS[2], ARGV[1]) return old",
  TRY: "return type(redis.pcall('INCR', KEYS[1]))",
};
const loadScripts = async (client) => {
  for (const source of Object.values(SCRIPTS)) await client.ask("SCRIPT", "LOAD", source);
};

const USUAL = [
  "EVALSHA COUNT 1 N V",
  "evalsha SWAP 2 K K V",
  "GET K;SET K V",
  "HGETALL H;DEL H",
  "GET K",
  "GET K",
  "get K",
  "SET K V",
  "SET K V",
  "set K V",
  "SET K V NX",
  "SET K V xx EX 1000",
  "SETEX K 1000 V",
  "SETNX K V",
  "DEL K",
  "EXISTS K",
  "INCR N",
  "DECRBY N 3",
  "GET N",
  "EXPIRE K 1000",
  "HSET H f V",
  "HGET H f",
  "HGETALL H",
  "HDEL H f",
  "RPUSH L V",
  "LPOP L",
  "LPOP L 2",
  "ZINCRBY Z 1.5 V",
  "ZRANGE Z 0 3 WITHSCORES",
  "MGET K K",
  "MGET H",
  "multi;INCR N;MGET N N;GET N;exec",
  "MULTI;HSET H g V;HDEL H g;HGETALL H;EXEC",
];
const UNUSUAL = [
  "EVALSHA COUNT 1 H V",
  "EVALSHA COUNT 1 N",
  "EVALSHA COUNT 2 N",
  "EVALSHA COUNT 0 N",
  "EVALSHA SWAP 2 N K V",
  "EVALSHA TRY 1 K",
  "GET H;HSET H f V",
  "INCR K",
  "GET H",
  "HGET K f",
  "SET H V",
  "DEL H N",
  "SET K V EX 0",
  "SET K V GET",
  "GET",
  "PING",
  "PERSIST K",
  "MGET K N",
  "NOSUCH K",
  "MULTI;SET K V;GET K;EXEC",
  "MULTI;HSET H f V;EXPIRE H 1000;EXEC",
  "MULTI;SET K V;HGET K f;GET K;EXEC",
  "MULTI;SET K V;INCR N;EXEC",
  "MULTI;SET K V;GET;EXEC",
  "MULTI;SET K V;DISCARD",
  "MULTI;EXEC",
  "WATCH N;INCR N;MULTI;INCR N;EXEC",
  "SELECT 1;SET K V;GET K;SELECT 0",
  "CLIENT REPLY SKIP;SET K V",
  "READONLY",
  "READWRITE",
];

function drawPipeline(random: Random) {
  const isUsual = random.nextBelow(2) === 0;
  return Array.from({ length: random.nextBetween(1, 40) }, () => {
    const line = pick(random, isUsual || random.nextBelow(6) !== 0 ? USUAL : UNUSUAL);
    const key = random.nextBelow(12);
    const length = pick(
      random,
      isUsual ? [0, 3, 64, 64, 64, 600] : [3, 64, 999, 1_000, 7_000, 20_000, 50_000],
    );
    return { line, key, value: String.fromCharCode(random.nextBelow(256)).repeat(length) };
  });
}

async function play(client: RespTestClient, prefix: string, pipeline: ReturnType<typeof drawPipeline>) {
  const requests = pipeline.flatMap(({ line, key, value }) =>
    line.split(";").map((command) => {
      const argumentOf = (word: string) =>
        word === "V" ? value : /^[KNHLZ]$/.test(word) ? `${prefix}${word}${key}` : word;
      return encodeRequest(
        ...command.split(" ").map((word) => (word in SCRIPTS ? sha1(SCRIPTS[word]) : argumentOf(word))),
      );
    }),
  );
  client.write(requests.join("") + encodeRequest("ECHO", "end"));
  const replies: string[] = [];
  while (replies.at(-1) !== "$3\r\nend\r\n") replies.push((await client.rawReply()).replaceAll(prefix, ""));
  return replies;
}

async function connect(port: number) {
  const client = await RespTestClient.open(port);
  onTestFinished(() => client.destroy());
  return client;
}

async function infoNumber(client: RespTestClient, section: string, pattern: RegExp) {
  return Number(pattern.exec(String(await client.ask("INFO", section)))?.[1] ?? 0);
}

const onBytePath = (client: RespTestClient) => infoNumber(client, "stats", /crema_byte_path_commands:(\d+)/);

test("both paths give the same replies, and count and log their commands alike", async () => {
  const cluster = new TestCluster();
  const [, node] = await cluster.start(3, { shards: "4", "slow-request": "0" });
  const [bytes, general] = [await connect(node.respPort), await connect(node.respPort)];
  // Tracking rules the byte path out.
  const ignoring = await (await connect(node.respPort)).ask("CLIENT", "ID");
  await general.ask("CLIENT", "TRACKING", "ON", "OPTIN", "REDIRECT", `${ignoring}`);
  await loadScripts(bytes);
  const random = new Random(0, 48);
  const setCalls = () => infoNumber(bytes, "commandstats", /cmdstat_set:calls=(\d+)/);
  const rounds = amount(50, 150);
  for (let round = 0; round < rounds; round++) {
    if (round === rounds / 2) for (const client of [bytes, general]) await client.ask("HELLO", "3");
    if (round % 5 === 0) for (const client of [bytes, general]) await client.ask("SELECT", `${round % 3}`);
    const pipeline = drawPipeline(random);
    const [before, callsBefore] = [await onBytePath(bytes), await setCalls()];
    const expected = await play(general, "<general>", pipeline);
    const callsBetween = await setCalls();
    expect(await onBytePath(bytes)).toBe(before);
    expect(await play(bytes, "<bytes-->", pipeline)).toEqual(expected);
    expect((await setCalls()) - callsBetween).toBe(callsBetween - callsBefore);
  }

  await bytes.ask("READWRITE");
  await bytes.ask("SELECT", "0");
  const before = await onBytePath(bytes);
  expect(await bytes.ask("INCR", "counted")).toBe(1);
  expect(await bytes.ask("GET", "counted")).toBe("1");
  await bytes.ask("READONLY");
  await expect
    .poll(async () => [await bytes.ask("GET", "counted"), (await onBytePath(bytes)) - before > 2])
    .toEqual(["1", true]);

  await bytes.ask("CONFIG", "SET", "slowlog-log-slower-than", "0");
  await bytes.ask("set", "slow", "value", "Ex", "100");
  await bytes.ask("GET", "slow");
  const logged = await bytes.ask("SLOWLOG", "GET", "2");
  expect(logged.map((entry) => entry[3])).toEqual([
    ["GET", "slow"],
    ["set", "slow", "value", "Ex", "100"],
  ]);
});

test.each([0, 5])(
  "in database %i, hot keys and requests that span reads stay on the byte path",
  async (database) => {
    const [node] = await loneNode();
    const [client, observer] = [await connect(node.respPort), await connect(node.respPort)];
    for (const each of [client, observer]) await each.ask("SELECT", `${database}`);
    await client.ask("SET", "hot", "");
    const values = Array.from({ length: 60 }, (_, at) => `${at}`.padEnd(9_000, "v"));
    const before = await onBytePath(observer);
    client.write(
      values.map((value) => encodeRequest("GET", "hot") + encodeRequest("SET", "hot", value)).join(""),
    );
    for (const value of ["", ...values.slice(0, -1)]) {
      expect(await client.reply()).toBe(value);
      expect(await client.rawReply()).toBe("+OK\r\n");
    }
    expect(await onBytePath(observer)).toBe(before + 2 * values.length);
    expect(await observer.ask("GETDEL", "hot")).toBe(values.at(-1));
  },
);

test("MGET and transactions on one shard take the byte path, and are counted as on the general path", async () => {
  const [node] = await loneNode();
  const [client, observer] = [await connect(node.respPort), await connect(node.respPort)];
  await client.ask("SET", "{t}a", "1");
  const lines = ["MULTI", "SET {t}b 2", "MGET {t}a {t}b", "EXEC", "MGET {t}b {t}c"];
  const run = async (...tracking: string[]) => {
    await client.ask("CLIENT", "TRACKING", ...tracking);
    await observer.ask("CONFIG", "RESETSTAT");
    const before = await onBytePath(observer);
    client.write(lines.map((line) => encodeRequest(...line.split(" "))).join(""));
    const replies = [];
    for (const _ of lines) replies.push(await client.rawReply());
    const calls = String(await observer.ask("INFO", "commandstats")).match(/cmdstat_\w+:calls=\d+/g);
    return { replies, calls, taken: (await onBytePath(observer)) - before };
  };
  expect(await run("OFF")).toEqual({ ...(await run("ON", "OPTIN")), taken: lines.length });
});

test("MGET and transactions return long strings", async () => {
  const [node] = await loneNode();
  const client = await connect(node.respPort);
  const length = await client.ask("SETRANGE", "long", `${2 ** 24}`, "x");
  for (const mode of ["READONLY", "READWRITE"]) {
    await client.ask(mode);
    expect((await client.ask("MGET", "long"))[0].length).toBe(length);
  }
  client.write(
    [["MULTI"], ["GET", "long"], ["DEL", "long"], ["EXEC"]].map((args) => encodeRequest(...args)).join(""),
  );
  for (let queued = 0; queued < 3; queued++) await client.reply();
  const [value, removed] = await client.reply();
  expect([value.length, removed]).toEqual([length, 1]);
});

test("a restricted user takes the byte path for what its current rules allow", async () => {
  const [node] = await new TestCluster().start(1, { "slow-request": "0" });
  const [admin, user] = [await connect(node.respPort), await connect(node.respPort)];
  const setRules = (name, rules) => admin.ask("ACL", "SETUSER", name, ...rules.split(" "));
  const send = (client, line) => {
    client.write(encodeRequest(...line.split(" ")));
    return client.rawReply();
  };
  await setRules("app", "on >password ~app:* %R~read:* %W~write:* +@all -incr");
  await user.ask("AUTH", "app", "password");
  await user.ask("SET", "app:1", "v");
  const before = await onBytePath(admin);
  for (const line of ["SET app:1 v", "GET app:1", "HGETALL read:1"])
    expect(await send(user, line)).not.toMatch(/^-/);
  expect(await onBytePath(admin)).toBe(before + 3);
  expect(await send(user, "SET write:1 v")).toBe("+OK\r\n");

  const denied =
    "GET other;SET read:1 v;GET write:1;LPOP write:1;SET write:1 v GET;INCR app:2;DEL app:1 other;EXISTS app:1 other;MGET app:{1} other{1};MGET other{1} app:{1}";
  for (const mode of ["READONLY", "READWRITE"]) {
    await user.ask(mode);
    for (const line of denied.split(";")) expect(await send(user, line), line).toMatch(/^-NOPERM/);
  }
  const transact = (line) => play(user, "", [{ line: `MULTI;SET app:{1} v;${line};EXEC` }]);
  for (const line of ["SET read:{1} v", "INCR app:{1}", "MGET app:{1} other{1}"])
    expect((await transact(line))[3], line).toMatch(/^-EXECABORT/);
  await loadScripts(admin);
  const run = (script, rest) => send(user, `EVALSHA ${sha1(SCRIPTS[script])} ${rest}`);
  for (let repeat = 0; repeat < 2; repeat++) {
    expect(await run("SWAP", "2 app:{1} app:{1} v")).not.toMatch(/^-/);
    expect(await run("SWAP", "2 app:{1} read:{1} v")).toMatch(/^-NOPERM/);
    expect(await run("COUNT", "1 app:{1}n v")).toMatch(/^-ERR The user executing the script/);
  }
  await setRules("app", "-evalsha");
  expect(await run("SWAP", "2 app:{1} app:{1} v")).toMatch(/^-NOPERM/);
  await setRules("app", "-exec");
  expect((await transact("GET app:{1}"))[3]).toMatch(/^-EXECABORT.*NOPERM/);
  await setRules("app", "+exec -multi");
  expect((await transact("GET app:{1}"))[0]).toMatch(/^-NOPERM/);
  await setRules("app", "resetkeys");
  expect(await send(user, "GET app:1")).toMatch(/^-NOPERM/);
  await setRules("default", ">password");
  expect(await send(await connect(node.respPort), "GET app:1")).toMatch(/^-NOAUTH/);
});

test("a client that stops sending gets all its replies, and one that does not read them is held back", async () => {
  const [node] = await new TestCluster().start(1, { shards: "4" });
  const [client, observer] = [await connect(node.respPort), await connect(node.respPort)];
  for (let count = 0; count < 400; count++) await client.ask("INCR", "warm");
  client.socket.end(encodeRequest("INCR", "n").repeat(20));
  expect(await client.untilClosed()).toBe(Array.from({ length: 20 }, (_, at) => `:${at + 1}\r\n`).join(""));

  const deferred = await connect(node.respPort);
  deferred.socket.end((encodeRequest("INCR", "m") + encodeRequest("EXISTS", "m")).repeat(200));
  expect(await deferred.untilClosed()).toBe(
    Array.from({ length: 200 }, (_, at) => `:${at + 1}\r\n:1\r\n`).join(""),
  );

  const value = "v".repeat(16_000);
  await observer.ask("SET", "k", value);
  const reader = await connect(node.respPort);
  await reader.ask("READONLY");
  reader.socket.pause();
  reader.write(encodeRequest("GET", "k").repeat(2_500));
  const outputBytes = async () =>
    Math.max(
      ...[...String(await observer.ask("CLIENT", "LIST")).matchAll(/omem=(\d+)/g)].map(([, bytes]) =>
        Number(bytes),
      ),
    );
  await expect.poll(outputBytes).toBeGreaterThan(1_000_000);
  expect(await outputBytes()).toBeLessThan(5_000_000);
  reader.socket.resume();
  for (let left = 2_500; left > 0; left--) expect((await reader.reply()) === value).toBe(true);
});

test("a bulk load into a node that has just started loses no write", async () => {
  const [node] = await new TestCluster().start(1);
  const client = await connect(node.respPort);
  const count = 30_000;
  client.socket.end(
    Array.from({ length: count }, (_, at) => encodeRequest("SET", `key:${at}`, "value")).join(""),
  );
  expect((await client.untilClosed()) === "+OK\r\n".repeat(count)).toBe(true);
  expect(await (await connect(node.respPort)).ask("DBSIZE")).toBe(count);
});

test("slow requests are logged without leaving the byte path", async () => {
  const [node] = await new TestCluster().start(1, { shards: "1" });
  const client = await connect(node.respPort);
  await client.ask("SET", "opens", "session");
  await client.ask("CONFIG", "SET", "slowlog-log-slower-than", "0");
  const before = await onBytePath(client);
  await client.ask("SET", "slow", "v".repeat(200));
  client.write(encodeRequest("MULTI") + encodeRequest("INCR", "count") + encodeRequest("exec"));
  for (const reply of ["+OK\r\n", "+QUEUED\r\n", "*1\r\n:1\r\n"]) expect(await client.rawReply()).toBe(reply);
  const logged = await client.ask("SLOWLOG", "GET", "3");
  expect(logged.map((entry) => entry[3])).toEqual([
    ["exec"],
    ["MULTI"],
    ["SET", "slow", `${"v".repeat(128)}... (72 more bytes)`],
  ]);
  expect(await onBytePath(client)).toBe(before + 1);
});

test("the slow log has the length of a long value, whether its write has succeeded or failed", async () => {
  const [node] = await new TestCluster().start(1, { shards: "1" });
  const client = await connect(node.respPort);
  await client.ask("SET", "opens", "session");
  await client.ask("CONFIG", "SET", "slowlog-log-slower-than", "0");
  const before = await onBytePath(client);
  const [key, value] = ["k".repeat(130), "v".repeat(10_000)];
  await client.ask("SET", key, value, "EX", "100");
  client.write(encodeRequest("HSET", key, "field", value));
  expect(await client.rawReply()).toMatch(/^-WRONGTYPE/);
  const shown = [`${"k".repeat(128)}... (2 more bytes)`, `${"v".repeat(128)}... (9872 more bytes)`];
  expect((await client.ask("SLOWLOG", "GET", "2")).map((entry) => entry[3])).toEqual([
    ["HSET", shown[0], "field", shown[1]],
    ["SET", ...shown, "EX", "100"],
  ]);
  expect(await onBytePath(client)).toBeGreaterThan(before);
});

test.each(["false", "true"])(
  "with --read-leases=%s, an MGET that cannot be copied to its end is answered and counted once",
  async (leases) => {
    const [, node] = await new TestCluster().start(3, { shards: "1", "read-leases": leases });
    const client = await connect(node.respPort);
    const values = { short: "s", medium: "m".repeat(5_000), large: "l".repeat(1_200_000) };
    for (const [key, value] of Object.entries(values)) await client.ask("SET", key, value);
    await client.ask("HSET", "hash", "field", "value");
    const bulk = (key) => (key in values ? `$${values[key].length}\r\n${values[key]}\r\n` : "$-1\r\n");
    const calls = () => infoNumber(client, "commandstats", /cmdstat_mget:calls=(\d+)/);
    for (const mode of ["READWRITE", "READONLY"]) {
      await client.ask(mode);
      for (const last of ["absent", "hash", "large"]) {
        const before = await calls();
        const keys = ["short", "medium", last];
        const read = encodeRequest("MGET", ...keys);
        const reply = `*3\r\n${keys.map(bulk).join("")}`;
        client.write(read + encodeRequest("SET", "short", "s") + encodeRequest("GET", "short") + read);
        for (const expected of [reply, "+OK\r\n", bulk("short"), reply])
          expect((await client.rawReply()) === expected, `${mode} ${last}`).toBe(true);
        expect(await calls()).toBe(before + 2);
      }
    }
  },
);

test("a pipeline that alternates reads and writes of one key stays on the byte path, and a flushed script is reported", async () => {
  const [other, node] = await new TestCluster().start(3, { shards: "1" });
  const [client, observer] = [await connect(node.respPort), await connect(node.respPort)];
  await loadScripts(client);
  const increment = encodeRequest("EVALSHA", sha1(SCRIPTS.COUNT), "1", "n", "");
  client.write(increment);
  await client.reply();
  const before = await onBytePath(observer);
  client.write((encodeRequest("GET", "n") + increment).repeat(50));
  for (let count = 1; count <= 50; count++)
    expect([await client.reply(), await client.reply()]).toEqual([`${count}`, [count + 1, 0]]);
  expect(await onBytePath(observer)).toBe(before + 100);
  expect(await infoNumber(observer, "commandstats", /cmdstat_incr:calls=(\d+)/)).toBe(51);

  await (await connect(other.respPort)).ask("SCRIPT", "FLUSH");
  client.write(increment);
  expect(await client.rawReply()).toMatch(/^-NOSCRIPT/);
});
