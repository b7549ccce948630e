import { describe, expect, test } from "vitest";
import { refusal, useDoor } from "../../../servers/redis/commands/use-door.ts";
import { clusterError } from "../../../servers/redis/fake-door.ts";

const use = useDoor();

describe("TTL, PTTL, EXPIRETIME and PEXPIRETIME", () => {
  test.each(["TTL", "PTTL", "EXPIRETIME", "PEXPIRETIME"])(
    "%s tells absence from living for ever",
    async (command) => {
      await use.ask("SET k v");
      expect(await use.ask(`${command} k`)).toBe(-1);
      expect(await use.ask(`${command} absent`)).toBe(-2);
    },
  );

  test("TTL rounds to the nearest second", async () => {
    await use.ask("SET k v PX 10000");
    use.door.skewMs = 300;
    expect(await use.ask("TTL k")).toBe(10);
    use.door.skewMs = 700;
    expect(await use.ask("TTL k")).toBe(9);
  });

  test("PTTL counts milliseconds", async () => {
    await use.ask("SET k v PX 10000");
    const remaining = await use.ask("PTTL k");
    expect(remaining).toBeGreaterThan(9_000);
    expect(remaining).toBeLessThanOrEqual(10_000);
  });

  test.each(["SET k v PXAT 33177117420123", "PEXPIREAT k 33177117420123", "GETEX k PXAT 33177117420123"])(
    "EXPIRETIME and PEXPIRETIME answer the very moment that was set by %s",
    async (command) => {
      await use.ask("SET k v");
      await use.ask(command);
      expect(await use.ask("EXPIRETIME k")).toBe(33_177_117_420);
      expect(await use.ask("PEXPIRETIME k")).toBe(33_177_117_420_123);
      await use.ask("EXPIREAT k 33177117999");
      expect(await use.ask("PEXPIRETIME k")).toBe(33_177_117_999_000);
    },
  );

  test("a shard that cannot answer is reported", async () => {
    use.door.failWith(() => clusterError("CREMA_NO_LEADER"));
    expect(await use.ask("PEXPIRETIME k")).toEqual(refusal("CLUSTERDOWN crema_no_leader for a test"));
  });
});
