/** The bound of local reads on each interface of a program. The scenario `stale-replicas` covers the kinds of faults. */
// @tier main-compute
import { beforeAll, expect, test, vi } from "vitest";
import { STALE_MS_MAX } from "../../../src/foundation/base/staleness.ts";
import { loadLruCache } from "../../../src/library/api/near/near-cache.ts";
import { promisedReply } from "../../../src/requests/contracts/promised-reply.ts";
import { clientProgram, memberProgram } from "../../../src/sim/program.ts";
import { SimulatedFleet } from "../../support/simulated-fleet.ts";

beforeAll(() => loadLruCache());

const REFUSED = { code: expect.stringMatching(/^CREMA_(NO_QUORUM|NO_LEADER|TIMEOUT)$/), retryable: true };

async function startFleet(shards: number, size = 3) {
  const fleet = new SimulatedFleet({ shards, deadGraceMs: 600_000 });
  const lives = (await fleet.add(size)).map(({ life }) => life);
  await fleet.clock.runFor(2 * STALE_MS_MAX);
  const roundsOf = ({ node }) => {
    const call = vi.spyOn(node.calls, "call");
    return () => call.mock.calls.filter(([, { name }]) => name === "log.terms").length;
  };
  return { fleet, lives, roundsOf };
}

test.each([1, 16])(
  "a cut-off node with %i shards serves a deleted value only to reads of any age",
  async (shards) => {
    const { fleet, lives } = await startFleet(shards);
    const [victim, ...others] = lives;
    const { cache } = memberProgram(victim);
    const [plain, near] = [cache.namespace("t"), cache.namespace("t", { near: {} })];
    await fleet.result(plain.put("ann", "valid"));
    const { router } = victim.node;
    const reads = {
      get: () => cache.get("t:ann"),
      getBytes: () => cache.getBytes("t:ann"),
      namespace: () => plain.get("ann"),
      getMany: () => plain.getMany(["ann"]),
      near: () => near.get("ann"),
      computed: () => plain.getOrSet("ann", () => "loaded", { consistency: "local" }),
      scan: () =>
        promisedReply((sink) =>
          router.read(
            router.shardOf("t:ann"),
            { type: "scan", position: 0, count: 9, pattern: null },
            "local",
            5_000,
            sink,
          ),
        ),
    };
    for (const read of Object.values(reads)) expect(await fleet.result(read())).not.toBeNull();
    await fleet.clock.runFor(500);
    expect([plain.peek("ann"), near.peek("ann")]).toEqual(["valid", "valid"]);

    for (const other of others) fleet.network.partition(victim.address, other.address);
    await fleet.clock.runFor(STALE_MS_MAX / 2);
    expect(plain.peek("ann")).toBe("valid");
    await fleet.clock.runFor(STALE_MS_MAX / 2);
    expect([cache.peek("t:ann"), plain.peek("ann"), near.peek("ann")]).toEqual([
      undefined,
      undefined,
      undefined,
    ]);
    for (const [name, read] of Object.entries(reads))
      expect(await fleet.result(read().catch((error) => error)), name).toMatchObject(REFUSED);
    expect(await fleet.result(near.get("ann", { allowStale: true }))).toBe("valid");
    expect(await fleet.result(plain.getMany(["ann"], { allowStale: true }))).toEqual(["valid"]);

    await fleet.result(others[0].node.cache.delete("t:ann"));
    fleet.network.heal();
    await fleet.healthy();
    await fleet.clock.runFor(2_000);
    expect([plain.peek("ann"), await fleet.result(near.get("ann"))]).toEqual([null, null]);
  },
);

test("a client reads from the last replica only if it allows any age", async () => {
  const { fleet, lives } = await startFleet(4);
  const { cache, source } = clientProgram(fleet, [lives[0].address]);
  await fleet.result(source.connect(5_000));
  await fleet.result(cache.put("key", "value"));
  await fleet.clock.runFor(2 * STALE_MS_MAX);
  expect(await fleet.result(cache.get("key"))).toBe("value");
  for (const life of lives.slice(1)) fleet.kill(life, "killed");
  await fleet.clock.runFor(STALE_MS_MAX);
  expect(await fleet.result(cache.get("key").catch((error) => error))).toMatchObject(REFUSED);
  expect(await fleet.result(cache.get("key", { allowStale: true }))).toBe("value");
});

test("the near cache of a paused client is not used before it has heard from the cluster", async () => {
  const { fleet, lives } = await startFleet(1);
  const { cache, source, process } = clientProgram(fleet, [lives[0].address]);
  await fleet.result(source.connect(5_000));
  const near = cache.namespace("t", { near: {} });
  await fleet.result(near.put("ann", "valid"));
  await fleet.result(near.get("ann"));
  await fleet.clock.runFor(2_000);
  await fleet.result(near.get("ann"));
  expect(near.peek("ann")).toBe("valid");
  process.pause();
  await fleet.clock.runFor(STALE_MS_MAX);
  expect(near.peek("ann")).toBeUndefined();
});

test("a node without local reads sends nothing, and answers its first read all the same", async () => {
  const { fleet, lives, roundsOf } = await startFleet(16);
  await fleet.result(lives[0].node.cache.put("key", "value"));
  const rounds = lives.map(roundsOf);
  await fleet.clock.runFor(20_000);
  expect(rounds.map((count) => count())).toEqual([0, 0, 0]);
  for (const { node } of lives) expect(await fleet.result(node.cache.get("key"))).toBe("value");
  await fleet.clock.runFor(100);
  for (const { node } of lives) expect(node.cache.peek("key")).toBe("value");
  await fleet.clock.runFor(70_000);
  const ended = rounds.map((count) => count());
  await fleet.clock.runFor(20_000);
  expect(rounds.map((count) => count())).toEqual(ended);
});

test("rounds wake no idle shard, and keep the replicas current while one of three nodes is down", async () => {
  const { fleet, lives } = await startFleet(16);
  for (const { node } of lives) node.confirmations.runWithoutReads();
  const stepped = () => lives.map(({ node }) => node.groups.counters.messagesReceived);
  const before = stepped();
  await fleet.clock.runFor(20_000);
  expect(stepped()).toEqual(before);
  fleet.kill(lives[0], "power-lost");
  await fleet.clock.runFor(2 * STALE_MS_MAX);
  for (let step = 0; step < 100; step++) {
    await fleet.clock.runFor(200);
    for (const { node } of lives.slice(1))
      for (const shard of node.router.shardMap.ids)
        expect(node.clock.nowMs() - node.shards.machine(shard).confirmedAtMs).toBeLessThan(STALE_MS_MAX);
  }
});

test("a single node needs no round, even after a pause", async () => {
  const { fleet, lives } = await startFleet(4, 1);
  const [life] = lives;
  await fleet.result(life.node.cache.put("key", "value"));
  fleet.pause(life, 60_000);
  await fleet.clock.runFor(30_000);
  expect(life.node.cache.peek("key")).toBe("value");
});
