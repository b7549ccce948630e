// @tier full-timing
/** Requests that a server either carries out as Redis does, or refuses without effect. Redis is the control. */
import { describe, expect, test } from "vitest";
import { ErrorReply, encodeRequest, OK } from "../../support/resp-client.ts";
import { controlledServers } from "./controlled-servers.ts";

const servers = controlledServers();

/** Sends `count` commands in one pipeline. */
async function repeat(server, count: number, commandOf: (at: number) => readonly string[]) {
  const client = await server.connect();
  client.write(Array.from({ length: count }, (_, at) => encodeRequest(...commandOf(at))).join(""));
  const replies = [];
  while (replies.length < count) replies.push(await client.reply());
  return replies;
}

const fill = (server, key: string, count: number, bytes: number) =>
  server.ask(
    "EVAL",
    `for i = 1, ${count} do redis.call('XADD', KEYS[1], i, 'v', ('x'):rep(${bytes})) end`,
    "1",
    key,
  );
const sizes = (reply) => reply.map(([, entries]) => entries.length);

describe.skipIf(servers.isMissing).each(servers.all)("$name", (server) => {
  const isRedis = server === servers.redis;

  test("XREAD and XREADGROUP return all entries, also blocking, across shards and in scripts", async () => {
    for (const key of ["a", "b"]) await fill(server, key, 10_050, 1);
    expect(sizes(await server.ask("XREAD", "STREAMS", "a", "b", "0", "0"))).toEqual([10_050, 10_050]);
    expect(sizes(await server.ask("XREAD", "BLOCK", "0", "STREAMS", "a", "0"))).toEqual([10_050]);
    const count = "return #redis.call('xread', 'STREAMS', KEYS[1], 0)[1][2]";
    expect(await server.ask("EVAL", count, "1", "a")).toBe(10_050);
    await server.ask("XGROUP", "CREATE", "a", "g", "0");
    for (const words of ["BLOCK 0 STREAMS a >", "STREAMS a 0"])
      expect(sizes(await server.ask(...`XREADGROUP GROUP g c ${words}`.split(" ")))).toEqual([10_050]);
  }, 60_000);

  test("a read of 27 MB is whole, or delivers nothing", async () => {
    await repeat(server, 9, () => ["XADD", "large", "*", "v", "x".repeat(3_000_000)]);
    await server.ask("XGROUP", "CREATE", "large", "g", "0");
    const read = (words) => server.ask(...`XREADGROUP GROUP g c ${words}`.split(" "));
    if (isRedis) return expect(sizes(await read("STREAMS large >"))).toEqual([9]);
    for (const words of ["STREAMS large >", "COUNT 5 STREAMS large large > >"])
      expect((await read(words)).text).toContain("COUNT");
    expect((await server.ask("XREAD", "STREAMS", "large", "0")).text).toContain("COUNT");
    expect((await server.ask("XPENDING", "large", "g"))[0]).toBe(0);
    expect(sizes(await read("COUNT 4 STREAMS large >"))).toEqual([4]);
  }, 60_000);

  test.each([
    ["a variable", "local n = 0", "n = n + 1 return n"],
    ["a table", "local t = {{n = 0}}", "t[1].n = t[1].n + 1 return t[1].n"],
    [
      "a variable of another function",
      "local n = 0 local function up() n = n + 1 return n end",
      "return up()",
    ],
  ])("a function keeps %s of its library, or is rolled back", async (_, declaration, body) => {
    const callback = `function(keys) for i = 1, #keys do redis.call('SET', keys[i], 1) end ${body} end`;
    await server.ask(
      "FUNCTION",
      "LOAD",
      "REPLACE",
      `#!lua name=state\n${declaration} redis.register_function('next', ${callback})`,
    );
    await server.ask("DEL", "k", "l", "m", "n");
    const replies = [
      await server.ask("FCALL", "next", "1", "k"),
      await server.ask("FCALL", "next", "4", "k", "l", "m", "n"),
    ];
    if (isRedis) return expect(replies).toEqual([1, 2]);
    for (const reply of replies) expect(reply.text).toMatch(/variable or table of its library.*rolled back/);
    expect(await server.ask("EXISTS", "k", "l", "m", "n")).toBe(0);
  });

  test("a function may read the variables of its library, and change its own", async () => {
    const callback =
      "function() local sum = 0 local function add(n) sum = sum + n end add(t.a) add(t.self.a) return sum end";
    await server.ask(
      "FUNCTION",
      "LOAD",
      `#!lua name=constants\nlocal t = {a = 2, nan = 0/0} t.self = t redis.register_function('sum', ${callback})`,
    );
    expect(await server.ask("FCALL", "sum", "0")).toBe(4);
  });

  test("a small set of integers is returned in ascending order", async () => {
    for (const count of [5, 500]) {
      const sorted = ["-9223372036854775808", ...Array.from({ length: count }, (_, at) => `${7 * at - 14}`)];
      await server.ask("SADD", `integers${count}`, ...sorted.toReversed());
      for (const name of ["SMEMBERS", "SINTER", "SUNION", "SDIFF"])
        expect(await server.ask(name, `integers${count}`)).toEqual(sorted);
      expect(
        await server.ask("EVAL", "return redis.call('SMEMBERS', KEYS[1])", "1", `integers${count}`),
      ).toEqual(sorted);
    }
  });

  test("WAIT counts all replicas, and blocks while fewer exist than it asks for", async () => {
    const replicas = server.ports.length - 1;
    const client = await server.connect();
    await client.ask("SET", "waited", "1");
    expect(await client.ask("WAIT", `${replicas}`, "0")).toBe(replicas);
    const id = await client.ask("CLIENT", "ID");
    const reply = client.ask("WAIT", `${replicas + 1}`, "600000");
    await expect.poll(() => server.ask("CLIENT", "LIST", "ID", `${id}`)).toContain("flags=b");
    client.destroy();
    await expect(reply).rejects.toThrow("closed before a reply");
    expect(await server.ask("WAIT", `${replicas + 1}`, "300")).toBe(replicas);
  });

  test("MONITOR shows the requests of all connections", async () => {
    const monitor = await server.connect();
    expect(await monitor.ask("MONITOR")).toEqual(OK);
    for (const node of [0, 1, 2]) {
      await (await server.connect(node)).ask("SET", "monitored", `\xff${node}`);
      expect((await monitor.reply()).text).toMatch(new RegExp(`"SET" "monitored" "\\\\xff${node}"$`));
    }
    monitor.destroy();
  });

  test("the reply of a blocking XREAD does not stay in a client's cache", async () => {
    const client = await server.connect(1);
    await client.ask("HELLO", "3");
    await client.ask("CLIENT", "TRACKING", "ON");
    await server.ask("XADD", "tracked", "1", "a", "1");
    await client.ask("XREAD", "BLOCK", "0", "STREAMS", "tracked", "0");
    await server.ask("XADD", "tracked", "2", "a", "2");
    expect(await client.reply()).toEqual(["invalidate", ["tracked"]]);
  });

  test("the event class m is published, or refused", async () => {
    const reply = await server.ask("CONFIG", "SET", "notify-keyspace-events", "Em");
    expect(reply).toEqual(isRedis ? OK : new ErrorReply(expect.stringContaining("key misses")));
  });

  test("one-off scripts evict no script of SCRIPT LOAD", async () => {
    const name = await server.ask("SCRIPT", "LOAD", "return 'loaded'");
    const padding = "x".repeat(1_000_000);
    // The cache of a single shard has 64 MiB, and that of one of four 16 MiB.
    await repeat(server, server === servers.node ? 70 : 18, (at) => [
      "EVAL",
      `return ${at} --${padding}`,
      "1",
      "k",
    ]);
    await repeat(server, 1_100, (at) => ["EVAL", `return ${at}`, "1", "k"]);
    expect(await (await server.connect(2)).ask("EVALSHA", name, "1", "k")).toBe("loaded");
  }, 60_000);

  test("a script may run 300,000 commands with generated keys", async () => {
    const source = "for i = 1, 300000 do redis.call('EXISTS', KEYS[1] .. ('x'):rep(100) .. i) end return 1";
    expect(await server.ask("EVAL", source, "1", "{long}")).toBe(1);
  }, 60_000);
});
