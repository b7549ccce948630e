/** Whatever removes data, releases a lock or ends a job works on a node that refuses all other growth, through every interface. */
import { Queue, Worker } from "bullmq";
import { describe, expect, onTestFinished, test } from "vitest";
import { CremaClient } from "../../../src/client-index.ts";
import { CountedWindows } from "../../../src/library/adapters/counted-windows.ts";
import { NextTags } from "../../../src/library/adapters/next-tags.ts";
import { SessionRecords } from "../../../src/library/adapters/session-records.ts";
import { http, openNode, redisOf } from "../../library/read-replica/sources.ts";

const MIB = 2 ** 20;
const OOM = expect.stringMatching(/^-OOM /);
const TOKEN = "t".repeat(200);
const HOUR_MS = 3_600_000;

/** `spareBytes` stay free, which is enough for a small key but not for the arguments of a script. */
const LIMITS = [
  { limit: "its memory limit", options: { maxMemoryBytes: MIB }, spareBytes: 0 },
  { limit: "150 bytes below its memory limit", options: { maxMemoryBytes: MIB }, spareBytes: 150 },
  { limit: "its entry limit", options: { maxEntries: 40 }, spareBytes: 0 },
];

async function open({ options, spareBytes }) {
  const node = await openNode({ evictionPolicy: "none", ...options });
  const redis = await redisOf(node);
  const fits = async (...command: string[]) => !String(await redis(...command)).startsWith("-OOM");
  const fill = async (): Promise<void> => {
    if ("maxEntries" in options) {
      for (let at = 0; await fits("SET", `filler:${at}`, "");) at++;
      return;
    }
    await redis("SET", "spare", "s".repeat(spareBytes));
    await redis("SET", "filler", "");
    for (let bytes = MIB; bytes >= 1; bytes /= 2) await fits("APPEND", "filler", "f".repeat(bytes));
    await redis("SET", "spare", "");
    expect(await redis("SET", "more", TOKEN)).toEqual(OOM);
  };
  return { node, redis, fill };
}

const wordsOf = (line: string): string[] => line.split(" ").map((word) => (word === "TOKEN" ? TOKEN : word));

/** Commands that prepare, commands that are sent to the full node, and the last reply. `a` and `b` are on different shards. */
const COMMANDS: readonly (readonly [before: string, atLimit: string, reply: unknown])[] = [
  ["MSET a 1 b 2 c 3 d 4", "DEL a b c d", 4],
  ["SET a 1", "UNLINK a", 1],
  ["SET a 1", "GETDEL a", "1"],
  ["SET a TOKEN", "DELEX a IFEQ TOKEN", 1],
  ["SET a 1", "EXPIRE a 100", 1],
  ["SET a 1", "GETEX a PX 100", "1"],
  ["SET a TOKEN PX 90000", "SET a TOKEN XX PX 90000", "OK"],
  ["SET a 2", "DECR a", 1],
  ["SET a 1", "FLUSHDB; DBSIZE", 0],
  ["HSET a f 1 g 2", "HDEL a f", 1],
  ["HSET a f 1 g 2", "HGETDEL a FIELDS 1 f", ["1"]],
  ["HSET a f 1 g 2", "HEXPIRE a 100 FIELDS 1 f", [1]],
  ["RPUSH a x y z", "LPOP a; LREM a 1 y", 1],
  ["RPUSH a x y z", "LTRIM a 0 0; LLEN a", 1],
  ["RPUSH b x y", "BLPOP a b 1", ["b", "x"]],
  ["RPUSH b x y", "LMPOP 2 a b LEFT", ["b", ["x"]]],
  ["RPUSH {q}wait x y", "RPOPLPUSH {q}wait {q}active", "y"],
  ["RPUSH {q}wait x y", "LMOVE {q}wait {q}active LEFT LEFT", "x"],
  ["RPUSH {q}wait x y", "BRPOPLPUSH {q}wait {q}active 1", "y"],
  ["RPUSH {q}wait x y", "BLMOVE {q}wait {q}active LEFT LEFT 1", "x"],
  ["RPUSH a x y", "RPOPLPUSH a b", "y"],
  ["RPUSH a x y", "BLMOVE a b LEFT LEFT 1", "x"],
  ["SADD a x y", "SMOVE a b x", 1],
  ["SET a TOKEN", "RENAME a b", "OK"],
  ["SADD a x y", "SREM a x; SPOP a", "y"],
  ["ZADD a 1 x 2 y 3 z", "ZREM a x; ZREMRANGEBYSCORE a 2 2; BZPOPMIN a 1", ["a", "z", "3"]],
  ["XADD a 1 f v; XADD a 2 f v", "XDEL a 1; XTRIM a MAXLEN 0", 1],
  ["XADD a 1 f v; XGROUP CREATE a g 0", "XREADGROUP GROUP g c STREAMS a >; XACK a g 1", 1],
  ["XADD a 1 f v; XGROUP CREATE a g 0", "XGROUP DESTROY a g", 1],
  ["SET a 1; RPUSH b x y", "MULTI; DEL a; LREM b 1 x; EXEC", [1, 1]],
  ["SET a 1", "MULTI; EVAL return(redis.call('del',KEYS[1])) 1 a TOKEN; EXEC", [1]],
];

const IF_OWNER = "if redis.call('get', KEYS[1]) ~= ARGV[1] then return 0 end";

/** Scripts that get a held lock and its token. */
const SCRIPTS = [
  ["releases a lock", `${IF_OWNER} return redis.call('del', KEYS[1])`, 1],
  ["renews a lock", `${IF_OWNER} return redis.call('set', KEYS[1], ARGV[1], 'px', 90000)`, "OK"],
  [
    "releases a lock and records that",
    "redis.call('del', KEYS[1]) redis.call('rpush', '{q}log', ARGV[1]) return redis.call('hset', '{q}done', 1, ARGV[1])",
    1,
  ],
  ["only adds data", "return redis.call('hset', '{q}done', 1, ARGV[1])", OOM],
  ["catches the refusal", "return redis.pcall('hset', '{q}done', 1, ARGV[1]).err:sub(1, 3)", "OOM"],
  ["removes nothing first", "redis.call('del', '{q}none') return redis.call('set', '{q}new', ARGV[1])", OOM],
] as const;

/** Each prepares, and returns what to do at the limit. That must return true. */
const CALLS: Record<string, (cache) => Promise<() => Promise<boolean>>> = {
  async delete(cache) {
    await cache.put("a", "1");
    return () => cache.delete("a");
  },
  async "a transaction of deletions"(cache) {
    await Promise.all([cache.put("a", "1"), cache.put("b", "1")]);
    return async () =>
      (await cache.transaction(["a", "b"].map((key) => ({ type: "delete", key })))).every(Boolean);
  },
  async "clear of a namespace"(cache) {
    await cache.namespace("n").put("a", 1);
    return async () => (await cache.namespace("n").clear()) === 1;
  },
  async invalidateTag(cache) {
    await cache.getOrSet("a", () => "old", { tags: [TOKEN] });
    return async () => (await cache.invalidateTag(TOKEN)) === 1 && !(await cache.contains("a"));
  },
  async "a second invalidateTag"(cache) {
    await cache.invalidateTag("t");
    await cache.getOrSet("a", () => "old", { tags: ["t"] });
    return async () => (await cache.invalidateTag("t")) === 1;
  },
  async "the release of a lock"(cache) {
    const lock = await cache.lock("a");
    return async () => (await lock.release()) && (await cache.tryLock("a")).release();
  },
  async "the acknowledgement of a stream entry"(cache) {
    await cache.stream("a").add({ job: "1" });
    return async () => {
      for await (const entry of cache.stream("a").group("g", "c")) return entry.acknowledge();
      return false;
    };
  },
  async "the end of a session"(cache) {
    const sessions = new SessionRecords(cache, {});
    await sessions.write("a", { cookie: {} });
    return async () => {
      await sessions.remove("a");
      return (await sessions.all()).length === 0;
    };
  },
  async "the decrement of a rate limit"(cache) {
    const windows = new CountedWindows(cache);
    await windows.add("a", 2, HOUR_MS);
    return async () => (await windows.add("a", -1, HOUR_MS)).value === 1;
  },
  async "revalidateTag of Next.js"(cache) {
    const tags = new NextTags(cache, "next");
    const { now } = await tags.read(["t"]);
    return async () => {
      await tags.revalidate(["t"], undefined);
      await cache.delete("filler");
      return (await new NextTags(cache, "next").read(["t"])).stateSince(now) === "expired";
    };
  },
  async "getOrSet with loadIfFull"(cache) {
    return async () => {
      await expect(cache.getOrSet(TOKEN, () => 1)).rejects.toMatchObject({ code: "CREMA_CAPACITY" });
      const values = await cache.getOrSetMany([TOKEN, "b"], (keys) => keys.map(() => TOKEN), {
        loadIfFull: true,
      });
      return values.every((value) => value === TOKEN) && !(await cache.contains(TOKEN));
    };
  },
};

describe.for(LIMITS)("a node at $limit", (limit) => {
  test.for(COMMANDS)("after %s, executes %s", async ([before, atLimit, reply]) => {
    const { redis, fill } = await open(limit);
    for (const line of before.split("; ")) await redis(...wordsOf(line));
    await fill();
    const replies = [];
    for (const line of atLimit.split("; ")) replies.push(await redis(...wordsOf(line)));
    expect(replies).not.toContainEqual(OOM);
    expect(replies.at(-1)).toEqual(reply);
  });

  test.for(SCRIPTS)("answers a script that %s", async ([, source, reply]) => {
    const { redis, fill } = await open(limit);
    await redis("SET", "{q}lock", TOKEN, "PX", "90000");
    await fill();
    expect(await redis("EVAL", source, "2", "{q}lock", "{q}done", TOKEN)).toEqual(reply);
  });

  test.for(SCRIPTS)("answers a cross-shard script that %s", async ([name, source, reply]) => {
    const { redis, fill } = await open(limit);
    await redis("SET", "a", TOKEN, "PX", "90000");
    await fill();
    // Below the limit, the shards refuse the commit, when the script has already ended.
    const expected = name === "catches the refusal" && limit.spareBytes > 0 ? OOM : reply;
    expect(await redis("EVAL", `redis.call('get', 'b') ${source}`, "2", "a", "b", TOKEN)).toEqual(expected);
  });

  describe.for(["node", "client"])("through a %s", (kind) => {
    test.for(Object.keys(CALLS))("allows %s", async (name) => {
      const { node, fill } = await open(limit);
      const cache = kind === "node" ? node : await CremaClient.connect({ nodes: [node.clusterAddress] });
      if (cache !== node) onTestFinished(() => cache.close());
      const atLimit = await CALLS[name](cache);
      await fill();
      expect(await atLimit()).toBe(true);
    });
  });

  test.for(["/kv/a", "/keys/a"])("answers DELETE %s", async (path) => {
    const { node, fill } = await open(limit);
    const { version } = await node.put("a", "1");
    await fill();
    expect((await http(node, path, { method: "DELETE", headers: { "if-match": `"${version}"` } })).ok).toBe(
      true,
    );
    expect(await node.contains("a")).toBe(false);
  });

  test.for(["{q}", "bull"])(
    "lets BullMQ take, renew, complete and fail its jobs under %s, but add none",
    async (prefix) => {
      const { node, fill } = await open(limit);
      const options = { connection: { host: "127.0.0.1", port: node.respAddress.port }, prefix };
      const [queue, worker] = [new Queue("jobs", options), new Worker("jobs", null, options)];
      onTestFinished(async () => void (await Promise.all([queue.close(), worker.close()])));
      for (const name of ["completes", "fails"]) await queue.add(name, {});
      await fill();
      await expect(queue.add("more", { TOKEN })).rejects.toThrow("OOM");
      const first = await worker.getNextJob("token", { block: false });
      expect(await first.extendLock("token", 30_000)).toBe(1);
      await first.moveToCompleted("result", "token", false);
      const second = await worker.getNextJob("token", { block: false });
      await second.moveToFailed(new Error("failed"), "token", false);
      expect(await queue.getJobCounts()).toMatchObject({ waiting: 0, active: 0, completed: 1, failed: 1 });
    },
  );
});

describe("a full node", () => {
  const [atMemoryLimit, , atEntryLimit] = LIMITS;

  test("ends the growth of scripts that add more than they remove at its reserve, and still lets them free memory", async () => {
    const { redis, fill } = await open(atMemoryLimit);
    const locks = Array.from({ length: 12 }, (_, at) => `{${at}}lock`);
    for (const lock of locks) await redis("SET", lock, TOKEN);
    await fill();
    const source = "redis.call('del', KEYS[1]) return redis.call('set', KEYS[1] .. 'ed', ('x'):rep(ARGV[1]))";
    const replies = [];
    for (const lock of locks) replies.push(await redis("EVAL", source, "1", lock, `${0.9 * MIB}`));
    expect(replies).toEqual([...Array(4).fill("OK"), ...Array(8).fill(OOM)]);
    expect(await redis("EXISTS", ...locks)).toBe(8);
    expect(await redis("EVAL", source, "1", locks[11], "1")).toBe("OK");
  });

  test("ends the growth of cross-shard scripts at the same reserve", async () => {
    const { redis, fill } = await open(atMemoryLimit);
    await redis("RPUSH", "a", ...Array(12).fill("x"));
    await fill();
    const source = "redis.call('lpop', 'a') return redis.call('rpush', 'b', ('x'):rep(ARGV[1]))";
    const replies = [];
    for (let at = 0; at < 6; at++) replies.push(await redis("EVAL", source, "2", "a", "b", `${0.9 * MIB}`));
    expect(replies).toEqual([1, 2, 3, 4, OOM, OOM]);
    expect(await redis("LLEN", "a")).toBe(8);
  });

  test("ends the growth by moves at its reserve", async () => {
    const { redis, fill } = await open(atEntryLimit);
    await redis("RPUSH", "{q}", ...Array(4_100).fill("x"));
    await fill();
    let moved = 0;
    while ((await redis("RPOPLPUSH", "{q}", `{q}${moved}`)) === "x") moved++;
    expect(moved).toBe(4_000);
  });

  test("does not store a load whose added tag it has invalidated meanwhile", async () => {
    const { node, fill } = await open(atEntryLimit);
    const load = async ({ addTags }) => {
      await fill();
      await node.invalidateTag("late");
      for (let at = 0; at < 10; at++) await node.delete(`filler:${at}`);
      addTags(["late"]);
      return "old";
    };
    expect(await node.getOrSet("a", load)).toBe("old");
    expect(await node.contains("a")).toBe(false);
  });

  test("returns a result that does not fit with loadIfFull, after one load", async () => {
    const { node } = await open(atMemoryLimit);
    let loads = 0;
    const load = () => `${++loads}`.repeat(2 * MIB);
    expect(await node.getOrSet("a", load, { loadIfFull: true })).toHaveLength(2 * MIB);
    expect([loads, await node.contains("a")]).toEqual([1, false]);
  });
});
