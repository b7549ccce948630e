/**
 * Looking through keys: all of them in some answers, of each value the beginning, and no more than a user may see.
 */
import { afterEach, beforeEach, expect, test } from "vitest";
import { Users } from "../../../../src/execution/access/users.ts";
import { packValue } from "../../../../src/foundation/encoding/packed-values.ts";
import { promisedReply } from "../../../../src/requests/contracts/promised-reply.ts";
import type { KeyList, KeyValue } from "../../../../src/servers/http/key-answers.ts";
import { rightsOf } from "../../../../src/servers/redis/command-rights.ts";
import { COMMAND_SPECS } from "../../../../src/servers/redis/command-specs.ts";
import { type LogOp, NO_TTL } from "../../../../src/storage/shard/log-op.ts";
import { binaryFromText } from "../../../../src/storage/shard-codec/binary-text.ts";
import { type HttpDoorFixture, openHttpDoor } from "../http-fixture.ts";

let fixture: HttpDoorFixture;

beforeEach(async () => {
  fixture = await openHttpDoor();
});

afterEach(() => fixture.server.close());

async function write(key: string, command: LogOp): Promise<void> {
  const { door } = fixture;
  await promisedReply((sink) => door.write(door.shardOf(key), command, 1_000, sink));
}

function call(...args: readonly string[]): Promise<void> {
  return write(args[1] ?? "", { type: "call", args });
}

function set(key: string, value = "x"): Promise<void> {
  const command = {
    type: "set",
    key,
    value: binaryFromText(value),
    ttlMs: NO_TTL,
    condition: "always",
  } as const;
  return write(key, { ...command, expectedVersion: 0, returnOld: false });
}

async function list(match: string, cursor = "0.0"): Promise<KeyList> {
  const { body } = await fixture.json(`/keys?${new URLSearchParams({ match, cursor })}`);
  return body as KeyList;
}

async function show(key: string): Promise<KeyValue> {
  return (await fixture.json(`/keys/${encodeURIComponent(key)}`)).body as KeyValue;
}

test("answers follow each other until every key was in one", async () => {
  for (let number = 0; number < 350; number++) await set(`user:${number}`);
  const found = new Set<string>();
  let answers = 0;
  for (let cursor: string | null = "0.0"; cursor !== null; answers++) {
    const answer: KeyList = await list("*", cursor);
    for (const { key } of answer.keys) found.add(key);
    cursor = answer.cursor;
  }
  expect(found.size).toBe(350);
  expect(answers).toBeGreaterThan(2);
  expect((await list("user:34?")).keys).toHaveLength(10);
});

test("a key tells its type and time to live, and says when it has no name in text", async () => {
  await fixture.fetch("/kv/short?ttlMs=60000", { method: "PUT", body: "x" });
  await call("rpush", "l\xff", "a");
  const { keys } = await list("*");
  expect(keys.find(({ key }) => key === "short")).toMatchObject({ hasName: true, type: "string" });
  expect(keys.find(({ key }) => key === "short")?.ttlMs).toBeGreaterThan(50_000);
  expect(keys.find(({ key }) => key === "l\\xff")).toEqual({
    key: "l\\xff",
    hasName: false,
    type: "list",
    ttlMs: null,
  });
});

test("each kind of value shows its first members", async () => {
  await set("text", "größer");
  await call("hset", "hash", "name", "Ada", "city", "London");
  await call("rpush", "list", "a", "b");
  await call("sadd", "set", "only");
  await call("zadd", "zset", "1.5", "low", "7", "high");
  await write("stream", { type: "call", args: ["xadd", "stream", "5-1", "field", "value"], atMs: 5 });
  expect(await show("text")).toMatchObject({ type: "string", size: 8, text: "größer", isShortened: false });
  expect((await show("hash")).members).toEqual([
    ["name", "Ada"],
    ["city", "London"],
  ]);
  expect((await show("list")).members).toEqual([["a"], ["b"]]);
  expect((await show("set")).members).toEqual([["only"]]);
  expect((await show("zset")).members).toEqual([
    ["low", "1.5"],
    ["high", "7"],
  ]);
  expect((await show("stream")).members).toEqual([["5-1", "field", "value"]]);
  const packed = packValue({ tags: new Set(["maths"]) }) as Uint8Array;
  await call("hset", "objects", "Ada", Buffer.from(packed).toString("latin1"));
  expect((await show("objects")).members).toEqual([["Ada", "{ tags: Set(1) { 'maths' } }"]]);
  expect((await fixture.fetch("/keys/nothing")).status).toBe(404);
});

test("of a long value only the beginning is sent", async () => {
  await set("long", "y".repeat(100_000));
  for (let number = 0; number < 300; number++) await call("rpush", "queue", String(number));
  const [long, queue] = [await show("long"), await show("queue")];
  expect([long.size, long.text?.length, long.isShortened]).toEqual([100_000, 65_536, true]);
  expect([queue.size, queue.members.length, queue.isShortened]).toEqual([300, 100, true]);
});

test.each(["é", "я", "€", "😀"])("shortened text of %s ends with a whole character", async (character) => {
  const text = `x${character.repeat(40_000)}`;
  await set("long", text);
  await call("rpush", "list", binaryFromText(text), "\xff".repeat(2_000));
  expect(text.startsWith((await show("long")).text ?? "-")).toBe(true);
  expect((await show("list")).members).toEqual([
    [expect.stringMatching(new RegExp(`^x(${character})+… \\(\\d+ more bytes\\)$`, "u"))],
    [`${"\\xff".repeat(1_024)}… (976 more bytes)`],
  ]);
});

test.each([
  ["hset", (name) => [name, "v"]],
  ["rpush", (name) => [name]],
  ["sadd", (name) => [name]],
  ["zadd", (name) => ["1", name]],
  ["xadd", (name) => [name, "f", "v"]],
])("the pages of a collection from %s have each member once", async (command, argumentsOf) => {
  for (const size of [100, 101, 120, 700]) {
    const names = Array.from({ length: size }, (_, at) => `1-${at}`);
    const key = `c${size}`;
    for (const name of names)
      await write(key, { type: "call", args: [command, key, ...argumentsOf(name)], atMs: 5 });
    const found = [];
    for (let query = ""; query !== null;) {
      const {
        members,
        cursor,
        firstIndex = found.length,
      } = (await fixture.json(`/keys/${key}${query}`)).body;
      expect([members.length <= 100, firstIndex]).toEqual([true, found.length]);
      found.push(...members.map(([name]) => name));
      query = cursor && `?cursor=${cursor}`;
    }
    expect(found.sort()).toEqual(names.sort());
  }
  for (const cursor of ["x", "-1", "1.2.3", `${"9".repeat(20)}-1`])
    expect((await fixture.fetch(`/keys/c100?cursor=${cursor}`)).status, cursor).toBe(400);
});

test.each([".", "..", "a/../b"])("the key %s can be given in the query", async (key) => {
  const query = `?${new URLSearchParams({ key })}`;
  expect((await fixture.fetch(`/kv/${query}`, { method: "PUT", body: "value" })).ok).toBe(true);
  expect((await fixture.json(`/keys/${query}`)).body).toMatchObject({ key, text: "value" });
});

test("a user sees what the rules allow", async () => {
  await fixture.server.close();
  const users = new Users(rightsOf(COMMAND_SPECS));
  const rules = ["reset", "on", "nopass", "~app:*", "+scan", "+type", "+ttl", "+get", "+set"];
  expect(users.set("default", rules)).toBeNull();
  fixture = await openHttpDoor({ more: { users } });
  await set("app:1");
  await call("rpush", "app:list", "a");
  await call("rpush", "secret", "a");
  const types = (await list("*")).keys.map(({ key, type }) => [key, type]);
  expect(types.sort()).toEqual([
    ["app:1", "string"],
    ["app:list", "list"],
  ]);
  expect((await fixture.fetch("/keys/app:1")).status).toBe(200);
  expect((await fixture.fetch("/keys/?key=secret")).status).toBe(403);
  expect(await fixture.json("/keys/app:list")).toMatchObject({ status: 403, body: { code: "NOT_ALLOWED" } });
  expect((await fixture.fetch("/status")).status).toBe(403);
});

test("no page, cursor or count tells a user about the keys of others", async () => {
  await fixture.server.close();
  const users = new Users(rightsOf(COMMAND_SPECS));
  const rules = ["reset", "on", "nopass", "~app:*", "%R~shared:*", "%W~inbox:*", "+scan"];
  expect(users.set("default", rules)).toBeNull();
  fixture = await openHttpDoor({ more: { users } });
  const own = Array.from({ length: 150 }, (_, at) => `app:${at}`);
  const others = Array.from({ length: 150 }, (_, at) => `apple:${at}`);
  for (const key of [...own, ...others, "shared:1", "inbox:1"]) await set(key);
  const expected = {
    "*": [...own, "shared:1"],
    "app*": own,
    "app:*": own,
    "*:1": ["app:1", "shared:1"],
    "apple:*": [],
  };
  for (const [match, keys] of Object.entries(expected)) {
    const found: string[] = [];
    for (let cursor: string | null = "0.0"; cursor !== null;) {
      const answer: KeyList = await list(match, cursor);
      found.push(...answer.keys.map(({ key }) => key));
      cursor = answer.cursor;
      if (cursor?.startsWith("k."))
        expect(own).toContain(Buffer.from(cursor.slice(2), "base64url").toString());
    }
    expect(found.sort(), match).toEqual(keys.toSorted());
  }
  expect((await list("apple:*", `k.${Buffer.from("apple:1").toString("base64url")}`)).keys).toEqual([]);
  expect((await fixture.json("/databases")).body).toEqual([{ database: 0, keys: null }]);
});
