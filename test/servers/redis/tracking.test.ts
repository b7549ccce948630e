/** CLIENT TRACKING: what clients are told that keep what they read. */
import { afterEach, beforeEach, describe, expect, onTestFinished, test } from "vitest";
import type { Change } from "../../../src/streams/changes/change-tap.ts";
import { OK, type RespTestClient, Status } from "../../support/resp-client.ts";
import { FakeDoor } from "./fake-door.ts";
import { openRespDoor, type RespDoorFixture } from "./resp-fixture.ts";

let fixture: RespDoorFixture;
let client: RespTestClient;

beforeEach(async () => {
  fixture = await openRespDoor();
  client = await fixture.connect();
  await client.ask("HELLO", "3");
});

afterEach(() => fixture.close());

function refused(text: string): object {
  return expect.objectContaining({ text: expect.stringContaining(text) });
}

/** Nothing else has come: the next answer is that of a PING. */
async function expectSilence(of = client): Promise<void> {
  expect(await of.ask("PING", "silence")).toBe("silence");
}

describe("a client that tracks", () => {
  test("is told once when a key that it has read changes, and not of others", async () => {
    await client.ask("CLIENT", "TRACKING", "ON");
    await client.ask("MGET", "a", "b");
    await fixture.ask("SET", "other", "1");
    await fixture.ask("SET", "a", "1");
    expect(await client.reply()).toEqual(["invalidate", ["a"]]);
    await fixture.ask("SET", "a", "2");
    await expectSilence();
    await fixture.ask("DEL", "b");
    await expectSilence();
    await client.ask("GET", "a");
    await fixture.ask("FLUSHALL");
    expect(await client.reply()).toEqual(["invalidate", null]);
  });

  test("is not told to forget a key before it has the answer that it may keep", async () => {
    await fixture.ask("SET", "a", "old");
    await client.ask("CLIENT", "TRACKING", "ON");
    fixture.door.answers = "held";
    client.write("GET a\r\n");
    await expect.poll(() => fixture.door.waiting).toBe(1);
    const written = fixture.ask("SET", "a", "new");
    await expect.poll(() => fixture.door.waiting).toBe(2);
    fixture.door.release();
    await written;
    expect([await client.reply(), await client.reply()]).toEqual(["old", ["invalidate", ["a"]]]);
    await expectSilence();
  });

  test("is told of its own writes behind the answers to them", async () => {
    await client.ask("CLIENT", "TRACKING", "ON");
    for (const [write, answer] of [
      ["DEL a", 1],
      ["EVAL \"return redis.call('SET', 'a', '1')\" 1 a", OK],
      ["FLUSHALL", OK],
    ] as const) {
      await client.ask("SET", "a", "0");
      await client.ask("GET", "a");
      client.write(`${write}\r\n`);
      expect(await client.reply()).toEqual(answer);
      expect(await client.reply()).toEqual(["invalidate", write === "FLUSHALL" ? null : ["a"]]);
    }
    await client.ask("SET", "a", "0");
    await client.ask("GET", "a");
    client.write("MULTI\r\nINCR a\r\nEXEC\r\n");
    for (const expected of [OK, new Status("QUEUED"), [1], ["invalidate", ["a"]]])
      expect(await client.reply()).toEqual(expected);
    await expectSilence();
  });

  test("is told of its own write together with the answer, also in BCAST mode", async () => {
    await client.ask("CLIENT", "TRACKING", "ON", "BCAST");
    client.write("SET a 1\r\nPING\r\n");
    for (const expected of [OK, ["invalidate", ["a"]], new Status("PONG")])
      expect(await client.reply()).toEqual(expected);
  });

  test("forgets everything before the answer to a write whose news do not come", async () => {
    await client.ask("CLIENT", "TRACKING", "ON");
    fixture.door.tellsChanges = false;
    expect(await client.ask("SET", "a", "1")).toEqual(["invalidate", null]);
    expect(await client.reply()).toEqual(OK);
  });

  test("is still told of what it read before it asked for tracking again", async () => {
    await client.ask("CLIENT", "TRACKING", "ON");
    await client.ask("GET", "a");
    await client.ask("CLIENT", "TRACKING", "ON", "NOLOOP");
    await fixture.ask("SET", "a", "1");
    expect(await client.reply()).toEqual(["invalidate", ["a"]]);
  });

  test("forgets everything where changes may have been missed", async () => {
    await client.ask("CLIENT", "TRACKING", "ON");
    await client.ask("GET", "a");
    for (const follower of fixture.door.followers) follower.missed();
    expect(await client.reply()).toEqual(["invalidate", null]);
  });

  test("is told of all keys below its prefixes in BCAST mode", async () => {
    await client.ask("CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", "user:", "PREFIX", "order:");
    await fixture.ask("SET", "other", "1");
    await fixture.ask("SET", "user:1", "1");
    expect(await client.reply()).toEqual(["invalidate", ["user:1"]]);
    await fixture.ask("MSET", "user:1", "2", "order:1", "2", "user:2", "2");
    expect(await client.reply()).toEqual(["invalidate", ["user:1", "user:2"]]);
    expect(await client.reply()).toEqual(["invalidate", ["order:1"]]);
    expect(await client.ask("CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", "user:1")).toEqual(
      refused("overlaps"),
    );
  });

  test("chooses what it keeps with CLIENT CACHING", async () => {
    await client.ask("CLIENT", "TRACKING", "ON", "OPTIN");
    await client.ask("GET", "a");
    await client.ask("CLIENT", "CACHING", "YES");
    await client.ask("GET", "b");
    await client.ask("GET", "c");
    for (const key of ["a", "b", "c"]) await fixture.ask("SET", key, "1");
    expect(await client.reply()).toEqual(["invalidate", ["b"]]);
    await expectSilence();
    await client.ask("CLIENT", "TRACKING", "OFF");
    await client.ask("CLIENT", "TRACKING", "ON", "OPTOUT");
    await client.ask("CLIENT", "CACHING", "NO");
    await client.ask("GET", "a");
    await client.ask("GET", "b");
    for (const key of ["a", "b"]) await fixture.ask("SET", key, "2");
    expect(await client.reply()).toEqual(["invalidate", ["b"]]);
    expect(await client.ask("CLIENT", "TRACKINGINFO")).toEqual(
      new Map<unknown, unknown>([
        ["flags", ["on", "optout"]],
        ["redirect", 0],
        ["prefixes", []],
      ]),
    );
  });

  test("keeps what it reads in a transaction, too", async () => {
    await client.ask("CLIENT", "TRACKING", "ON", "OPTIN");
    await client.ask("CLIENT", "CACHING", "YES");
    client.write("MULTI\r\nGET a\r\nGET b\r\nEXEC\r\n");
    for (const expected of [OK, new Status("QUEUED"), new Status("QUEUED"), [null, null]])
      expect(await client.reply()).toEqual(expected);
    await client.ask("GET", "c");
    for (const key of ["c", "b"]) await fixture.ask("SET", key, "1");
    expect(await client.reply()).toEqual(["invalidate", ["b"]]);
  });

  test("with NOLOOP is told of the changes of others only", async () => {
    await client.ask("CLIENT", "TRACKING", "ON", "BCAST", "NOLOOP");
    expect(await client.ask("SET", "a", "mine")).toEqual(OK);
    expect(await client.ask("MSET", "a", "mine", "b", "mine")).toEqual(OK);
    expect(await client.ask("INCR", "a")).toEqual(refused("not an integer"));
    expect(await client.ask("DEL", "a", "b", "none")).toBe(2);
    client.write("MULTI\r\nSET a mine\r\nEXEC\r\n");
    for (const expected of [OK, new Status("QUEUED"), [OK]]) expect(await client.reply()).toEqual(expected);
    await new Promise(setImmediate);
    await expectSilence();
    await fixture.ask("SET", "a", "theirs");
    expect(await client.reply()).toEqual(["invalidate", ["a"]]);
  });

  test("with NOLOOP is told of the next change, if its own came only after it had read the key", async () => {
    const changes: Change[] = [];
    const { followers } = fixture.door;
    fixture.door.follow({ changed: (change) => void changes.push(change), missed: () => {} }, () => {});
    await client.ask("CLIENT", "TRACKING", "ON", "NOLOOP");
    await client.ask("SET", "a", "mine");
    await client.ask("GET", "a");
    for (const follower of [...followers].slice(1)) for (const change of changes) follower.changed(change);
    await expectSilence();
    await fixture.ask("SET", "a", "theirs");
    expect(await client.reply()).toEqual(["invalidate", ["a"]]);
  });

  test("with NOLOOP is told of a change that came while it wrote itself", async () => {
    await client.ask("CLIENT", "TRACKING", "ON", "NOLOOP");
    await client.ask("GET", "{s}a");
    await client.ask("GET", "{s}b");
    fixture.door.answers = "held";
    const theirs = fixture.ask("SET", "{s}a", "theirs");
    client.write("SET {s}b mine\r\n");
    await expect.poll(() => fixture.door.waiting).toBe(2);
    fixture.door.release();
    await theirs;
    const told = [await client.reply(), await client.reply()];
    expect(told).toContainEqual(["invalidate", ["{s}a"]]);
    expect(told).toContainEqual(OK);
    fixture.door.answers = "at-once";
    await expectSilence();
  });

  test("may have another one told, and learns when that is gone", async () => {
    const listener = await fixture.connect();
    const id = await listener.ask("CLIENT", "ID");
    await listener.ask("SUBSCRIBE", "__redis__:invalidate");
    await client.ask("CLIENT", "TRACKING", "ON", "REDIRECT", String(id));
    expect(await client.ask("CLIENT", "GETREDIR")).toBe(id);
    await client.ask("GET", "a");
    await fixture.ask("SET", "a", "1");
    expect(await listener.reply()).toEqual(["message", "__redis__:invalidate", ["a"]]);
    await client.ask("GET", "a");
    listener.destroy();
    await expect.poll(() => fixture.ask("CLIENT", "LIST", "ID", String(id))).toBe("");
    await fixture.ask("SET", "a", "2");
    expect(await client.reply()).toEqual(["tracking-redir-broken", id]);
  });

  test("costs nothing any more once it has ended", async () => {
    await client.ask("CLIENT", "TRACKING", "ON");
    expect(fixture.door.followers.size).toBe(1);
    client.destroy();
    await expect.poll(() => fixture.door.followers.size).toBe(0);
  });
});

describe("keyspace notifications", () => {
  test("are told while they are switched on and somebody listens", async () => {
    expect(await fixture.ask("CONFIG", "SET", "notify-keyspace-events", "EKA")).toBeDefined();
    expect(await fixture.ask("CONFIG", "GET", "notify-keyspace-events")).toEqual([
      "notify-keyspace-events",
      "AKE",
    ]);
    expect(fixture.door.followers.size).toBe(0);
    await client.ask("PSUBSCRIBE", "__key*__:*");
    await fixture.ask("SET", "a", "1");
    expect(await client.reply()).toEqual(["pmessage", "__key*__:*", "__keyspace@0__:a", "set"]);
    expect(await client.reply()).toEqual(["pmessage", "__key*__:*", "__keyevent@0__:set", "a"]);
    await fixture.ask("CONFIG", "SET", "notify-keyspace-events", "Kg");
    await fixture.ask("SET", "a", "2");
    await fixture.ask("DEL", "a");
    expect(await client.reply()).toEqual(["pmessage", "__key*__:*", "__keyspace@0__:a", "del"]);
    await client.ask("PUNSUBSCRIBE");
    expect(fixture.door.followers.size).toBe(0);
  });

  test("have classes that are letters of Redis", async () => {
    expect(await fixture.ask("CONFIG", "SET", "notify-keyspace-events", "Kq")).toEqual(
      refused("Invalid event class character"),
    );
  });
});

describe("nothing stale stays with a client", () => {
  beforeEach(() => client.ask("CLIENT", "TRACKING", "ON").then(() => {}));

  test.each([
    ["ZUNION", "1", "{t}a"],
    ["SINTERCARD", "1", "{t}a"],
    ["XREAD", "STREAMS", "{t}a", "0"],
    ["EVAL", "return redis.call('GET', KEYS[1])", "2", "{t}a", "{t}b"],
    ["EVAL_RO", "return redis.call('GET', '{t}a')", "1", "{t}b"],
  ])("that has read by %s", async (...request) => {
    await client.ask(...request);
    await fixture.ask("SET", "{t}b", "1");
    await expectSilence();
    await fixture.ask("SET", "{t}a", "1");
    expect(await client.ask("PING")).toEqual(["invalidate", ["{t}a"]]);
  });

  test("whose script has read a key that changes before the answer arrives", async () => {
    await client.ask("EVAL", "redis.call('GET', KEYS[1]) redis.call('SET', KEYS[1], 'new')", "1", "a");
    expect(await client.ask("PING")).toEqual(["invalidate", ["a"]]);
  });

  test.each([
    "for i = 1, 1000 do redis.call('PING') end redis.call('GET', KEYS[1])",
    "redis.call('SELECT', 1) redis.call('GET', KEYS[1])",
  ])("whose script reads what the node cannot follow: %s", async (script) => {
    await client.ask("EVAL", script, "1", "a");
    expect(await client.ask("PING")).toEqual(["invalidate", null]);
  });

  test("that always has another script under way", async () => {
    // Scripts of a tracking client run side by side on the only shard.
    const { shardMap } = fixture.door;
    fixture.door.shardMap = new FakeDoor({ shards: 1 }).shardMap;
    onTestFinished(() => void Object.assign(fixture.door, { shardMap }));
    for (let run = 0; run < 16; run++)
      for (const result of [1, 2]) await client.ask("EVAL", `return ${result}`, "1", "b");
    await client.ask("GET", "a");
    fixture.door.answers = "held";
    client.write('EVAL "return 1" 1 b\r\n');
    await expect.poll(() => fixture.door.waiting).toBe(1);
    for (const follower of fixture.door.followers)
      follower.changed({ type: "put", key: "a", value: "1", revision: 1 });
    client.write('EVAL "return 2" 1 b\r\n');
    await expect.poll(() => fixture.door.waiting).toBe(2);
    fixture.door.release();
    expect([await client.reply(), await client.reply(), await client.reply()]).toEqual([
      1,
      ["invalidate", ["a"]],
      2,
    ]);
  });

  test.each([
    ["EXPIRE", "a", "500"],
    ["PERSIST", "a"],
  ])("that has read a time to live before %s", async (...request) => {
    await fixture.ask("SET", "a", "1", "EX", "100");
    await client.ask("TTL", "a");
    await fixture.ask(...request);
    expect(await client.ask("PING")).toEqual(["invalidate", ["a"]]);
  });
});
