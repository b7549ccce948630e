/** Strings of more than 16 MiB in single requests, on whole nodes in virtual time. */
import { expect, test, vi } from "vitest";
import { redisOf, serve } from "../../support/virtual-redis.ts";
import { fleet as splitFleet } from "../reshard/split-fleet.ts";
import { fleet } from "./cross-shard-fleet.ts";

const MIB = 1024 * 1024;
/** Its period divides neither a page nor a piece. */
const LONG = "0123456789abc".repeat(1_300_000);

/** Keeps the message of a failed comparison short. */
function brief(reply) {
  if (Array.isArray(reply)) return reply.map(brief);
  if (typeof reply !== "string") return reply?.text ?? reply;
  return (reply.startsWith(LONG) ? `LONG${reply.slice(LONG.length)}` : reply).slice(0, 100);
}

async function connect(cluster, node) {
  const connection = (await redisOf(node))();
  return async (...commands) => brief(await serve(cluster, connection(...commands)));
}

const machinesOf = (cluster) =>
  cluster.living.flatMap(({ node }) =>
    node.router.shardMap.ids.flatMap((shard) => node.shards.machine(shard)?.cache ?? []),
  );

/** Runs the cluster until the spied method has been called three times with a request of `type`. */
async function untilUnderWay(cluster, spy, type) {
  for (let ms = 0; spy.mock.calls.filter(([, sent]) => sent.type === type).length < 3; ms++) {
    expect(ms).toBeLessThan(5_000);
    await cluster.run(1);
  }
}

test("a pipeline keeps its order around long values, through a node without a replica", async () => {
  const { cluster, nodes, keys } = await fleet(1);
  const [a, b] = keys;
  const send = await connect(cluster, nodes[0]);
  expect(await send(["SET", a, LONG, "EX", 100], `APPEND ${a} !`, `SET ${b} v`)).toEqual([
    "OK",
    LONG.length + 1,
    "OK",
  ]);
  expect(await send(`GET ${a}`, `MGET ${b} ${a}`, `PERSIST ${a}`, `GETDEL ${a}`, `SETNX ${a} new`)).toEqual([
    "LONG!",
    ["v", "LONG!"],
    1,
    "LONG!",
    1,
  ]);
  expect(await send(["APPEND", a, LONG], `GETRANGE ${a} 3 -1`)).toEqual([LONG.length + 3, "LONG"]);
  expect(
    await send(["EVAL", "return redis.call('getdel', KEYS[1])", 2, a, b], `LCS ${a} ${b}`, `EXISTS ${a}`),
  ).toEqual([
    expect.stringContaining("too long to be read at once: it has 16900003 bytes"),
    expect.stringContaining("16900003 bytes is too large"),
    1,
  ]);
  await cluster.run(11_000);
  expect(machinesOf(cluster).filter((each) => each.pinned.size > 0 || each.hasTransactions).length).toBe(0);
});

test("transactions across shards write and read long values, or change nothing", async () => {
  const { cluster, nodes, keys } = await fleet(2);
  const [a, b, c] = keys;
  const send = await connect(cluster, nodes[0]);
  const exec = async (...commands) => (await send("MULTI", ...commands, "EXEC")).at(-1);
  expect(await exec(["MSET", a, "v", b, LONG], `APPEND ${b} !`, `GETSET ${b} short`)).toEqual([
    "OK",
    LONG.length + 1,
    "LONG!",
  ]);
  expect(await exec(`DEL ${a}`, ["SET", b, LONG], `DUMP ${b}`)).toContain("too long to be read");
  // RENAME makes the node run the transaction on copies.
  expect(await exec(`RENAME ${a} ${c}`, `GET ${b}`, ["SET", b, LONG], `APPEND ${b} ?`)).toEqual([
    "OK",
    "short",
    "OK",
    LONG.length + 1,
  ]);
  expect(await exec(`RENAME ${c} ${a}`, `GETDEL ${b}`)).toEqual(["OK", "LONG?"]);
  expect(await send(`MGET ${a} ${b}`)).toEqual([["v", null]]);
});

test("a read returns one version although the key changes, and starts again if that version is lost", async () => {
  const { cluster, nodes, keys, onKey } = await fleet(3);
  const [{ cache, router }] = nodes;
  const [key] = keys;
  const { version } = await cluster.settle(cache.put(key, LONG));
  const read = vi.spyOn(router, "read");
  const first = cache.getVersioned(key);
  await untilUnderWay(cluster, read, "string-piece");
  await onKey(key, { type: "set-range", key, offset: LONG.length - 1, value: "!" }, 1);
  const found = await cluster.settle(first);
  expect([brief(found.value), found.version]).toEqual(["LONG", version]);

  read.mockClear();
  const second = cache.consistentGet(key);
  await untilUnderWay(cluster, read, "string-piece");
  for (const { pinned } of machinesOf(cluster))
    vi.spyOn(pinned, "find").mockReturnValueOnce(undefined).mockReturnValueOnce(undefined);
  await cluster.settle(nodes[1].cache.put(key, "short"));
  expect(["short".length, LONG.length]).toContain((await cluster.settle(second)).length);
  expect(read.mock.calls.filter(([, { type }]) => type === "get")).toHaveLength(2);
});

test("a write is invisible until it is complete, and outlives its leader", async () => {
  const { cluster, nodes, keys } = await fleet(4, {}, 3);
  const [{ cache, router }] = nodes;
  const [key] = keys;
  for (const node of nodes) node.confirmations.runWithoutReads();
  const { version } = await cluster.settle(cache.put(key, "old"));
  await cluster.run(500);
  const sent = vi.spyOn(router.writes, "send");
  const written = cache.cas(key, version, LONG);
  await untilUnderWay(cluster, sent, "stage");
  expect(nodes.map((node) => brief(node.cache.peek(key)))).toEqual(["old", "old", "old"]);
  cluster.kill(cluster.members.find(({ node }) => node.shards.group(router.shardOf(key)).isLeader));
  expect((await cluster.settle(written)).version).toBeGreaterThan(version);
  await cluster.run(1_000);
  expect(cluster.living.map(({ node }) => brief(node.cache.peek(key)))).toEqual(["LONG", "LONG"]);
});

test("a write follows its key over a split, and later calls on that key stay behind it", async () => {
  const { cluster, node, split } = await splitFleet(5, { machines: 2, options: { shards: 1 } });
  const { cache, router } = node;
  const send = router.writes.send;
  let splitting = null;
  vi.spyOn(router.writes, "send").mockImplementation((...args) => {
    if (args[1].piece !== 3 || splitting !== null) return send(...args);
    splitting = node.resharding.run({ shards: 2 }, {}).then(() => send(...args));
  });
  const patient = { timeoutMs: 60_000 };
  const calls = [
    cache.put("k", LONG, patient),
    cache.consistentGet("k", patient),
    cache.expire("k", 100_000, patient),
  ];
  expect(brief(await cluster.settle(Promise.all(calls), 60_000))).toEqual([
    { version: expect.any(Number) },
    "LONG",
    true,
  ]);
  expect(router.shardMap.count).toBe(2);
  await split(1);
  expect(brief(await cluster.settle(cache.consistentGet("k")))).toBe("LONG");
});

test("a write succeeds beside another upload to its shard, although each exceeds the shard's share of the free memory", async () => {
  const processMemory = { heapBytes: 60 * MIB, allBytes: 60 * MIB };
  const { cluster, nodes, keys, onKey } = await fleet(7, { maxMemoryBytes: 48 * MIB }, 3, { processMemory });
  const [key] = keys;
  const growth = { bytes: LONG.length, entries: 0 };
  const content = { steps: [], members: LONG.slice(0, MIB), target: { slot: 0, key } };
  expect(await onKey(key, { type: "stage", id: 1, piece: 0, keepMs: 60_000, growth, ...content })).toBe(1);
  const send = await connect(cluster, nodes[1]);
  expect(await send(["SET", key, LONG], `GET ${key}`)).toEqual(["OK", "LONG"]);
});

test("a write is refused without a change if it exceeds the memory, the longest string or the cluster version", async () => {
  const options = { shards: 2, evictionPolicy: "none", maxMemoryBytes: 24 * MIB };
  const { cluster, node } = await splitFleet(6, { machines: 1, options });
  const { cache, router } = node;
  const keys = [0, 1].map((shard) => [..."abcdefgh"].find((key) => router.shardOf(key) === shard));
  const outcome = (key, value) =>
    cache.put(key, value).then(
      () => "stored",
      ({ code, ambiguous }) => `${code} ${ambiguous}`,
    );
  const outcomes = await cluster.settle(Promise.all(keys.map((key) => outcome(key, LONG))));
  expect(outcomes.sort()).toEqual(["CREMA_CAPACITY false", "stored"]);
  await expect(cache.put("k", new Uint8Array(512 * MIB + 1))).rejects.toThrow(
    "at most 536870912 bytes, got 536870913",
  );
});
