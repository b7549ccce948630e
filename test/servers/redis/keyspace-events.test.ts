/** What clients are told of keys, by the names that Redis gives to it. */
import { afterEach, beforeEach, expect, test } from "vitest";
import type { RespTestClient } from "../../support/resp-client.ts";
import { openRespDoor, type RespDoorFixture } from "./resp-fixture.ts";

/** Commands, one after the other, and the events of each. */
const EVENTS: readonly (readonly [command: string, events: string])[] = [
  ["SET a 1", "new a, set a"],
  ["SET a 1 EX 100", "set a, expire a"],
  ["INCR a", "incrby a"],
  ["DECRBY a 2", "incrby a"],
  ["INCRBYFLOAT a 1.5", "incrbyfloat a"],
  ["APPEND a x", "append a"],
  ["SETRANGE a 0 y", "setrange a"],
  ["SETBIT a 1 1", ""],
  ["SETBIT a 1 0", "setbit a"],
  ["PERSIST a", "persist a"],
  ["PERSIST a", ""],
  ["GETEX a EX 10", "expire a"],
  ["GETEX a PERSIST", "persist a"],
  ["EXPIRE a 100", "expire a"],
  ["EXPIRE a -1", "del a"],
  ["MSET {t}a 1 {t}b 2", "new {t}a, set {t}a, new {t}b, set {t}b"],
  ["RENAME {t}a {t}b", "new {t}b, rename_from {t}a, rename_to {t}b"],
  ["COPY {t}b {t}c", "new {t}c, copy_to {t}c"],
  ["GETDEL {t}c", "del {t}c"],
  ["RPUSH {t}l a b", "new {t}l, rpush {t}l"],
  ["LPUSHX {t}l c", "lpush {t}l"],
  ["LMOVE {t}l {t}m RIGHT LEFT", "new {t}m, lpush {t}m, rpop {t}l"],
  ["LMPOP 1 {t}l LEFT", "lpop {t}l"],
  ["RPOP {t}l", "rpop {t}l, del {t}l"],
  ["SET {t}m over", "set {t}m"],
  ["SADD {t}s a b", "new {t}s, sadd {t}s"],
  ["SADD {t}s a", ""],
  ["SMOVE {t}s {t}r a", "srem {t}s, new {t}r, sadd {t}r"],
  ["SUNIONSTORE {t}m {t}s {t}r", "sunionstore {t}m"],
  ["SINTERSTORE {t}m {t}s {t}r", "del {t}m"],
  ["HMSET h a 1 b 2", "new h, hset h"],
  ["HINCRBY h a 10", "hincrby h"],
  ["HDEL h a b", "hdel h, del h"],
  ["ZADD z 1 a 2 b", "new z, zadd z"],
  ["ZINCRBY z 1 a", "zincr z"],
  ["ZMPOP 1 z MAX", "zpopmax z"],
  ["ZREM z x", ""],
  ["XGROUP CREATE x g $ MKSTREAM", "new x, xgroup-create x"],
  ["XADD x MAXLEN 1 1 f v", "xadd x"],
  ["XADD x MAXLEN 1 2 f v", "xadd x, xtrim x"],
  ["XREADGROUP GROUP g Ann STREAMS x >", "xgroup-createconsumer x"],
  ["XREADGROUP GROUP g Ann STREAMS x >", ""],
  ["XCLAIM x g Bob 0 2", "xgroup-createconsumer x"],
  ["XGROUP DELCONSUMER x g Cid", ""],
  ["XGROUP DELCONSUMER x g Bob", "xgroup-delconsumer x"],
  ["XACK x g 2", ""],
  ["SWAPDB 0 1", ""],
];

let fixture: RespDoorFixture;
let listener: RespTestClient;

beforeEach(async () => {
  fixture = await openRespDoor({ shards: 1 });
  listener = await fixture.connect();
  await fixture.ask("CONFIG", "SET", "notify-keyspace-events", "EAn");
  await listener.ask("PSUBSCRIBE", "__keyevent@0__:*", "end");
  await listener.reply();
});

afterEach(() => fixture.close());

/** What the listener hears until the message `end`. */
async function heard(): Promise<string> {
  const events: string[] = [];
  await fixture.ask("PUBLISH", "end", "");
  for (;;) {
    const [, pattern, channel, key] = (await listener.reply()) as readonly string[];
    if (pattern === "end") return events.join(", ");
    events.push(`${channel?.replace("__keyevent@0__:", "")} ${key}`);
  }
}

test("each command has the events that it has in Redis", async () => {
  const told: (readonly [string, string])[] = [];
  for (const [command] of EVENTS) {
    await fixture.ask(...command.split(" "));
    told.push([command, await heard()]);
  }
  expect(told).toEqual(EVENTS);
});

test("a class of events can be heard alone", async () => {
  await fixture.ask("CONFIG", "SET", "notify-keyspace-events", "El");
  await fixture.ask("SET", "a", "1");
  await fixture.ask("RPUSH", "l", "1");
  await fixture.ask("LPOP", "l");
  expect(await heard()).toBe("rpush l, lpop l");
});
