/** A replica never lets a script see anything that only its own node knows. */
import { expect, it } from "vitest";
import { NEEDS_OTHER_SHARDS } from "../../../src/storage/shard/reply.ts";
import { createRunner, ScriptReplica } from "../../support/script-replica.ts";

it.each([
  "return redis.call('publish', 'c', 'm')",
  "local function f() local n = redis.call('publish', 'c', 'm') end f()",
  "redis.call('set', 'n', redis.pcall('publish', 'c', 'm'))",
  "local ok, n = pcall(redis.call, 'publish', 'c', 'm')",
  "pcall(redis.call, 'info')",
  "redis.call('pubsub', 'numpat')",
])("a script is undone and leaves its shard at %s", (source) => {
  const replica = new ScriptReplica(true);
  expect(replica.eval(`redis.call('set', 'k', 1) ${source}`)).toBe(NEEDS_OTHER_SHARDS.text);
  expect(replica.machine.entryCount).toBe(0);
});

it("a script that ignores the reply of PUBLISH stays on its shard", () => {
  expect(
    new ScriptReplica(true).eval("local call = redis.call call(ARGV[1], 'c', 'm')", "publish"),
  ).toContainEqual(["publish", "c", "", 0]);
});

it("entries of older versions get the results of older releases, also from a runner that has seen newer ones", () => {
  const runner = createRunner();
  const [current, old] = [true, false].map((isNewest) => new ScriptReplica(isNewest, runner));
  expect(current.fcall("return redis.REDIS_VERSION").at(-1)).toBe("8.2.0");
  expect(old.eval("return redis.REDIS_VERSION").at(-1)).toBe("7.0.15");
  expect(old.eval("return redis.call('publish', 'c', 'm')").at(-1)).toBe(0);
  for (const args of [["info"], ["pubsub", "numpat"], ["memory", "usage", "k"]])
    expect(old.eval("return redis.call(unpack(ARGV))", ...args).at(-1)).toContain("not allowed from script");
  const library =
    "#!lua name=new\nif redis.REDIS_VERSION_NUM >= 0x080000 then redis.register_function('g', function() end) end";
  expect(old.load(library)).toBe("ERR No functions registered");
  expect(current.load(library)).toEqual(["new"]);
});
