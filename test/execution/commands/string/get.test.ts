import { describe, expect, test } from "vitest";
import { refusal, useDoor } from "../../../servers/redis/commands/use-door.ts";
import { OK } from "../../../support/resp-client.ts";

const use = useDoor();

describe("GET", () => {
  test("asks the key's shard for a read that is never stale", async () => {
    await use.ask("SET k v");
    expect(await use.ask("GET k")).toBe("v");
    expect(use.door.asked.at(-1)).toEqual({
      shard: use.door.shardOf("k"),
      what: { type: "get", key: "k" },
      consistency: "linearizable",
    });
  });

  test("answers null for a key that is absent or has expired", async () => {
    expect(await use.ask("GET k")).toBeNull();
    expect(await use.ask("SET k v PX 1000")).toEqual(OK);
    use.door.skewMs = 1_001;
    expect(await use.ask("GET k")).toBeNull();
  });
});

test("GETDEL answers the value and removes it in one command", async () => {
  await use.ask("SET k v");
  use.door.asked.length = 0;
  expect(await use.ask("GETDEL k")).toBe("v");
  expect(use.door.asked.length).toBe(1);
  expect(await use.ask("GETDEL k")).toBeNull();
});

test("GETSET answers what was there and leaves what is new, without an expiry", async () => {
  expect(await use.ask("GETSET k 1")).toBeNull();
  await use.ask("EXPIRE k 100");
  expect(await use.ask("GETSET k 2")).toBe("1");
  expect(await use.ask("GET k")).toBe("2");
  expect(await use.ask("TTL k")).toBe(-1);
});

describe("GETEX", () => {
  test("without options is a read", async () => {
    await use.ask("SET k v EX 100");
    expect(await use.ask("GETEX k")).toBe("v");
    expect(use.door.asked.at(-1)?.consistency).toBe("linearizable");
    expect(await use.ask("TTL k")).toBe(100);
  });

  test("sets and removes the expiry", async () => {
    await use.ask("SET k v");
    expect(await use.ask("GETEX k EX 50")).toBe("v");
    expect(await use.ask("TTL k")).toBe(50);
    expect(await use.ask("GETEX k PERSIST")).toBe("v");
    expect(await use.ask("TTL k")).toBe(-1);
  });

  test("with a time that has passed removes the key and answers its value", async () => {
    await use.ask("SET k v");
    expect(await use.ask("GETEX k EXAT 1")).toBe("v");
    expect(await use.ask("EXISTS k")).toBe(0);
  });

  test("refuses options that contradict each other", async () => {
    expect(await use.ask("GETEX k EX 1 PERSIST")).toEqual(refusal("ERR syntax error"));
    expect(await use.ask("GETEX k KEEPTTL")).toEqual(refusal("ERR syntax error"));
  });
});
