/** The log entries, frames and promises that one call of a client costs, and the promises that its batches keep. */
import { createHook } from "node:async_hooks";
import { describe, expect, test, vi } from "vitest";
import { CremaCache } from "../../../src/library/api/crema-cache.ts";
import { fleet, KEYS } from "../../control/reshard/split-fleet.ts";
import { connected } from "../../support/virtual-client.ts";

class Cache extends CremaCache {}

const range = (length) => Array.from({ length }, (_, at) => at);

async function oneShard() {
  const { cluster } = await fleet(1, { options: { shards: 1 } });
  expect(await cluster.until(() => cluster.settledWith(3), 60_000)).toBe(true);
  const client = await connected(cluster, 9);
  const leader = cluster.members.find(({ node }) => node.shards.group(0).isLeader);
  const crema = new Cache(() => client);
  await cluster.settle(crema.put("session", "open"));
  const processes = [client, ...cluster.members.map(({ node }) => node)];
  const totals = () => ({
    frames: processes.reduce((sum, { links }) => sum + links.counters.framesSent, 0),
    entries: leader.node.shards.group(0).raft.lastIndex,
  });
  /** Returns the mean cost of `call`, which each of `callers` makes `rounds` times. Frames are those of all processes. */
  async function costOf(call, callers, rounds) {
    const before = totals();
    const loop = async (caller) => {
      for (const round of range(rounds)) await call(caller, round);
    };
    await cluster.settle(Promise.all(range(callers).map(loop)));
    const { frames, entries } = totals();
    const calls = callers * rounds;
    return { frames: (frames - before.frames) / calls, entries: (entries - before.entries) / calls };
  }
  return { cluster, client, crema, leader: leader.node, costOf };
}

test("a miss of getOrSet takes two log entries", async () => {
  const { crema, costOf } = await oneShard();
  expect((await costOf((_, round) => crema.getOrSet(`row:${round}`, () => round), 1, 50)).entries).toBe(2);
});

test.for([
  ["get", (crema, caller) => crema.get(KEYS[caller])],
  ["a rate limit", (crema, caller) => crema.rateLimit(`${caller}`, { limit: 100, perMs: 1_000 }).take()],
  ["a lock and its release", async (crema, caller) => (await crema.lock(`${caller}`)).release()],
])("with 64 callers, %s takes at most half a frame", async ([, call]) => {
  const { crema, costOf } = await oneShard();
  await costOf((caller) => call(crema, caller), 1, 1);
  expect((await costOf((caller) => call(crema, caller), 64, 20)).frames).toBeLessThan(0.5);
});

test("a lone consistentGet takes four frames, besides the periodic heartbeats", async () => {
  const { crema, costOf } = await oneShard();
  expect((await costOf(() => crema.consistentGet(KEYS[0]), 1, 500)).frames).toBeLessThan(4.5);
});

test("a hit of getOrSet makes few promises", async () => {
  const { cluster } = await fleet(1, { machines: 1 });
  const rows = new Cache(() => cluster.members[0].node).namespace("row");
  await cluster.settle(rows.put(1, "one"));
  let promises = 0;
  const hook = createHook({ init: (_, type) => type === "PROMISE" && promises++ }).enable();
  for (const _ of range(100)) await rows.getOrSet(1, () => "loaded", { consistency: "local" });
  hook.disable();
  // One of them belongs to the `await` above.
  expect(promises / 100).toBeLessThan(11);
});

test("the first locks of a shard get tokens of its era, although they arrive in one batch", async () => {
  const { cluster, crema, client } = await oneShard();
  const wallMs = Math.floor(client.clock.wallMs());
  const locks = await cluster.settle(Promise.all(range(8).map((at) => crema.lock(`${at}`))));
  expect(Math.min(...locks.map(({ token }) => token))).toBeGreaterThan(wallMs * 1_000);
});

describe("a batch of local reads", () => {
  const readAll = (crema) => Promise.all(KEYS.slice(0, 8).map((key) => crema.get(key)));

  test("needs no majority while its replica is within the bound", async () => {
    const { cluster, crema, leader } = await oneShard();
    leader.confirmations.runWithoutReads();
    await cluster.run(500);
    for (const member of cluster.members) if (member.node !== leader) member.clock.halt();
    expect(await cluster.settle(readAll(crema), 200)).toEqual(KEYS.slice(0, 8));
  });

  test("is read again if its replica lacks a write that the client has seen", async () => {
    const { cluster, crema, leader } = await oneShard();
    vi.spyOn(leader.shards, "readBatch").mockImplementationOnce((_shard, queries, sink) => {
      for (const _ of queries) sink.answered("stale", 1);
    });
    const read = vi.spyOn(leader.shards, "read");
    expect(await cluster.settle(readAll(crema))).toEqual(KEYS.slice(0, 8));
    expect(read).toHaveBeenCalledTimes(8);
  });

  test("moves to the next leader", async () => {
    const { cluster, crema, leader } = await oneShard();
    cluster.members.find(({ node }) => node === leader).clock.halt();
    expect(await cluster.settle(readAll(crema))).toEqual(KEYS.slice(0, 8));
  });
});
