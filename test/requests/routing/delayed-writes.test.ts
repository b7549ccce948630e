// @tier main-compute
/** What callers see while a source of credit delays the writes of a shard, through its leader and through another node. */
import { describe, expect, test, vi } from "vitest";
import { SimulatedFleet } from "../../support/simulated-fleet.ts";

const STOPPED_CONSUMER = { cause: "consumer", covers: () => false };
const STOPPED_COPY = { cause: "copy", covers: () => false, yields: () => true };

describe.each([
  ["the leader", true],
  ["another node", false],
])("through %s", (_, leads) => {
  async function delayedBy(source) {
    const fleet = new SimulatedFleet({ shards: 1 });
    const nodes = (await fleet.add(3)).map(({ life }) => life.node);
    const leader = nodes.find(({ shards }) => shards.group(0).isLeader);
    const node = nodes.find((each) => (each === leader) === leads);
    await fleet.result(node.cache.put("other", "kept"));
    fleet.network.setConditions({ delayMs: 40 });
    leader.shards.group(0).creditSources.add(source);
    return { fleet, leader, node };
  }

  test("writes that wait in vain end as busy, with few resends, and the leader names the cause", async () => {
    const { fleet, leader, node } = await delayedBy(STOPPED_CONSUMER);
    const writes = [];
    for (let at = 0; at < 500; at++) {
      writes.push(node.cache.put(`key:${at}`, "v").catch(({ code, ambiguous }) => `${code} ${ambiguous}`));
      if (at >= 480) await fleet.clock.runFor(37);
    }
    await fleet.clock.runFor(2_000);
    expect(leader.ownProblems.list()).toContainEqual({
      kind: "writes-slowed",
      text: expect.stringContaining("consumer"),
    });
    expect(new Set(await fleet.result(Promise.all(writes)))).toEqual(new Set(["CREMA_BUSY false"]));
    expect(node.router.counters.retries).toBeLessThan(1_000);
  });

  test("no write fails for a copy, whatever its timeout", async () => {
    const { fleet, node } = await delayedBy(STOPPED_COPY);
    const counts = [];
    for (let at = 0; at < 300; at++) {
      counts.push(node.cache.increment("count", 1, { timeoutMs: at % 50 === 0 ? 1_200 : 5_000 }));
      await fleet.clock.runFor(20);
    }
    expect(await fleet.result(Promise.all(counts))).toEqual(counts.map((_, at) => at + 1));
  });

  test("a read passes delayed writes, unless they have its key or come from its connection", async () => {
    const { fleet, leader, node } = await delayedBy(STOPPED_CONSUMER);
    const [writer, reader, replies] = [{}, {}, []];
    const sink = (name, more) => ({
      ...more,
      reply: () => replies.push(name),
      fail: ({ code }) => replies.push(code),
    });
    const read = (name, key, more = {}) =>
      node.router.read(0, { type: "get", key }, "linearizable", 5_000, sink(name, more));
    node.router.write(0, { type: "delete", keys: ["a"] }, 5_000, sink("write"));
    node.router.write(0, { type: "delete", keys: ["b"] }, 5_000, sink("own write", { origin: writer }));
    read("early", "other");
    await fleet.clock.runFor(500);
    read("same key", "a");
    read("behind own write", "other", { origin: writer });
    read("other connection", "b", { origin: reader });
    read("blocked", "a", { origin: reader });
    read("behind own read", "other", { origin: reader });
    await fleet.clock.runFor(500);
    expect(replies.splice(0)).toEqual(["early", "other connection"]);
    leader.shards.group(0).creditSources.clear();
    await fleet.clock.runFor(1_000);
    expect(replies).toEqual([
      "write",
      "own write",
      "same key",
      "behind own write",
      "blocked",
      "behind own read",
    ]);
  });
});

test("a store admits whole batches while it has room, and still fills exactly to its limit", async () => {
  const fleet = new SimulatedFleet({ shards: 1, evictionPolicy: "none", maxEntries: 3_000 });
  const [{ life }] = await fleet.add(1);
  const { cache, shards } = life.node;
  await fleet.result(cache.put("key:0", "v"));
  const singly = vi.spyOn(shards, "propose");
  const fill = (from, count) =>
    fleet.result(
      Promise.allSettled(Array.from({ length: count }, (_, at) => cache.put(`key:${from + at}`, "v"))),
    );
  await fill(1, 49);
  expect(singly).not.toHaveBeenCalled();
  const outcomes = await fill(50, 3_000);
  expect(outcomes.map(({ reason }) => reason?.code ?? "stored")).toEqual([
    ...Array(2_950).fill("stored"),
    ...Array(50).fill("CREMA_CAPACITY"),
  ]);
});
