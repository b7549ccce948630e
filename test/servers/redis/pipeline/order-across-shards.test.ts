/** The order across shards in virtual time: at both cluster versions, on a node without replicas, and while a shard splits. */
import { describe, expect, test } from "vitest";
import { VolatileLogStore } from "../../../../src/consensus/host/volatile-log-store.ts";
import { CLUSTER_VERSION_MAX, CLUSTER_VERSION_MIN } from "../../../../src/foundation/base/cluster-version.ts";
import { fleet } from "../../../control/reshard/split-fleet.ts";
import { OK } from "../../../support/resp-client.ts";
import { VirtualCluster } from "../../../support/virtual-cluster.ts";
import { redisOf, serve } from "../../../support/virtual-redis.ts";

const KEYS = Array.from({ length: 10 }, (_, at) => `row-${at}`);

describe.each([CLUSTER_VERSION_MIN, CLUSTER_VERSION_MAX])("at cluster version %i", async (version) => {
  const cluster = new VirtualCluster(version);
  const speaks = { min: CLUSTER_VERSION_MIN, max: version };
  for (const machine of [1, 2, 3]) {
    await cluster.start(
      machine,
      machine === 1 ? [] : [1],
      { shards: 4, replicationFactor: 1 },
      { speaks, store: new VolatileLogStore() },
    );
    await cluster.until(() => cluster.ready, 30_000);
  }
  await cluster.run(30_000);
  cluster.network.setConditions({ delayMs: 1, jitterMs: 6 });
  const [writer, reader] = await Promise.all(
    cluster.members.slice(0, 2).map(async ({ node }) => (await redisOf(node))()),
  );

  test.each(["GET", "MGET"])(
    "%s sees writes in order where most shards have no local replica",
    async (way) => {
      const { node } = cluster.members[1];
      expect(node.version.current).toBe(version);
      expect(node.router.shardMap.ids.some((shard) => node.shards.group(shard) === undefined)).toBe(true);
      const keys = KEYS.map((key) => `${way}-${key}`);
      const backwards = keys.toReversed();
      const reads = way === "MGET" ? [["MGET", ...backwards]] : backwards.map((key) => ["GET", key]);
      const seen = [];
      let isWriting = true;
      const write = async () => {
        for (let round = 1; round <= 20; round++)
          for (let at = 0; at < keys.length; at += 2)
            await writer(...keys.slice(at, at + 2).map((key) => ["SET", key, round]));
        isWriting = false;
      };
      const read = async () => {
        while (isWriting) seen.push((await reader(...reads)).flat().map(Number));
      };
      await serve(cluster, Promise.all([write(), read()]));
      expect(seen.length).toBeGreaterThan(5);
      expect(seen.filter((rounds) => rounds.some((round, at) => !(round >= (rounds[at - 1] ?? 0))))).toEqual(
        [],
      );
    },
  );

  test("EXEC finds a watched key that expires while it commits, or aborts", async () => {
    const results = [];
    const spend = async () => {
      for (let at = 0; at < 40; at++) {
        await writer(`SET credit${at} 10 PX ${20 + at}`);
        const [, left] = await writer(`WATCH credit${at}`, `GET credit${at}`);
        const done = (await writer("MULTI", `DECR credit${at}`, `INCR orders${at}`, "EXEC")).at(-1);
        if (left !== null && done !== null) results.push(done[0]);
      }
    };
    await serve(cluster, spend());
    expect(new Set(results)).toEqual(new Set([9]));
  });
});

test.each([1, 2])("writes that a split separates take effect in order (seed %i)", async (seed) => {
  const { cluster, node } = await fleet(seed, { options: { shards: 1 } });
  cluster.network.setConditions({ delayMs: 1, jitterMs: 6 });
  const connect = await redisOf(cluster.members[1].node);
  const send = connect();
  let isSplit = false;
  const write = async () => {
    for (let round = 1; !isSplit; round++)
      expect(await send(...KEYS.map((key) => ["SET", key, round]))).toEqual(KEYS.map(() => OK));
  };
  const disorders = [];
  const read = async ({ node }) => {
    while (!isSplit) {
      const rounds = (await node.cache.snapshotOf(KEYS)).map(Number);
      if (rounds.some((round, at) => round > (rounds[at - 1] ?? round))) disorders.push(rounds);
    }
  };
  const split = async () => {
    await node.resharding.run({ shards: 2 }, {});
    isSplit = true;
  };
  await serve(cluster, Promise.all([write(), split(), ...cluster.members.map(read)]));
  expect(disorders).toEqual([]);
});
