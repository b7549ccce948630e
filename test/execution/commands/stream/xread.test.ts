// @tier main-timing
import { expect, test } from "vitest";
import { refusal, useDoor } from "../../../servers/redis/commands/use-door.ts";

const use = useDoor();

test("XREAD answers for streams of several shards in the order of the keys", async () => {
  const keys = use.spread("s", 3);
  for (const [at, key] of keys.entries()) await use.ask(`XADD ${key} ${at + 1} a ${key}`);
  use.door.asked.length = 0;
  const [first = "", second = "", third = ""] = keys;
  const all = [third, first, "none", second, first];
  expect(await use.ask(`XREAD COUNT 5 STREAMS ${all.join(" ")} 0 0 0 0 0`)).toEqual([
    [third, [["3-0", ["a", third]]]],
    [first, [["1-0", ["a", first]]]],
    [second, [["2-0", ["a", second]]]],
    [first, [["1-0", ["a", first]]]],
  ]);
  expect(use.door.asked.length).toBeLessThanOrEqual(4);
  expect(await use.ask(`XREAD STREAMS ${keys.join(" ")} $ $ $`)).toBeNull();
});

test("XREADGROUP reads no stream unless all have the group", async () => {
  const keys = use.spread("s", 2);
  for (const key of keys) await use.ask(`XADD ${key} 1 a b`);
  await use.ask(`XGROUP CREATE ${keys[0]} g 0`);
  const read = `XREADGROUP GROUP g c STREAMS ${keys.join(" ")} > >`;
  expect(await use.ask(read)).toEqual(refusal(expect.stringMatching(/^NOGROUP/)));
  await use.ask(`XGROUP CREATE ${keys[1]} g 0`);
  expect(await use.ask(read)).toEqual(keys.map((key) => [key, [["1-0", ["a", "b"]]]]));
});

test("XADD makes ids by the clock of the node, and commands of transactions do", async () => {
  const before = Math.floor(use.door.wallMs());
  const id = String(await use.ask("XADD s * a 1"));
  await use.ask("MULTI");
  await use.ask("XADD s * a 2");
  const [next] = (await use.ask("EXEC")) as string[];
  const [ms, nextMs] = [id, next].map((text) => Number(text?.split("-")[0]));
  expect(ms).toBeGreaterThanOrEqual(before);
  expect(nextMs).toBeGreaterThanOrEqual(ms ?? 0);
  expect(nextMs).toBeLessThanOrEqual(Math.ceil(use.door.wallMs()));
});

test("RESP3 tells streams, groups and consumers as maps", async () => {
  await use.ask("HELLO 3");
  await use.ask("XADD s 1 a 1");
  await use.ask("XGROUP CREATE s g 0");
  expect(await use.ask("XREADGROUP GROUP g c STREAMS s >")).toEqual(new Map([["s", [["1-0", ["a", "1"]]]]]));
  expect(await use.ask("XREAD STREAMS s 0")).toEqual(new Map([["s", [["1-0", ["a", "1"]]]]]));
  expect(await use.ask("XREAD STREAMS s 1")).toBeNull();
  expect(await use.ask("XINFO GROUPS s")).toEqual([expect.any(Map)]);
  const full = (await use.ask("XINFO STREAM s FULL")) as Map<string, Map<string, unknown>[]>;
  const [group] = full.get("groups") ?? [];
  expect(group?.get("name")).toBe("g");
  expect(group?.get("consumers")).toEqual([expect.any(Map)]);
});

test("scripts know the time of day", async () => {
  const client = await use.connect();
  const before = Math.floor(use.door.wallMs());
  const id = String(await client.ask("EVAL", "return redis.call('XADD', KEYS[1], '*', 'a', '1')", "1", "s"));
  expect(Number(id.split("-")[0])).toBeGreaterThanOrEqual(before);
});
