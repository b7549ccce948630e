import { expect, test } from "vitest";
import { OK, Status } from "../../../support/resp-client.ts";
import { refusal, useDoor } from "./use-door.ts";

const use = useDoor({ shards: 1 });

test("DEBUG DIGEST-VALUE is equal for equal values, in whatever order their members came", async () => {
  const digest = async (...writes: readonly string[]): Promise<string> => {
    await use.ask("DEL k");
    for (const write of writes) await use.ask(write);
    return String(await use.ask("DEBUG DIGEST-VALUE k"));
  };
  expect(await digest("SADD k a b")).toBe(await digest("SADD k b", "SADD k a"));
  expect(await digest("HSET k a 1 b 2")).toBe(await digest("HSET k b 2", "HSET k a 1"));
  expect(await digest("ZADD k 1 a 2 b")).toBe(await digest("ZADD k 2 b", "ZADD k 1 a"));
  const different = [
    await digest(),
    await digest("SET k ab"),
    await digest("SADD k a b"),
    await digest("SADD k ab"),
    await digest("HSET k a b"),
    await digest("HSET k b a"),
    await digest("RPUSH k a b"),
    await digest("RPUSH k b a"),
    await digest("ZADD k 1 a 2 b"),
    await digest("ZADD k 2 a 1 b"),
  ];
  expect(new Set(different).size).toBe(different.length);
  expect(different[0]).toBe("0".repeat(40));
  expect(await use.ask("DEBUG DIGEST-VALUE k k")).toEqual([different.at(-1), different.at(-1)]);
});

test("DEBUG SET-ACTIVE-EXPIRE and RELOAD are orders to the node", async () => {
  expect(await use.ask("DEBUG SET-ACTIVE-EXPIRE 0")).toEqual(OK);
  expect(use.admin.expires).toBe(false);
  expect(await use.ask("DEBUG SET-ACTIVE-EXPIRE 1")).toEqual(OK);
  expect(use.admin.expires).toBe(true);
  expect(await use.ask("DEBUG SET-ACTIVE-EXPIRE 2")).toEqual(
    refusal("ERR DEBUG SET-ACTIVE-EXPIRE takes 0 or 1"),
  );
  expect(await use.ask("DEBUG RELOAD")).toEqual(OK);
  expect(use.admin.reloads).toBe(1);
});

test("DEBUG QUICKLIST-PACKED-THRESHOLD is accepted and has no effect", async () => {
  const bytesOf = async (key: string): Promise<number> => {
    await use.ask(`RPUSH ${key} a abcdef b`);
    await use.ask(`LSET ${key} 2 ghijkl`);
    expect(await use.ask(`LRANGE ${key} 0 -1`)).toEqual(["a", "abcdef", "ghijkl"]);
    return Number(await use.ask(`MEMORY USAGE ${key}`));
  };
  const together = await bytesOf("j");
  expect(await use.ask("DEBUG QUICKLIST-PACKED-THRESHOLD 5b")).toEqual(OK);
  expect(await bytesOf("k")).toBe(together);
  expect(await use.ask("DEBUG QUICKLIST-PACKED-THRESHOLD 0")).toEqual(OK);
  expect(await bytesOf("l")).toBe(together);
});

test("BGREWRITEAOF is an order to a node with a disk", async () => {
  expect(await use.ask("BGREWRITEAOF")).toEqual(new Status("Background append only file rewriting started"));
  use.admin.hasDisk = false;
  expect(await use.ask("BGREWRITEAOF")).toEqual(refusal("ERR this node has no data directory"));
});
