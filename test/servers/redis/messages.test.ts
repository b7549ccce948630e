/** Publish and subscribe as Redis clients see it. */
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { Liveness } from "../../../src/requests/pubsub/liveness.ts";
import type { RespTestClient } from "../../support/resp-client.ts";
import { openRespDoor, type RespDoorFixture } from "./resp-fixture.ts";

let fixture: RespDoorFixture;
let client: RespTestClient;

beforeEach(async () => {
  fixture = await openRespDoor();
  client = await fixture.connect();
});

afterEach(() => fixture.close());

function refused(text: string): object {
  return expect.objectContaining({ text: expect.stringContaining(text) });
}

test("INFO says whether the node's subscriptions are live", async () => {
  expect(await fixture.ask("INFO", "stats")).toContain("pubsub_live:0");
  const remaining = vi.spyOn(Liveness.prototype, "remainingMs", "get").mockReturnValue(1_000);
  onTestFinished(() => remaining.mockRestore());
  expect(await fixture.ask("INFO", "stats")).toContain("pubsub_live:1");
});

describe("a script that publishes", () => {
  test("is heard once, when it has written, also if it fails then", async () => {
    await client.ask("SUBSCRIBE", "news");
    const script =
      "redis.call('set','k',1) local n = redis.call('publish','news',ARGV[1]) if ARGV[2] then error(ARGV[2]) end return n";
    expect(await fixture.ask("EVAL", script, "1", "k", "one")).toBe(1);
    expect(await fixture.ask("EVAL", script, "1", "k", "two", "stop")).toEqual(refused("stop script: "));
    await fixture.ask("MULTI");
    await fixture.ask("EVAL", script, "1", "k", "three");
    await fixture.ask("PUBLISH", "news", "four");
    expect(await fixture.ask("EXEC")).toEqual([1, 1]);
    await fixture.ask("PUBLISH", "news", "end");
    for (const text of ["one", "two", "three", "four", "end"])
      expect(await client.reply()).toEqual(["message", "news", text]);
  });

  test("is heard by its own client behind the answer, and so is a transaction", async () => {
    await client.ask("HELLO", "3");
    client.write("SUBSCRIBE news\r\n");
    await client.rawReply();
    client.write(`EVAL "redis.call('publish','news','one') return 'done'" 0\r\n`);
    expect(await client.rawReply()).toBe("$4\r\ndone\r\n");
    expect(await client.rawReply()).toContain("one");
    client.write("MULTI\r\nPUBLISH news two\r\nPING\r\nEXEC\r\n");
    for (let queued = 0; queued < 3; queued++) expect(await client.rawReply()).toMatch(/OK|QUEUED/);
    expect(await client.rawReply()).toBe("*2\r\n:1\r\n+PONG\r\n");
    expect(await client.rawReply()).toContain("two");
  });

  test("does not when a watched key has changed, or its user may not", async () => {
    await client.ask("SUBSCRIBE", "news");
    await fixture.ask("ACL", "SETUSER", "guest", "on", "nopass", "+@all", "~*", "resetchannels", "&other");
    const guest = await fixture.connect();
    await guest.ask("AUTH", "guest", "x");
    const script = "return redis.call('publish',ARGV[1],'x')";
    expect(await guest.ask("EVAL", script, "0", "news")).toEqual(
      refused("can't access at least one of the channels"),
    );
    expect(await guest.ask("EVAL", script, "0", "other")).toBe(0);
    await guest.ask("WATCH", "k");
    await fixture.ask("SET", "k", "1");
    await guest.ask("MULTI");
    await guest.ask("PUBLISH", "other", "x");
    expect(await guest.ask("EXEC")).toBeNull();
    await fixture.ask("PUBLISH", "news", "end");
    expect(await client.reply()).toEqual(["message", "news", "end"]);
  });
});

describe("a client that subscribes", () => {
  test("is told of each channel and pattern, and then hears what is published", async () => {
    client.write("SUBSCRIBE a b a\r\nPSUBSCRIBE a*\r\nSSUBSCRIBE a\r\n");
    expect(await client.reply()).toEqual(["subscribe", "a", 1]);
    expect(await client.reply()).toEqual(["subscribe", "b", 2]);
    expect(await client.reply()).toEqual(["subscribe", "a", 2]);
    expect(await client.reply()).toEqual(["psubscribe", "a*", 3]);
    expect(await client.reply()).toEqual(["ssubscribe", "a", 1]);
    expect(await fixture.ask("PUBLISH", "a", "x\r\ny")).toBe(2);
    expect(await fixture.ask("SPUBLISH", "a", "z")).toBe(1);
    expect(await client.reply()).toEqual(["message", "a", "x\r\ny"]);
    expect(await client.reply()).toEqual(["pmessage", "a*", "a", "x\r\ny"]);
    expect(await client.reply()).toEqual(["smessage", "a", "z"]);
  });

  test("in RESP2 may ask for nothing else until it has left all", async () => {
    expect(await client.ask("SUBSCRIBE", "a")).toEqual(["subscribe", "a", 1]);
    expect(await client.ask("GET", "key")).toEqual(refused("Can't execute 'get': only (P|S)SUBSCRIBE"));
    expect(await client.ask("PING")).toEqual(["pong", ""]);
    expect(await client.ask("PING", "here")).toEqual(["pong", "here"]);
    expect(await client.ask("UNSUBSCRIBE")).toEqual(["unsubscribe", "a", 0]);
    expect(await client.ask("UNSUBSCRIBE")).toEqual(["unsubscribe", null, 0]);
    expect(await client.ask("GET", "key")).toBeNull();
    expect(await fixture.ask("PUBLISH", "a", "late")).toBe(0);
  });

  test("in RESP3 goes on asking, and gets messages as pushes between the answers", async () => {
    await client.ask("HELLO", "3");
    client.write("SUBSCRIBE a\r\nGET key\r\n");
    expect(await client.rawReply()).toBe(">3\r\n$9\r\nsubscribe\r\n$1\r\na\r\n:1\r\n");
    expect(await client.rawReply()).toBe("_\r\n");
    client.write("PUBLISH a x\r\n");
    expect(await client.rawReply()).toBe(":1\r\n");
    expect(await client.rawReply()).toBe(">3\r\n$7\r\nmessage\r\n$1\r\na\r\n$1\r\nx\r\n");
  });

  test("hears no more after RESET, or once it is gone", async () => {
    await client.ask("SUBSCRIBE", "a");
    await client.ask("RESET");
    expect(await fixture.ask("PUBLISH", "a", "x")).toBe(0);
    await client.ask("SUBSCRIBE", "a");
    client.destroy();
    await expect.poll(() => fixture.ask("PUBLISH", "a", "x")).toBe(0);
  });

  test("is told even if it wants no answers", async () => {
    client.write("CLIENT REPLY OFF\r\nSUBSCRIBE a\r\n");
    expect(await client.reply()).toEqual(["subscribe", "a", 1]);
  });
});

test("a client that does not read is closed at the limit, and keeps nobody waiting", async () => {
  const limits = { pushedBytesMax: 8 * 1024 * 1024 };
  const narrow = await openRespDoor({ limits });
  const lazy = await narrow.connect();
  const keen = await narrow.connect();
  for (const each of [lazy, keen]) await each.ask("SUBSCRIBE", "a");
  lazy.socket.pause();
  const text = "x".repeat(1024 * 1024);
  let sent = 0;
  while ((await narrow.ask("PUBLISH", "a", text)) === 2) {
    expect(++sent).toBeLessThan(100);
    expect(await keen.reply()).toEqual(["message", "a", text]);
  }
  expect(sent).toBeGreaterThanOrEqual(8);
  expect(narrow.server.stats.slowReaders).toBe(1);
  await narrow.close();
});

test("PUBSUB tells who listens", async () => {
  await client.ask("SUBSCRIBE", "news");
  await client.ask("SUBSCRIBE", "weather");
  await client.ask("PSUBSCRIBE", "n*");
  await client.ask("SSUBSCRIBE", "shard");
  expect(await fixture.ask("PUBSUB", "CHANNELS")).toEqual(["news", "weather"]);
  expect(await fixture.ask("PUBSUB", "CHANNELS", "n[a-f]ws")).toEqual(["news"]);
  expect(await fixture.ask("PUBSUB", "SHARDCHANNELS")).toEqual(["shard"]);
  expect(await fixture.ask("PUBSUB", "NUMSUB", "news", "none")).toEqual(["news", 1, "none", 0]);
  expect(await fixture.ask("PUBSUB", "SHARDNUMSUB", "shard")).toEqual(["shard", 1]);
  expect(await fixture.ask("PUBSUB", "NUMPAT")).toBe(1);
  expect(await fixture.ask("CLIENT", "LIST", "TYPE", "pubsub")).toMatch(/ flags=P .* sub=2 psub=1 ssub=1 /);
  expect(await fixture.ask("CLIENT", "LIST", "TYPE", "normal")).toMatch(/^id=\d+ .*flags=N [^\n]*\n$/);
});

test("users publish and listen where their rules allow it", async () => {
  await fixture.ask("ACL", "SETUSER", "ann", "on", "nopass", "+@all", "~*", "&news:*");
  await client.ask("AUTH", "ann", "x");
  expect(await client.ask("PUBLISH", "news:a", "x")).toBe(0);
  expect(await client.ask("PUBLISH", "other", "x")).toEqual(
    refused("NOPERM No permissions to access a channel"),
  );
  expect(await client.ask("SUBSCRIBE", "news:a", "other")).toEqual(refused("NOPERM"));
  expect(await client.ask("PSUBSCRIBE", "news:a*")).toEqual(refused("NOPERM"));
  expect(await client.ask("PSUBSCRIBE", "news:*")).toEqual(["psubscribe", "news:*", 1]);
  await fixture.ask("ACL", "SETUSER", "ann", "&other");
  expect(await client.ask("PING")).toEqual(["pong", ""]);
  await fixture.ask("ACL", "SETUSER", "ann", "resetchannels", "&other");
  expect(await client.untilClosed()).toBe("");
});
