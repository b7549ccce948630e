/** Counts, in virtual time, the round trips of pipelines that mix reads and writes. Local and leased reads must not add any. */
// @tier main-compute
import { beforeAll, expect, test } from "vitest";
import { Random } from "../../../src/foundation/base/random.ts";
import { fleet } from "../../control/reshard/split-fleet.ts";
import { redisOf, serve } from "../../support/virtual-redis.ts";

const ROUND_TRIP_MS = 20;
const random = new Random(0, 29);
const skewedKey = () => `key-${random.nextBelow(1 + random.nextBelow(12))}`;
/** Like the traffic of a cache: 16 requests at a time, of which 13 % write, on a few hot keys. */
const CACHE_TRAFFIC = Array.from({ length: 12 }, (_, round) =>
  Array.from({ length: 16 }, (_, at) =>
    random.nextBelow(100) < 13 ? `SET ${skewedKey()} ${round}.${at}` : `GET ${skewedKey()}`,
  ),
);
const alternating = (write, read) => [0, 1, 2, 3, 4, 5, 6, 7].flatMap((at) => [write(at), read(at)].flat());
const PIPELINES = {
  "other keys": alternating(
    (at) => `SET a${at} v`,
    (at) => `GET b${at}`,
  ),
  "the written keys": alternating(
    (at) => `INCR n${at}`,
    (at) => `GET n${at}`,
  ),
  "the general path": alternating(
    (at) => `APPEND s${at} v`,
    (at) => [`PTTL s${at}`, `GET s${at}`],
  ),
  "several keys": alternating(
    (at) => `INCR m${at}`,
    (at) => `MGET b${at} m${at}`,
  ),
  "the keys of transactions": alternating(
    (at) => ["MULTI", `HINCRBY h${at} f 1`, "EXEC"],
    (at) => `HGETALL h${at}`,
  ),
};

async function open(mode) {
  const { cluster } = await fleet(1, { options: { shards: 1, readLeases: mode === "leases" } });
  const nodeThat = (leads) =>
    cluster.members.find(({ node }) => node.shards.group(0).isLeader === leads).node;
  const nodes = { leader: nodeThat(true), follower: nodeThat(false) };
  const connections = {
    leader: (await redisOf(nodes.leader))(),
    follower: (await redisOf(nodes.follower))(),
  };
  cluster.network.setConditions({ delayMs: ROUND_TRIP_MS / 2, jitterMs: 0 });
  const run = async (role, pipelines) => {
    const send = (...commands) => serve(cluster, connections[role](...commands));
    // A connection sends runs once one of its pipelines has had to wait.
    await send("READWRITE", "GET warm", "SET warm up", mode === "READONLY" ? mode : "READWRITE");
    const { counters } = nodes[role].router;
    // A replica is confirmed, or gets its lease, only after a first read.
    const readsAtOnce = () => counters.leasedReads + counters.localReads;
    for (let tries = 0, before = readsAtOnce(); mode !== "default" && readsAtOnce() === before; tries++) {
      expect(tries).toBeLessThan(100);
      await send("GET warm");
    }
    const result = { roundTrips: 0, replies: [] };
    for (const pipeline of pipelines) {
      const startMs = cluster.clock.nowMs();
      result.replies.push(await send(...pipeline));
      result.roundTrips += Math.round((cluster.clock.nowMs() - startMs) / ROUND_TRIP_MS);
    }
    return result;
  };
  return { cluster, nodes, connections, run };
}

const fleets = {};
beforeAll(async () => {
  for (const mode of ["default", "READONLY", "leases"]) fleets[mode] = await open(mode);
});

for (const role of ["leader", "follower"]) {
  test.each(Object.keys(PIPELINES))(
    `on a ${role}, writes between reads of %s add no round trips`,
    async (name) => {
      const usual = await fleets.default.run(role, [PIPELINES[name]]);
      expect(usual.roundTrips).toBe(1);
      for (const mode of ["READONLY", "leases"])
        expect(await fleets[mode].run(role, [PIPELINES[name]]), mode).toEqual(usual);
    },
  );

  test(`on a ${role}, cache traffic takes one round trip for each pipeline, although it writes keys that it has read`, async () => {
    const usual = await fleets.default.run(role, CACHE_TRAFFIC);
    expect(usual.roundTrips).toBe(CACHE_TRAFFIC.length);
    for (const mode of ["READONLY", "leases"]) {
      const { roundTrips, replies } = await fleets[mode].run(role, CACHE_TRAFFIC);
      expect(replies).toEqual(usual.replies);
      expect(roundTrips, mode).toBeLessThanOrEqual(usual.roundTrips);
    }
  });
}

test("the first mixed pipeline of a connection takes one further round trip", async () => {
  const { cluster, nodes } = fleets.default;
  const send = (await redisOf(nodes.follower))();
  const startMs = cluster.clock.nowMs();
  await serve(cluster, send(...PIPELINES["other keys"]));
  expect(Math.round((cluster.clock.nowMs() - startMs) / ROUND_TRIP_MS)).toBe(2);
});

test("a write does not wait for the read of a large value", async () => {
  const value = "v".repeat(100_000);
  await fleets.default.run("follower", [[`SET taken ${value}`]]);
  expect(await fleets.default.run("follower", [["GET taken", "DEL taken"]])).toEqual({
    roundTrips: 1,
    replies: [[value, 1]],
  });
});

test.each(["default", "leases"])("a write through a follower takes one round trip: %s", async (mode) => {
  const writes = [["SET k 1"], ["INCR k"], ["APPEND k 0"], ["MULTI", "INCR k", "EXEC"], ["HSET h f v"]];
  expect(await fleets[mode].run("follower", writes)).toEqual({
    roundTrips: writes.length,
    replies: [[{ text: "OK" }], [2], [2], [{ text: "OK" }, { text: "QUEUED" }, [21]], [1]],
  });
});

test("after READONLY, a read behind a refused write of its key is answered without a majority", async () => {
  const { cluster, nodes, connections, run } = await open("READONLY");
  await run("follower", [["SET key old"]]);
  for (const member of cluster.members) if (member.node !== nodes.follower) cluster.kill(member);
  await cluster.run(20_000);
  // The replica stays within its bound, so that only the refused write could make the reads fail.
  const { shards, router } = nodes.follower;
  shards.machine(router.shardOf("key")).confirmedAtMs = Number.POSITIVE_INFINITY;
  for (const write of ["SET key new", "APPEND key new"]) {
    const [refusal, ...values] = await serve(cluster, connections.follower(write, "GET key", "GET key"));
    expect(JSON.stringify(refusal)).toMatch(/no majority/);
    expect(values).toEqual(["old", "old"]);
  }
  // A second attempt of this read could see the write behind it.
  const commands = ["SET key new", "GET key", "SET key newer"];
  await serve(cluster, connections.follower("READWRITE", "GET key", "SET key new", "READONLY"));
  expect(JSON.stringify((await serve(cluster, connections.follower(...commands)))[1])).toMatch(/no majority/);
});
