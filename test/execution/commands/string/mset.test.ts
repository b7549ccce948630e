import { describe, expect, test, vi } from "vitest";
import { FAULTS } from "../../../../src/storage/shard/reply.ts";
import { refusal, useDoor } from "../../../servers/redis/commands/use-door.ts";
import { clusterError } from "../../../servers/redis/fake-door.ts";
import { OK } from "../../../support/resp-client.ts";

const use = useDoor();

describe("MSET", () => {
  test("sends each shard its pairs, in order, at one moment", async () => {
    const [a = "", b = ""] = use.spread("k", 2);
    expect(await use.ask(`MSET ${a} 1 ${b} 2 ${a} 3`)).toEqual(OK);
    const storing = (...pairs: readonly [string, string][]) => ({
      type: "transaction",
      steps: [{ command: { type: "set-many", pairs, onlyIfAllAbsent: false }, query: null }],
      conditions: [],
    });
    expect(use.door.asked.map(({ what }) => what)).toMatchObject([
      storing([a, "1"], [a, "3"]),
      storing([b, "2"]),
    ]);
    expect(await use.ask(`MGET ${a} ${b}`)).toEqual(["3", "2"]);
  });

  test("that one full shard refuses is ambiguous, and plain if all refuse", async () => {
    const [a = "", b = ""] = use.spread("k", 2);
    const full = FAULTS["shard-full"];
    const transact = vi.spyOn(use.door, "transact");
    transact.mockImplementationOnce((_steps, _conditions, _ms, sink) => sink.reply([1, full]));
    expect(await use.ask(`MSET ${a} 1 ${b} 2`)).toEqual(
      refusal(expect.stringMatching(/^TIMEOUT OOM.*ambiguous/)),
    );
    transact.mockImplementationOnce((_steps, _conditions, _ms, sink) => sink.reply([full, full]));
    expect(await use.ask(`MSET ${a} 1 ${b} 2`)).toEqual(refusal(expect.stringMatching(/^OOM/)));
  });

  test("that no shard took is plainly refused", async () => {
    const [a = "", b = ""] = use.spread("k", 2);
    use.door.failWith(() => clusterError("CREMA_BUSY"));
    expect(await use.ask(`MSET ${a} 1 ${b} 2`)).toEqual(refusal("BUSY crema_busy for a test"));
  });
});

describe("MSETNX", () => {
  test("stores all or nothing on one shard", async () => {
    expect(await use.ask("MSETNX {t}a 1 {t}b 2")).toBe(1);
    expect(await use.ask("MSETNX {t}b 3 {t}c 4")).toBe(0);
    expect(await use.ask("MGET {t}a {t}b {t}c")).toEqual(["1", "2", null]);
  });

  test("stores all or nothing on several shards, too", async () => {
    const [a = "", b = "", c = ""] = use.spread("k", 3);
    expect(await use.ask(`MSETNX ${a} 1 ${b} 2 ${a} 3`)).toBe(1);
    expect(await use.ask(`MSETNX ${b} 4 ${c} 5`)).toBe(0);
    expect(await use.ask(`MGET ${a} ${b} ${c}`)).toEqual(["3", "2", null]);
  });

  test("takes keys of several shards inside a transaction", async () => {
    const [a = "", b = ""] = use.spread("k", 2);
    const client = await use.connect();
    await client.ask("MULTI");
    await client.ask("MSETNX", a, "1", b, "2");
    expect(await client.ask("EXEC")).toEqual([1]);
  });
});
