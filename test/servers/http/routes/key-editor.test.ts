/**
 * Editing, deleting and measuring keys for the dashboard: in any database, without lost updates, and within the user's rights.
 */
import { expect, onTestFinished, test, vi } from "vitest";
import { Users } from "../../../../src/execution/access/users.ts";
import { nameIn } from "../../../../src/foundation/base/databases.ts";
import { Random } from "../../../../src/foundation/base/random.ts";
import { promisedReply } from "../../../../src/requests/contracts/promised-reply.ts";
import type { KeyValue, MemoryUse } from "../../../../src/servers/http/key-answers.ts";
import { keyBrowserRoutes } from "../../../../src/servers/http/routes/key-browser.ts";
import { SAMPLED_KEYS_MAX } from "../../../../src/servers/http/routes/memory-routes.ts";
import { rightsOf } from "../../../../src/servers/redis/command-rights.ts";
import { COMMAND_SPECS } from "../../../../src/servers/redis/command-specs.ts";
import type { LogOp } from "../../../../src/storage/shard/log-op.ts";
import { FakeDoor } from "../../redis/fake-door.ts";
import { openHttpDoor } from "../http-fixture.ts";

async function open(rules = "~* +@all") {
  const users = new Users(rightsOf(COMMAND_SPECS));
  expect(users.set("default", ["reset", "on", "nopass", ...rules.split(" ")])).toBeNull();
  const fixture = await openHttpDoor({ more: { users } });
  onTestFinished(() => fixture.server.close());
  const { door, fetch, json } = fixture;
  const write = (key: string, command: LogOp) =>
    promisedReply((sink) => door.write(door.shardOf(key), command, 1_000, sink));
  return {
    ...fixture,
    set: (key: string, value = "x", ttlMs = 0) =>
      write(key, {
        type: "set",
        key,
        value,
        ttlMs,
        condition: "always",
        expectedVersion: 0,
        returnOld: false,
      }),
    call: (...args: string[]) => write(args[1] ?? "", { type: "call", args }),
    show: async (path: string) => (await json(`/keys/${path}`)).body as KeyValue,
    memory: async (query = "") => (await json(`/memory${query}`)).body as MemoryUse,
    change: async (method: string, path: string, { version }: KeyValue, body?: string) =>
      (await fetch(`/keys/${path}`, { method, headers: { "if-match": `"${version}"` }, body })).status,
  };
}

test("an edit keeps the time to live, and neither it nor a deletion overwrites another write", async () => {
  const { set, show, change, fetch } = await open();
  await set("a", "old", 60_000);
  const seen = await show("a");
  expect(await change("PUT", "a", seen, "größer")).toBe(204);
  expect(await change("PUT", "a", seen, "lost")).toBe(412);
  expect(await change("DELETE", "a", seen)).toBe(412);
  for (const method of ["PUT", "DELETE"]) expect((await fetch("/keys/a", { method })).status).toBe(428);
  const edited = await show("a");
  expect([edited.text, (edited.ttlMs ?? 0) > 50_000]).toEqual(["größer", true]);
  expect(await change("DELETE", "a", edited)).toBe(204);
  expect(await change("PUT", "a", edited, "back")).toBe(412);
});

test.each([
  [["hset", "c", "f", "1"], "f", ["f", "2"]],
  [["rpush", "c", "1"], "0", ["2"]],
  [["zadd", "c", "1", "m"], "m", ["m", "2"]],
])("a member that %j made is edited at its version", async (args, member, edited) => {
  const { call, show, change } = await open();
  await call(...args);
  const seen = await show("c");
  expect(await change("PUT", "c", seen, "2")).toBe(400);
  expect(await change("PUT", `c?member=${member}`, seen, "2")).toBe(204);
  expect(await change("PUT", `c?member=${member}`, seen, "3")).toBe(412);
  expect((await show("c")).members).toEqual([edited]);
  expect(await change("DELETE", "c", await show("c"))).toBe(204);
});

test("the time to live of a field is shown, and an edit keeps it", async () => {
  const { call, show, change } = await open();
  await call("hset", "h", "short", "1", "long", "1");
  expect((await show("h")).memberTtlsMs).toBeUndefined();
  await call("hpexpire", "h", "60000", "FIELDS", "1", "short");
  for (const field of ["short", "long"])
    expect(await change("PUT", `h?member=${field}`, await show("h"), "2")).toBe(204);
  const { members, memberTtlsMs } = await show("h");
  expect(members.flat()).toEqual(["short", "2", "long", "2"]);
  expect(memberTtlsMs).toEqual([expect.toSatisfy((ttlMs) => ttlMs > 50_000), null]);
});

test("what is not shown as it is stored is not offered for editing", async () => {
  const { set, call, show } = await open();
  for (const value of ["\xff", "a\r\nb", "a\0", "y".repeat(70_000)]) {
    await set("a", value);
    expect((await show("a")).editRefusal).toMatch(/binary|larger/);
  }
  await set("a", "two\n\tlines");
  expect((await show("a")).editRefusal).toBeNull();
  await call("rpush", "l", "fine", "\xff", "y".repeat(2_000));
  expect((await show("l")).editable).toEqual([true, false, false]);
});

test("databases are separate, and a user changes and measures only what the rules allow", async () => {
  const { set, call, show, change, json, memory } = await open("~app:* %R~log:* +@read +set +del +select|3");
  for (const key of ["app:1", "log:1", "secret:1", nameIn(3, "app:1"), nameIn(4, "app:1")]) await set(key);
  await call("hset", "app:h", "f", "v");
  expect((await json("/databases")).body).toEqual([
    { database: 0, keys: 4 },
    { database: 3, keys: 1 },
  ]);
  expect(await json("/keys?db=3")).toMatchObject({ body: { keys: [{ key: "app:1", type: "string" }] } });
  for (const path of ["/keys?db=4", "/keys/app:1?db=4", "/memory?db=4"])
    expect((await json(path)).status).toBe(403);
  expect(await change("DELETE", "app:1?db=3", await show("app:1?db=3"))).toBe(204);
  expect((await show("app:1")).text).toBe("x");

  const log = await show("log:1");
  expect([log.editRefusal, log.deleteRefusal]).toEqual(Array(2).fill(expect.stringContaining("~log:1")));
  expect([await change("PUT", "log:1", log, "y"), await change("DELETE", "log:1", log)]).toEqual([403, 403]);
  expect(await change("PUT", "app:h?member=f", await show("app:h"), "w")).toBe(403);
  expect(await memory()).toMatchObject({
    keys: 3,
    sampledKeys: 3,
    prefixes: [{ prefix: "app:" }, { prefix: "log:" }],
  });
  expect((await (await open("~* +scan")).json("/memory")).status).toBe(403);
});

test("memory by prefix is exact for few keys, and an unbiased sample of bounded size for many", async () => {
  const { set, memory, door } = await open();
  for (let number = 0; number < 20_000; number++) await set(`old:${number % 2}:${number}`, "x".repeat(100));
  const accounted = door.machines.reduce((sum, { accountedBytes }) => sum + accountedBytes, 0);
  expect(await memory()).toMatchObject({ keys: 20_000, bytes: accounted, isSample: false });
  expect((await memory("?prefix=old:")).prefixes.map(({ keys }) => keys)).toEqual([10_000, 10_000]);

  // One shard gets most keys, and the oldest ones are not typical.
  for (let number = 0; number < 60_000; number++) await set(`new:{tag}${number}`);
  const { isSample, sampledKeys, keys, prefixes } = await memory();
  expect([isSample, keys, sampledKeys < SAMPLED_KEYS_MAX / 2]).toEqual([true, 80_000, true]);
  expect(Math.abs((prefixes.find(({ prefix }) => prefix === "old:")?.keys ?? 0) - 20_000)).toBeLessThan(500);
});

test("bad parameters are refused, never an internal error", async () => {
  const { call, fetch, show } = await open();
  await call("rpush", "l", "a");
  await call("zadd", "z", "1", "a");
  await call("sadd", "s", "a");
  const random = new Random(0, 5);
  const pick = (texts: readonly string[]) => random.shuffle([...texts])[0] ?? "";
  const odd = ["", "0", "0", "15", "16", "-1", "1e1", "%ff", "%00", "nan", "x".repeat(300)];
  for (let round = 0; round < 150; round++) {
    const method = pick(["GET", "PUT", "PUT"]);
    const key = pick(["l", "z", "s"]);
    const path = `${pick([`/keys/${key}`, `/keys/${key}`, "/keys/", "/memory"])}?${pick(["db", "member", "member", "prefix"])}=${pick(odd)}`;
    const headers = { "if-match": `"${(await show(key)).version}"` };
    const { status } = await fetch(path, { method, headers, body: method === "PUT" ? pick(odd) : undefined });
    expect(status, `${method} ${path}`).toBeLessThan(500);
  }
});

test("searches for keys run eight at a time, and one that has waited too long is refused", async () => {
  const door = new FakeDoor();
  const route = keyBrowserRoutes({ shardApi: door, requestTimeoutMs: 5_000 }).find(
    ({ path }) => path === "/keys",
  );
  const caller = { mayReadPrefix: () => true };
  const search = () =>
    route.run({ caller, query: (name) => (name === "cursor" ? "0.1" : null) }).then(
      () => "found",
      ({ code }) => code,
    );
  const now = vi.spyOn(performance, "now").mockReturnValue(0);
  onTestFinished(() => now.mockRestore());
  const read = vi.spyOn(door, "read");
  const early = Array.from({ length: 10 }, search);
  expect(read).toHaveBeenCalledTimes(8);
  now.mockReturnValue(3_001);
  expect(await Promise.all([...early, search()])).toEqual([
    ...Array(8).fill("found"),
    "CREMA_BUSY",
    "CREMA_BUSY",
    "found",
  ]);
});
