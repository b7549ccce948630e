/** Replies that libraries rely on, and that a cluster has to gather from several nodes or shards. */
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from "vitest";
import { CremaNode } from "../../../src/index.ts";
import { RespClient } from "../../support/resp-client.ts";
import { sha1 } from "../../support/script-name.ts";

describe.each([1, 4])("two nodes with %i shards", (shards) => {
  const nodes: CremaNode[] = [];
  let one: RespClient;
  let other: RespClient;
  const run = (source, ...keys) => one.ask("EVAL", source, String(keys.length), ...keys);
  const multi = async (client, ...commands) => {
    const replies = ["MULTI", ...commands, "EXEC"].map((each) =>
      client.sendAll(typeof each === "string" ? each.split(" ") : each),
    );
    return (await Promise.all(replies)).at(-1);
  };

  beforeAll(async () => {
    for (const _ of [1, 2])
      nodes.push(
        await CremaNode.open({
          port: 0,
          respPort: 0,
          shards,
          seeds: nodes.map((node) => node.clusterAddress),
        }),
      );
    [one, other] = await Promise.all(nodes.map(({ respAddress }) => RespClient.open(respAddress.port)));
  });
  beforeEach(async () => void (await one.ask("FLUSHALL")));
  afterAll(() => Promise.all(nodes.map((node) => node.terminate())));

  it.each([[["SCRIPT", "LOAD", "return 1"]], ["SWAPDB 1 2"], ["FUNCTION FLUSH"]])(
    "publish from a script in a transaction with %s",
    async (command) => {
      const news = nodes[1].subscribe(["confined"]);
      await news.started;
      const run = (end) => multi(one, command, ["EVAL", `redis.call('incr', KEYS[1]) ${end}`, "1", "runs"]);
      const publish = "redis.call('publish', 'confined', 'm')";
      expect(await run(`return ${publish}`).catch((error) => error)).toMatchObject({
        message: expect.stringContaining("reply of PUBLISH"),
      });
      expect(await run(`${publish} return 7`)).toEqual([expect.any(String), 7]);
      expect(await other.ask("GET", "runs")).toBe("1");
      for await (const { message } of news) if (message === "m") break;
    },
  );

  it("count the subscribers for a script, which runs once and in its turn", async () => {
    const news = nodes[1].subscribe(["news", { pattern: "new?" }]);
    await news.started;
    const source =
      "redis.call('append', KEYS[1], 'a') redis.call('append', KEYS[1], redis.call('publish', 'news', 'm'))";
    await Promise.all([run(source, "log"), one.ask("APPEND", "log", "b"), run(source, "log")]);
    await multi(one, ["EVAL", source, "1", "log"]);
    expect(await other.ask("GET", "log")).toBe("a2ba2a2");
    expect(
      await run("return {redis.call('pubsub', 'numsub', 'news'), redis.call('spublish', 'news', 'm')}"),
    ).toEqual([["news", 1], 0]);
    await one.ask("PUBLISH", "news", "end");
    let count = 0;
    for await (const { message } of news) {
      if (message === "end") break;
      count++;
    }
    expect(count).toBe(6);
  });

  it("let scripts and functions inspect the server, as far as their user may", async () => {
    await one.ask("RPUSH", "list", "job");
    expect(await run("return redis.call('memory', 'usage', 'list')", "elsewhere")).toBe(
      await one.ask("MEMORY", "USAGE", "list"),
    );
    await one.ask(
      "FUNCTION",
      "LOAD",
      "#!lua name=l\nredis.register_function('f', function(keys) redis.call('set', keys[1], redis.call('info')) return redis.REDIS_VERSION end)",
    );
    const version = await one.ask("FCALL", "f", "1", "info");
    expect(await other.ask("GET", "info")).toMatch(
      new RegExp(`redis_version:${version}.*tcp_port:${one.door}`, "s"),
    );
    await expect(run("return redis.call('pubsub', 'none')")).rejects.toThrow("unknown subcommand");

    await one.ask("ACL", "SETUSER", "app", "on", "nopass", "~app:*", "+eval", "+memory|usage");
    const app = await RespClient.open(one.door);
    onTestFinished(() => app.close());
    await app.ask("AUTH", "app", "any");
    const call = (text) => app.ask("EVAL", "return redis.call(unpack(ARGV))", "0", ...text.split(" "));
    expect(await call("memory usage app:1")).toBeNull();
    for (const text of ["info", "pubsub channels", "memory usage list"])
      await expect(call(text)).rejects.toThrow("The user executing");
  });

  it("find a script by its SHA-1 after EVAL through another node, until it is flushed", async () => {
    const keys = [..."abcdefgh"];
    const [plain, spread, queued] = [1, 2, 3].map((by) => `return redis.call('incrby', KEYS[1], ${by})`);
    await run(plain, "x");
    await run(spread, "y", ...keys);
    await multi(one, ["EVAL", queued, "1", "z"], ...keys.map((key) => `DEL ${key}`));
    expect(await other.ask("SCRIPT", "EXISTS", sha1(plain))).toEqual([1]);
    const replies = keys.flatMap((key) => [
      other.ask("EVALSHA", sha1(plain), "1", key),
      other.ask("EVALSHA", sha1(spread), "1", key),
      other.ask("INCR", key),
    ]);
    expect(await Promise.all(replies)).toEqual(keys.flatMap(() => [1, 3, 4]));
    expect(await multi(other, ...keys.map((key) => `EVALSHA ${sha1(queued)} 1 ${key}`))).toEqual(
      keys.map(() => 7),
    );
    await one.ask("SCRIPT", "FLUSH");
    await expect(other.ask("EVALSHA", sha1(plain), "1", "a")).rejects.toThrow("NOSCRIPT");
  });

  it("list keys at their place in a transaction", async () => {
    await one.ask("SET", "old", "1");
    const commands = [
      "KEYS *",
      "DEL old",
      "RANDOMKEY",
      "SET new 1",
      "SCAN 0 COUNT 100",
      "SCAN x",
      "SELECT 1",
      "KEYS *",
      "SELECT 0",
    ];
    expect(await multi(one, ...commands)).toEqual([
      ["old"],
      1,
      null,
      "OK",
      ["0", ["new"]],
      { message: "ERR invalid cursor" },
      "OK",
      [],
      "OK",
    ]);
  });

  it("store the empty key like any other", async () => {
    await one.ask("MSET", "", "1", "a", "2");
    expect(await run("return redis.call('incr', '')", "a")).toBe(2);
    await one.ask("DEBUG", "RELOAD");
    expect((await other.ask("KEYS", "*")).toSorted()).toEqual(["", "a"]);
    expect(await other.ask("GET", "")).toBe("2");
    await one.ask("RENAME", "", "b");
    const popped = other.ask("BLPOP", "", "0");
    await one.ask("RPUSH", "", "x", "y");
    expect(await popped).toEqual(["", "x"]);
    expect(await one.ask("COPY", "", "", "DB", "15")).toBe(1);
    await one.ask("PEXPIRE", "", "1");
    await expect.poll(() => other.ask("EXISTS", "")).toBe(0);
  });

  it("measure the fields of INFO that monitoring tools read", async () => {
    const [first, again, foreign] = await Promise.all(
      [one, one, other].map(async (client) =>
        Object.fromEntries((await client.ask("INFO")).split("\r\n").map((line) => line.split(":"))),
      ),
    );
    expect(first.run_id).toMatch(/^[0-9a-f]{40}$/);
    expect([again.run_id === first.run_id, foreign.run_id === first.run_id]).toEqual([true, false]);
    expect(Number(again.used_memory_peak)).toBeGreaterThanOrEqual(Number(again.used_memory));
    expect(Number(first.mem_fragmentation_ratio)).toBeCloseTo(
      first.used_memory_rss / first.allocator_allocated,
      1,
    );
    expect(Number(first.instantaneous_ops_per_sec)).toBeGreaterThan(0);
  });
});
