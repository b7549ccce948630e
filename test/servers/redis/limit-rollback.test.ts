/** Each limit that Redis does not have, in each form of transaction and script: the writes around the refused command must not stay. */
import { beforeAll, describe, expect, test } from "vitest";
import { fleet } from "../../control/reshard/split-fleet.ts";
import { ErrorReply } from "../../support/resp-client.ts";
import { sha1 } from "../../support/script-name.ts";
import { redisOf, serve } from "../../support/virtual-redis.ts";

const MIB = 1024 * 1024;
const pairs = Array.from({ length: 10_001 }, (_, at) => [`{big}:${at}`, "v"]).flat();
const library = (name, body) =>
  `#!lua name=${name}\n${body} redis.register_function('${name}', function() end)`;
const inScript = (source) => [["EVAL", source, 1, "{big}"]];

/** A name, the commands that exceed the limit, and its error. Their keys are on one shard. */
const DATA_LIMITS = [
  ["members", ["LRANGE {big}:list 0 -1"], /up to 1000000 members/],
  ["members of a sort", ["SORT {big}:list BY {big}:weight:*"], /up to 1000000 members|all its steps/],
  ["random members", ["SRANDMEMBER {big}:set -1000001"], /out of range/],
  ["the key of a copy", [["COPY", `{big}:set`, "{big}".padEnd(65_535, "k"), "DB", 1]], /too long/],
];
const TRANSACTION_LIMITS = [
  ["the keys of a command", [["MSETNX", ...pairs]], /EXECABORT/],
  ["bytes of a reply", [["HMGET", "{big}:hash", ...Array(100).fill("field")]], /exceeds/],
  ["bytes of all replies", Array(100).fill("HGET {big}:hash field"), /exceeds/],
  ["bytes of the replies to writes", Array(100).fill("SET {big}:text v NX GET"), /exceeds/],
  ["size of a member", [["SADD", "{big}:set", "v".repeat(16 * MIB + 1)]], /EXECABORT/],
  ["size of a string", [`SETRANGE {big}:value ${512 * MIB} v`], /maximum allowed size/],
  ["size of a channel name", [["PUBLISH", "c".repeat(65_536), "message"]], /EXECABORT/],
  ["size of a script", inScript(" ".repeat(MIB + 1)), /too large/],
  ["memory of a script", inScript("string.rep('x', 2^30)"), /rolled back/],
  [
    "steps of a script",
    inScript("local s = string.rep('x', 2^20) while true do s:find('y', 1, true) end"),
    /script-max-steps/,
  ],
  ["size of a library", [["FUNCTION", "LOAD", library("large", " ".repeat(MIB))]], /too large/],
];

/** ARGV: commands, each preceded by its length. */
const RUN_COMMANDS = `local at = 1
while at <= #ARGV do
  redis.pcall(unpack(ARGV, at + 1, at + ARGV[at]))
  at = at + ARGV[at] + 1
end`;
const wordsOf = (command) => (typeof command === "string" ? command.split(" ") : command);
const multi = (commands) => ["MULTI", ...commands, "EXEC"];
const script = (commands) => [
  ["EVAL", RUN_COMMANDS, 1, "{big}", ...commands.map(wordsOf).flatMap((words) => [words.length, ...words])],
];

let send = null;
/** Keys on the shard of the large values, and on those below and above it. */
const keys = { near: "{big}:counter", below: "", above: "" };

beforeAll(async () => {
  const { cluster, node } = await fleet(1, { machines: 1, options: { shards: 8 } });
  const connection = (await redisOf(node))();
  send = (...commands) => serve(cluster, connection(...commands));
  const distance = (key) => node.router.shardOf(key) - node.router.shardOf("big");
  const names = Array.from({ length: 100 }, (_, at) => `counter${at}`);
  keys.below = names.find((key) => distance(key) < 0);
  keys.above = names.find((key) => distance(key) > 0);
  const fill =
    "local t = {} for i = 1, 5001 do t[i] = 'x' end for _ = 1, 20 do redis.call('RPUSH', KEYS[1], unpack(t)) end";
  const large = "v".repeat(MIB / 4);
  await send(...Array(10).fill(["EVAL", fill, 1, "{big}:list"]), "SADD {big}:set member");
  await send(["HSET", "{big}:hash", "field", large], ["SET", "{big}:text", large]);
  expect(await send("LLEN {big}:list")).toEqual([1_000_200]);
}, 60_000);

async function expectRollback(wrap, commands, counters, error) {
  const [first, last = first] = counters.map((name) => keys[name]);
  await send(`MSET ${first} 1 ${last} 1`);
  const reply = (await send(...wrap([`INCR ${first}`, ...commands, `DEL ${last}`]))).at(-1);
  expect(reply).toBeInstanceOf(ErrorReply);
  expect(reply.text).toMatch(error);
  expect(await send(`MGET ${first} ${last}`)).toEqual([["1", "1"]]);
}

describe.each([
  ["on one shard", ["near"], []],
  ["whose deciding shard meets the limit", ["above"], []],
  ["whose prepared shard meets the limit", ["below", "near"], []],
  ["on three shards", ["below", "above"], []],
  ["behind SWAPDB", ["below", "near"], ["SWAPDB 0 1", "SWAPDB 1 0"]],
  ["behind SCRIPT FLUSH", ["near", "above"], ["SCRIPT FLUSH"]],
])("a transaction %s", (_, counters, before) => {
  test.each([...DATA_LIMITS, ...TRANSACTION_LIMITS])(
    "is rolled back at the limit on %s",
    (_, commands, error) => expectRollback(multi, [...before, ...commands], counters, error),
  );
});

describe.each([
  ["a script on one shard", ["near"], script],
  ["a script across shards", ["below", "above"], script],
  ["a script in a transaction across shards", ["below", "above"], (commands) => multi(script(commands))],
])("%s", (_, counters, wrap) => {
  test.each(DATA_LIMITS)("is rolled back at the limit on %s", (_, commands, error) =>
    expectRollback(wrap, commands, counters, error),
  );
});

test("a transaction with a cross-shard command is rolled back at a limit", () =>
  expectRollback(multi, [`COPY {big}:set ${keys.above}:copy`, ...DATA_LIMITS[0][1]], ["below"], /members/));

test("a transaction across shards is rolled back at the limit on the steps of a library", () =>
  expectRollback(multi, [["FUNCTION", "LOAD", library("slow", "while true do end")]], ["below"], /timeout/));

test("a rollback restores a flushed database and the script cache", async () => {
  await send(["SCRIPT", "LOAD", "return 1"], `SET ${keys.above} kept`);
  const replies = await send(...multi(["SCRIPT FLUSH", "LRANGE {big}:list 0 -1", "FLUSHDB"]));
  expect(replies.at(-1)).toBeInstanceOf(ErrorReply);
  expect(await send(`GET ${keys.above}`, `SCRIPT EXISTS ${sha1("return 1")}`)).toEqual(["kept", [1]]);
});

test("a part that passes its dry run is applied once", async () => {
  const { below, above } = keys;
  await send(`DEL ${below} ${above}`);
  const replies = await send(...multi([`APPEND ${below} a`, `RPUSH ${above} b`, `LRANGE ${above} 0 -1`]));
  expect([replies.at(-1), ...(await send(`GET ${below}`))]).toEqual([[1, 1, ["b"]], "a"]);
});
