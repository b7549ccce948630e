/** Scripts of Redis clients: the recorded answers of Redis, and what is different where there are several shards. */

import { afterAll, beforeAll, beforeEach, describe, expect, it, test } from "vitest";
import { ANY_SHARD } from "../../../src/foundation/base/ids.ts";
import { SCRIPT_BYTES_MAX } from "../../../src/foundation/base/limits.ts";
import { BoundKeys } from "../../../src/library/eventual-api/bound-keys.ts";
import { LocalKeyspaces } from "../../../src/library/eventual-api/local-keyspaces.ts";
import { encodeRequest } from "../../support/resp-client.ts";
import { sha1 } from "../../support/script-name.ts";
import { openRespDoor, type RespDoorFixture } from "./resp-fixture.ts";
import { printable, readTranscript } from "./transcript.ts";

const sections = readTranscript(new URL("scripts-transcript.txt", import.meta.url));

describe.each(["at-once", "later"] as const)("with answers that come %s", (answers) => {
  let fixture: RespDoorFixture;

  beforeAll(async () => {
    fixture = await openRespDoor({ shards: 1, answers });
  });

  afterAll(() => fixture.close());

  test.each([...sections])("%s: every reply is Redis' own, byte by byte", async (_, steps) => {
    const client = await fixture.connect();
    expect(steps.length).toBeGreaterThan(90);
    for (const { request, reply } of steps) {
      client.write(`${request}\r\n`);
      expect.soft(printable(await client.rawReply()), request).toBe(reply);
    }
  });

  test("RESP3 has types of its own", async () => {
    const client = await fixture.connect();
    await client.ask("HELLO", "3");
    for (const [script, reply] of [
      ["return {true,false,redis.call('get','none') == false}", "*3\\r\\n:1\\r\\n_\\r\\n:1\\r\\n"],
      [
        "redis.setresp(3) return {true,false,redis.call('get','none') == nil}",
        "*3\\r\\n#t\\r\\n#f\\r\\n#t\\r\\n",
      ],
      ["return {2^62, -2^63}", "*2\\r\\n:4611686018427387904\\r\\n:-9223372036854775808\\r\\n"],
      ["return {double=3.5}", ",3.5\\r\\n"],
      ["return {double=1e100}", ",1e+100\\r\\n"],
      ["return {big_number='12345678901234567890'}", "(12345678901234567890\\r\\n"],
      ["return {verbatim_string={string='abc',format='txt'}}", "=7\\r\\ntxt:abc\\r\\n"],
      ["return {map={a=1}}", "%1\\r\\n$1\\r\\na\\r\\n:1\\r\\n"],
      ["return {set={a=true}}", "~1\\r\\n$1\\r\\na\\r\\n"],
    ] as const) {
      client.write(`EVAL "${script}" 0\r\n`);
      expect(printable(await client.rawReply()), script).toBe(reply);
    }
  });
});

describe("over several shards", () => {
  let fixture: RespDoorFixture;

  beforeEach(async () => {
    fixture = await openRespDoor({ shards: 4 });
    return () => fixture.close();
  });

  /** Two keys on different shards. */
  function strangers(): readonly [string, string] {
    const { door } = fixture;
    const other = Array.from({ length: 100 }, (_, at) => `k${at}`).find(
      (key) => door.shardOf(key) !== door.shardOf("a"),
    );
    return ["a", other ?? ""];
  }

  it("may declare keys on different shards", async () => {
    expect(await fixture.ask("EVAL", "return 1", "2", ...strangers())).toBe(1);
  });

  it("a script that meets a key of another shard is applied once, and is not overtaken", async () => {
    const [key, other] = strangers();
    const script = "redis.call('incr', KEYS[1]) return redis.call('incr', ARGV[1])";
    const client = await fixture.connect();
    await fixture.ask("DEL", key, other);
    fixture.door.answers = "later";
    for (const sum of [1, 2]) {
      client.write(encodeRequest("EVAL", script, "1", key, other) + encodeRequest("MGET", key, other));
      expect([await client.reply(), await client.reply()]).toEqual([sum, [`${sum}`, `${sum}`]]);
    }
    const shards = fixture.door.asked
      .filter(({ what }) => what.type === "run-script")
      .map(({ shard }) => shard);
    expect(shards.slice(-3)).toEqual([fixture.door.shardOf(key), ANY_SHARD, ANY_SHARD]);
    await fixture.ask("DEL", key, other);
  });

  it("a script that declares no key runs once, where its first key lies, and is not overtaken", async () => {
    const client = await fixture.connect();
    const script = "return redis.pcall('incr', ARGV[1])";
    fixture.door.answers = "later";
    for (const key of strangers()) {
      client.write(encodeRequest("EVAL", script, "0", key) + encodeRequest("INCR", key));
      expect([await client.reply(), await client.reply()]).toEqual([1, 2]);
    }
  });

  it("a script that declares no key uses several shards, also in a transaction", async () => {
    const [key, other] = strangers();
    await fixture.ask("DEL", key, other);
    const both = "redis.call('incr', ARGV[1]) return redis.call('incr', ARGV[2])";
    expect(await fixture.ask("EVAL", both, "0", key, other)).toBe(1);
    await fixture.ask("MULTI");
    for (const each of [key, other])
      await fixture.ask("EVAL", "return redis.call('get', ARGV[1])", "0", each);
    expect(await fixture.ask("EXEC")).toEqual(["1", "1"]);
  });

  it("commands on all keys see the writes of their script", async () => {
    await fixture.ask("MSET", "old:1", "x", "old:2", "x");
    const script = `redis.call('del', 'old:1') redis.call('rpush', 'old:3', 'x')
      local keys = redis.call('keys', 'old:*') table.sort(keys)
      redis.call('flushall') redis.call('set', 'new', 'x')
      return {keys, redis.call('dbsize'), redis.call('randomkey'), redis.call('exists', 'old:2')}`;
    expect(await fixture.ask("EVAL", script, "0")).toEqual([["old:2", "old:3"], 1, "new", 0]);
    expect(await fixture.ask("KEYS", "*")).toEqual(["new"]);
  });

  it("a script that is loaded runs on every shard, through any node", async () => {
    const script = "return {KEYS[1], 'loaded'}";
    expect(await fixture.ask("SCRIPT", "LOAD", script)).toBe(sha1(script));
    // Another node over the same shards.
    const elsewhere = await openRespDoor({ more: { shardApi: fixture.door } });
    for (const key of ["a", "b", "c", "d", "e", "f"]) {
      expect(await elsewhere.ask("EVALSHA", sha1(script), "1", key)).toEqual([key, "loaded"]);
    }
    expect(await elsewhere.ask("SCRIPT", "EXISTS", sha1(script))).toEqual([1]);
    await elsewhere.close();
  });

  it("a script that ran on one shard runs on the others by its name, through the same node", async () => {
    const [key, other] = strangers();
    const script = "return redis.call('incr', KEYS[1])";
    expect(await fixture.ask("EVAL", script, "1", key)).toBe(1);
    expect(await fixture.ask("EVALSHA", sha1(script), "1", other)).toBe(1);
    expect(await fixture.ask("EVALSHA", sha1(script), "1", other)).toBe(2);
    const sources = fixture.door.asked.map(({ what }) =>
      what.type === "run-script" ? what.source !== null : null,
    );
    expect(sources).toEqual([true, true, false]);
  });

  it("a script that ran on one shard exists, through any node, because it runs on the others", async () => {
    const script = "return 'seen once'";
    expect(await fixture.ask("EVAL", script, "0")).toBe("seen once");
    expect(await fixture.ask("SCRIPT", "EXISTS", sha1(script), sha1("never seen"))).toEqual([1, 0]);
    const elsewhere = await openRespDoor({ more: { shardApi: fixture.door } });
    expect(await elsewhere.ask("SCRIPT", "EXISTS", sha1(script))).toEqual([1]);
    await elsewhere.close();
  });

  it("a script is not sent where it is known, and is again when it was forgotten", async () => {
    const name = sha1("return 5");
    await fixture.ask("EVAL", "return 5", "1", "a");
    const { door } = fixture;
    door.write(door.shardOf("a"), { type: "forget-scripts" }, 1000, { reply() {}, fail() {} });
    expect(await fixture.ask("EVALSHA", name, "1", "a")).toMatchObject({
      text: expect.stringMatching(/^NOSCRIPT/),
    });
    expect(await fixture.ask("EVALSHA", name, "1", "a")).toBe(5);
  });
});

test("names of scripts and functions are no keys, however they begin", async () => {
  const { door, close } = await openRespDoor({ shards: 4 });
  const keyspaces = new LocalKeyspaces(() => {
    throw new Error("no keyspace is asked");
  });
  const bound = new BoundKeys(door, keyspaces, [{ prefix: "", keyspace: "all" }]);
  const fixture = await openRespDoor({ more: { shardApi: bound } });
  const script = "return redis.call('time')[1] ~= nil";
  expect(await fixture.ask("EVAL", script, "0")).toBe(1);
  expect(await fixture.ask("EVALSHA", sha1(script), "0")).toBe(1);
  await fixture.ask(
    "FUNCTION",
    "LOAD",
    "#!lua name=a\nredis.register_function('a', function() return 7 end)",
  );
  expect(await fixture.ask("FCALL", "a", "0")).toBe(7);
  expect(await fixture.ask("EVAL", script, "1", "key")).toMatchObject({
    text: expect.stringMatching(/^ERR keys of an eventual keyspace/),
  });
  await fixture.close();
  await close();
});

describe("DEBUG in scripts", () => {
  let fixture: RespDoorFixture;

  beforeEach(async () => {
    fixture = await openRespDoor({ shards: 1 });
    return () => fixture.close();
  });

  const run = (script: string) => fixture.ask("EVAL", script, "0");

  it("is allowed by DEBUG SET-DISABLE-DENY-SCRIPTS alone, and to those who may use it", async () => {
    const script = "return redis.call('debug', 'protocol', 'bignum')";
    const refused = { text: expect.stringMatching(/^ERR This Redis command is not allowed from script/) };
    expect(await run(script)).toMatchObject(refused);
    expect(await fixture.ask("DEBUG", "SET-DISABLE-DENY-SCRIPTS", "yes")).toMatchObject({
      text: expect.stringMatching(/takes 0 or 1/),
    });
    await fixture.ask("DEBUG", "SET-DISABLE-DENY-SCRIPTS", "1");
    expect(await run(script)).toBe("1234567999999999999999999999999999999");
    expect(await run("return redis.acl_check_cmd('config')")).toBe(1);
    expect(await run("return redis.call('debug', 'object', 'key')")).toMatchObject({
      text: expect.stringMatching(/PROTOCOL and SLEEP only/),
    });
    await fixture.ask("ACL", "SETUSER", "app", "on", "nopass", "~*", "+@all", "-debug");
    const client = await fixture.connect();
    await client.ask("AUTH", "app", "x");
    expect(await client.ask("EVAL", script, "0")).toMatchObject(refused);
    await fixture.ask("DEBUG", "SET-DISABLE-DENY-SCRIPTS", "0");
    expect(await run(script)).toMatchObject(refused);
  });

  it("lets the client wait, while the time of the script stands still", async () => {
    await fixture.ask("DEBUG", "SET-DISABLE-DENY-SCRIPTS", "1");
    const sleeping = (seconds: string) => `redis.call('debug', 'sleep', '${seconds}')`;
    const key = "redis.call('set', 'key', 'value', 'px', 1)";
    expect(await run(`${key} ${sleeping("0.01")} return redis.call('exists', 'key')`)).toBe(1);
    expect(await fixture.ask("EXISTS", "key")).toBe(0);
    expect(await run(`${sleeping("0.01")} error('later')`)).toMatchObject({
      text: expect.stringMatching(/later/),
    });
    expect(await run(`${sleeping("9")} ${sleeping("2")}`)).toMatchObject({
      text: expect.stringMatching(/sleeps for 10 seconds at most/),
    });
  });
});

test("an error that a script returns counts as one", async () => {
  const fixture = await openRespDoor({ shards: 1 });
  expect(await fixture.ask("EVAL", "return redis.error_reply('MINE is this')", "0")).toMatchObject({
    text: "MINE is this",
  });
  expect(await fixture.ask("EVAL", "return {redis.error_reply('INNER one'), 1}", "0")).toHaveLength(2);
  expect(await fixture.ask("INFO", "errorstats")).toMatch(/errorstat_MINE:count=1\r\n$/);
  expect(await fixture.ask("INFO", "commandstats")).toMatch(/cmdstat_eval:calls=2,.*failed_calls=1\r/);
  await fixture.close();
});

test("commands of scripts count, and so do the errors that they meet, once", async () => {
  const fixture = await openRespDoor({ shards: 1 });
  const figures = async (command: string): Promise<string | undefined> => {
    const text = String(await fixture.ask("INFO", "commandstats"));
    const [, calls, rest] = new RegExp(`cmdstat_${command}:calls=(\\d+),.*,(rejected.*)\r`).exec(text) ?? [];
    return calls && `calls=${calls},${rest}`;
  };
  const told = async (): Promise<unknown> =>
    String(await fixture.ask("INFO", "errorstats")).match(/errorstat_\w+:count=\d+/g);
  await fixture.ask("SET", "text", "x");
  await fixture.ask("CONFIG", "RESETSTAT");
  await fixture.ask("EVAL", "redis.call('set', 'a', 1) redis.call('set', 'a', 2)", "0");
  expect(await figures("set")).toBe("calls=2,rejected_calls=0,failed_calls=0");
  // What is passed on is one error, and so is one that the script keeps to itself.
  expect(await fixture.ask("EVAL", "return redis.call('lpush', 'text', 1)", "0")).toMatchObject({
    text: expect.stringMatching(/^WRONGTYPE .* on @user_script:1\.$/),
  });
  expect(await fixture.ask("EVAL", "redis.pcall('lpush', 'text', 1) return 1", "0")).toBe(1);
  expect(await figures("lpush")).toBe("calls=2,rejected_calls=0,failed_calls=2");
  expect(await told()).toEqual(["errorstat_WRONGTYPE:count=2"]);
  expect(await fixture.ask("EVAL_RO", "return redis.pcall('set', 'a', 1)", "0")).toMatchObject({
    text: expect.stringMatching(/^ERR Write commands are not allowed/),
  });
  expect(await figures("set")).toBe("calls=2,rejected_calls=1,failed_calls=0");
  expect(await figures("eval_ro")).toBe("calls=1,rejected_calls=0,failed_calls=1");
  expect(await fixture.ask("INFO", "stats")).toContain("total_error_replies:3\r\n");
  await fixture.close();
});

test("MONITOR tells the commands of scripts behind them", async () => {
  const fixture = await openRespDoor({ shards: 1, answers: "later" });
  const watcher = await fixture.connect();
  await watcher.ask("MONITOR");
  await fixture.ask("EVAL", "redis.call('set', KEYS[1], ARGV[1])", "1", "foo", "bar");
  expect(await watcher.reply()).toMatchObject({ text: expect.stringMatching(/^\S+ \[0 127\.\S+\] "EVAL"/) });
  expect(await watcher.reply()).toMatchObject({
    text: expect.stringMatching(/^\S+ \[0 lua\] "set" "foo" "bar"$/),
  });
  await fixture.close();
});

test("WAIT in a script answers 0 at once: nobody else has what it has written yet", async () => {
  const fixture = await openRespDoor({ shards: 1 });
  expect(await fixture.ask("EVAL", "return redis.call('wait', 1, 0)", "0")).toBe(0);
  expect(await fixture.ask("EVAL", "return redis.call('wait', 'x', 0)", "0")).toMatchObject({
    text: expect.stringMatching(/^ERR value is not an integer/),
  });
  await fixture.close();
});

describe("a user", () => {
  it("may do no more by a script than without one", async () => {
    const fixture = await openRespDoor({ shards: 1 });
    await fixture.ask("ACL", "SETUSER", "app", "on", "nopass", "~app:*", "%R~all:*", "+@all", "-incr");
    const client = await fixture.connect();
    await client.ask("AUTH", "app", "x");
    const run = (script: string, ...keys: string[]) => client.ask("EVAL", script, `${keys.length}`, ...keys);
    const denied = (text: RegExp) => ({ text: expect.stringMatching(text) });
    expect(await run("return redis.call('set', 'app:1', 1)")).toMatchObject({ text: "OK" });
    expect(await run("return redis.call('get', 'all:1')")).toBeNull();
    expect(await run("return redis.call('set', 'all:1', 1)")).toMatchObject(
      denied(/can't access at least one of the keys/),
    );
    expect(await run("return redis.call('get', 'other')")).toMatchObject(
      denied(/can't access at least one of the keys/),
    );
    expect(await run("return redis.call('incr', 'app:1')")).toMatchObject(denied(/can't run this command/));
    expect(await run("return redis.call('incrby', 'app:1', 1)")).toBe(2);
    expect(await run("return 1", "other")).toMatchObject(denied(/^NOPERM/));
    expect(
      await run("return {redis.acl_check_cmd('incr','app:1'), redis.acl_check_cmd('get','app:1')}"),
    ).toEqual([null, 1]);
    await fixture.close();
  });
});

test("a script that is too large is refused", async () => {
  const fixture = await openRespDoor({ shards: 1 });
  const large = `return 1 --${"x".repeat(SCRIPT_BYTES_MAX)}`;
  for (const request of [
    ["EVAL", large, "0"],
    ["SCRIPT", "LOAD", large],
  ]) {
    expect(await fixture.ask(...request)).toMatchObject({ text: expect.stringMatching(/is too large/) });
  }
  await fixture.close();
});
