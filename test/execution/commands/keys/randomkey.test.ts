import { expect, test } from "vitest";
import type { ShardId } from "../../../../src/foundation/base/ids.ts";
import { useDoor } from "../../../servers/redis/commands/use-door.ts";

const use = useDoor();

test("RANDOMKEY is null without keys and the only key when there is one", async () => {
  expect(await use.ask("RANDOMKEY")).toBeNull();
  await use.ask("SET only v");
  for (let n = 0; n < 10; n++) expect(await use.ask("RANDOMKEY")).toBe("only");
});

test("RANDOMKEY finds every key in time, on whatever shard", async () => {
  const keys = use.spread("k", 4);
  for (const key of keys) await use.ask(`SET ${key} v`);
  const found = new Set<unknown>();
  for (let n = 0; n < 200; n++) found.add(await use.ask("RANDOMKEY"));
  expect([...found].toSorted()).toEqual(keys.toSorted());
});

test("RANDOMKEY draws again when the keys of the shard it drew have gone meanwhile", async () => {
  const [stays = "", ...others] = use.spread("k", 4);
  for (const key of [stays, ...others]) await use.ask(`SET ${key} v`);
  const emptied = new Set<ShardId>();
  use.door.failWith((what, shard) => {
    if (what.type !== "random-key" || shard === use.door.shardOf(stays) || emptied.has(shard)) return null;
    emptied.add(shard);
    const sink = { reply: () => {}, fail: () => {} };
    use.door.write(shard, { type: "delete", keys: others }, 1_000, sink);
    return null;
  });
  for (let n = 0; n < 20; n++) expect(await use.ask("RANDOMKEY")).toBe(stays);
  expect(emptied.size).toBeGreaterThan(0);
});
