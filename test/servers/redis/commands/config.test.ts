import { describe, expect, test } from "vitest";
import { ServerSettings } from "../../../../src/servers/redis/server-settings.ts";
import { OK } from "../../../support/resp-client.ts";
import { refusal, useDoor } from "./use-door.ts";

const use = useDoor({ facts: { durable: true } });

describe("CONFIG", () => {
  test("GET tells what the node said about itself", async () => {
    Object.assign(use.fixture.tuning, { maxMemoryBytes: 1_000, evictionPolicy: "lru" });
    expect(await use.ask("CONFIG GET maxmemory appendonly")).toEqual([
      "maxmemory",
      "1000",
      "appendonly",
      "yes",
    ]);
    expect(await use.ask("CONFIG GET maxmemory-policy")).toEqual(["maxmemory-policy", "allkeys-lru"]);
    expect(await use.ask("CONFIG GET databases")).toEqual(["databases", "16"]);
  });

  test("SET changes what gives way at the limit, by Redis' names", async () => {
    for (const [name, policy] of [
      ["ALLKEYS-LRU", "lru"],
      ["noeviction", "none"],
      ["allkeys-lfu", "lfu"],
    ] as const) {
      expect(await use.ask(`CONFIG SET maxmemory-policy ${name}`)).toEqual(OK);
      expect(use.fixture.tuning.evictionPolicy).toBe(policy);
      expect(await use.ask("INFO memory")).toContain(`maxmemory_policy:${name.toLowerCase()}\r\n`);
    }
    expect(await use.ask("CONFIG SET maxmemory-policy allkeys-random")).toEqual(
      refusal(
        "ERR CONFIG SET failed (possibly related to argument 'maxmemory-policy') - argument(s) must be one of the following: volatile-lru, volatile-lfu, volatile-random, volatile-ttl, allkeys-lru, allkeys-lfu, noeviction",
      ),
    );
    expect(use.fixture.tuning.evictionPolicy).toBe("lfu");
  });

  test.each([
    [{ durable: true }, "always"],
    [{ durable: true, fsync: "always" }, "always"],
    [{ durable: true, fsync: "interval" }, "everysec"],
    [{ durable: true, fsync: "never" }, "no"],
    [{ durable: false, fsync: "always" }, "no"],
  ] as const)("says when %o syncs: %s", (facts, policy) => {
    expect(new ServerSettings(facts, 1).get("appendfsync")).toBe(policy);
  });

  test("GET takes globs", async () => {
    const found = (await use.ask("CONFIG GET max*")) as string[];
    expect(found.filter((_, at) => at % 2 === 0).toSorted()).toEqual([
      "max-entries",
      "maxclients",
      "maxmemory",
      "maxmemory-policy",
    ]);
    expect(await use.ask("CONFIG GET (.+)")).toEqual([]);
  });

  test("SET changes how much memory the node may hold, in Redis' units", async () => {
    const { tuning } = use.fixture;
    for (const [given, bytes] of [
      ["5000", 5_000],
      ["10k", 10_000],
      ["2mb", 2_097_152],
      ["1GB", 1_073_741_824],
    ] as const) {
      expect(await use.ask(`CONFIG SET maxmemory ${given}`)).toEqual(OK);
      expect(tuning.maxMemoryBytes).toBe(bytes);
    }
    expect(await use.ask("INFO memory")).toContain("maxmemory:1073741824\r\n");
    for (const wrong of ["-1", "1tb", "many", "99999999gb"])
      expect(await use.ask(`CONFIG SET maxmemory ${wrong}`)).toEqual(
        refusal(
          "ERR CONFIG SET failed (possibly related to argument 'maxmemory') - argument must be a memory value",
        ),
      );
    expect(tuning.maxMemoryBytes).toBe(1_073_741_824);
  });

  test("SET is all or nothing", async () => {
    expect(await use.ask("CONFIG SET maxclients 50 databases 7")).toEqual(
      refusal(
        "ERR CONFIG SET failed (possibly related to argument 'databases') - can't set immutable config",
      ),
    );
    expect(await use.ask("CONFIG GET maxclients")).toEqual(["maxclients", "10000"]);
    expect(await use.ask("CONFIG SET maxclients 50 databases 16")).toEqual(OK);
    expect(await use.ask("CONFIG GET maxclients")).toEqual(["maxclients", "50"]);
  });

  test("RESETSTAT sets the counters of INFO back, but not the connections that are open", async () => {
    for (let n = 0; n < 10; n++) await use.ask("PING");
    expect(await use.ask("CONFIG RESETSTAT")).toEqual(OK);
    const stats = (await use.ask("INFO stats")) as string;
    expect(Number(/total_commands_processed:(\d+)/.exec(stats)?.[1])).toBeLessThan(3);
    expect((await use.ask("INFO clients")) as string).toMatch(/connected_clients:[1-9]/);
  });
});
