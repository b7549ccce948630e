/**
 * Requests for more keys than one turn of the event loop has time for. What is counted is how much is asked and written between two turns, not
 * how long that takes: a busy machine changes nothing.
 */
import { beforeEach, describe, expect, test, vi } from "vitest";
import { KEYS_AT_ONCE_MAX } from "../../../src/execution/commands/command-facts.ts";
import type { LogOp } from "../../../src/storage/shard/log-op.ts";
import type { Query } from "../../../src/storage/shard/query.ts";
import { ErrorReply, encodeRequest, OK, type RespTestClient, type Value } from "../../support/resp-client.ts";
import { useDoor } from "./commands/use-door.ts";
import { clusterError, fakeShardMap } from "./fake-door.ts";
import { useTurnCounter } from "./turn-counter.ts";

const KEYS = Array.from({ length: 2.5 * KEYS_AT_ONCE_MAX }, (_, at) => `k${at}`);
const use = useDoor({ answers: "at-once" });
let client: RespTestClient;
const loop = useTurnCounter();
/** Keys asked for, by turn. */
const askedIn = new Map<number, number>();

beforeEach(async () => {
  client = await use.connect();
  expect(await client.ask("MSET", ...KEYS.flatMap((key) => [key, `v-${key}`]))).toEqual(OK);
  askedIn.clear();
  use.door.failWith((what) => {
    askedIn.set(loop.turn, (askedIn.get(loop.turn) ?? 0) + keysIn(what));
    return null;
  });
});

function keysIn(what: LogOp | Query): number {
  if ("steps" in what)
    return what.steps.reduce((sum, { command, query }) => sum + keysIn((command ?? query) as Query), 0);
  if ("keys" in what) return what.keys.length;
  if ("pairs" in what) return what.pairs.length;
  return "count" in what ? what.count : 0;
}

function mostInOneTurn(): number {
  return Math.max(...askedIn.values());
}

describe("a request with many keys", () => {
  test.each<[string, string[], Value]>([
    ["MGET", KEYS, KEYS.map((key) => `v-${key}`)],
    ["EXISTS", [...KEYS, "absent"], KEYS.length],
    ["DEL", [...KEYS, "absent"], KEYS.length],
    ["MSET", KEYS.flatMap((key) => [key, "new"]), OK],
  ])("%s is asked for at one moment", async (name, args, expected) => {
    expect(await client.ask(name, ...args)).toEqual(expected);
    expect(askedIn.size).toBe(1);
  });

  test("holds up what follows on its connection until it is done", async () => {
    const last = KEYS.at(-1) ?? "";
    client.write(
      encodeRequest("MSET", ...KEYS.flatMap((key) => [key, "early"])) +
        encodeRequest("SET", last, "late") +
        encodeRequest("GET", last),
    );
    expect([await client.reply(), await client.reply(), await client.reply()]).toEqual([OK, OK, "late"]);
  });

  test("changes nothing when a shard fails", async () => {
    use.door.failWith((_, shard) => (shard === 2 ? clusterError("CREMA_NO_LEADER") : null));
    const reply = await client.ask("MSET", ...KEYS.flatMap((key) => [key, "new"]));
    expect((reply as ErrorReply).text).toMatch(/^CLUSTERDOWN /);
    use.door.failWith(null);
    expect(await client.ask("MGET", ...KEYS)).not.toContain("new");
  });

  test("MSETNX promises all or nothing, and refuses more than fit one step", async () => {
    const pairs = KEYS.flatMap((key) => [`{a}${key}`, "new"]);
    expect(await client.ask("MSETNX", ...pairs)).toEqual(new ErrorReply("ERR MSETNX takes up to 10000 keys"));
    expect(await client.ask("MSETNX", ...pairs.slice(0, 2 * KEYS_AT_ONCE_MAX))).toBe(1);
  });
});

describe("KEYS", () => {
  test.each(["READWRITE", "READONLY"])(
    "looks at some thousand keys in a turn, after %s, too",
    async (mode) => {
      await client.ask(mode);
      expect(((await client.ask("KEYS", "*")) as string[]).toSorted()).toEqual(KEYS.toSorted());
      expect(mostInOneTurn()).toBe(5_000);
      expect(((await client.ask("KEYS", "*k1234?")) as string[]).length).toBe(10);
    },
  );

  test("tells a key once that is replaced while it goes on", async () => {
    const replaced = new Set<string>();
    use.door.failWith((what, shard) => {
      if (what.type !== "scan") return null;
      for (const key of KEYS.slice(0, 100)) {
        if (use.door.shardOf(key) !== shard) continue;
        replaced.add(key);
        const sink = { reply: () => {}, fail: () => {} };
        use.door.write(shard, { type: "delete", keys: [key] }, 1_000, sink);
        use.door.write(shard, { type: "set-many", pairs: [[key, "x"]], onlyIfAllAbsent: false }, 1_000, sink);
      }
      return null;
    });
    const found = (await client.ask("KEYS", "*")) as string[];
    expect(replaced.size).toBe(100);
    expect(new Set(found).size).toBe(found.length);
  });

  test("refuses at once when there are too many in all, and as soon as too many match", async () => {
    const tooMany = new ErrorReply("ERR more than 1000000 keys match, use SCAN");
    const counted = vi
      .spyOn(use.door, "read")
      .mockImplementation((_shard, query, _consistency, _ms, sink) => {
        expect(query.type).toBe("count");
        sink.reply(250_001);
      });
    expect(await client.ask("KEYS", "*")).toEqual(tooMany);
    counted.mockRestore();
    const page = Array.from({ length: 5_000 }, (_, at) => `${at}`);
    let pages = 0;
    const listed = vi.spyOn(use.door, "read").mockImplementation((_shard, query, _consistency, _ms, sink) => {
      if (query.type === "scan") pages++;
      sink.reply([0, page]);
    });
    vi.spyOn(use.door, "shardMap", "get").mockReturnValue(fakeShardMap(4_096));
    expect(await client.ask("KEYS", "?*")).toEqual(tooMany);
    expect(pages).toBe(201);
    listed.mockRestore();
    vi.restoreAllMocks();
  });
});

describe("SCAN", () => {
  test("looks at as many keys as COUNT says, some thousand in each turn", async () => {
    const [cursor, found] = (await client.ask("SCAN", "0", "COUNT", "100000")) as [string, string[]];
    expect(cursor).toBe("0");
    expect(found.toSorted()).toEqual(KEYS.toSorted());
    expect(mostInOneTurn()).toBeLessThan(2 * 5_000);
  });

  test("goes on where it stopped within a shard", async () => {
    const found: string[] = [];
    let cursor = "0";
    let calls = 0;
    do {
      const [next, page] = (await client.ask("SCAN", cursor, "COUNT", "6000")) as [string, string[]];
      found.push(...page);
      cursor = next;
      calls++;
    } while (cursor !== "0");
    expect(found.toSorted()).toEqual(KEYS.toSorted());
    expect(calls).toBeLessThan(6);
    expect(mostInOneTurn()).toBeLessThan(2 * 5_000);
  });
});

describe("an answer of many elements", () => {
  test("is written in several turns, and what follows comes behind it, in the protocol of its time", async () => {
    const absent = KEYS.map((key) => `no-${key}`);
    const { socketWrites } = use.fixture.server.stats;
    client.write(
      encodeRequest("MGET", ...absent) + encodeRequest("HELLO", "3") + encodeRequest("GET", "absent"),
    );
    expect(await client.reply()).toEqual(absent.map(() => null));
    await client.reply();
    expect(await client.reply()).toBeNull();
    expect(use.fixture.server.stats.socketWrites - socketWrites).toBeGreaterThanOrEqual(3);
  });

  test("ends with its connection when the client has gone", async () => {
    const leaving = await use.connect();
    leaving.write(encodeRequest("MGET", ...KEYS));
    leaving.destroy();
    expect(await client.ask("PING")).toBeDefined();
  });
});
