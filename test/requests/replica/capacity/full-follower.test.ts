/** Removals in a cluster whose follower is full, while the leader, which receives the requests, has room. */
import { expect, test } from "vitest";
import { VolatileLogStore } from "../../../../src/consensus/host/volatile-log-store.ts";
import { shardId } from "../../../../src/foundation/base/ids.ts";
import { SharedCache } from "../../../library/api/shared-cache.ts";
import { sha1 } from "../../../support/script-name.ts";
import { SCRIPT_ORDER } from "../../../support/script-order.ts";
import { VirtualCluster } from "../../../support/virtual-cluster.ts";

const SHARD = shardId(0);
const LOCKS = Array.from({ length: 6 }, (_, at) => `lock:${at}`);
const END_JOB = "redis.call('del', KEYS[1]) redis.call('set', ARGV[1], ('x'):rep(1000000)) return 1";

async function withFullFollower() {
  const cluster = new VirtualCluster(1);
  const options = { shards: 1, evictionPolicy: "none" };
  for (const number of [1, 2, 3]) {
    const ports = { store: new VolatileLogStore() };
    cluster.start(number, number === 1 ? [] : [1], options, ports);
  }
  expect(await cluster.until(() => cluster.ready && cluster.settledWith(3), 120_000)).toBe(true);
  const nodes = cluster.members.map(({ node }) => node);
  const leader = nodes.find((node) => node.shards.group(SHARD).isLeader);
  const cache = new SharedCache(leader);
  await cluster.settle(cache.getOrSet("price", () => "old", { tags: ["prices"] }));
  await cluster.settle(Promise.all(LOCKS.map((lock) => cache.put(lock, "token"))));
  const follower = nodes.find((node) => node !== leader);
  await cluster.settle(
    follower.capacity.changeLimits({ maxEntries: 1, maxMemoryBytes: 0, evictionPolicy: "none" }),
  );
  await expect(cluster.settle(cache.put("more", ""))).rejects.toMatchObject({ code: "CREMA_CAPACITY" });
  const endJob = (lock: string) => {
    const { router } = leader;
    const names = { name: sha1(END_JOB), keys: [lock], args: [`${lock}:result`] };
    const order = { ...SCRIPT_ORDER, ...router.shardMap.layout, ...names };
    return cluster.settle(
      new Promise((reply, fail) =>
        router.write(SHARD, { type: "run-script", source: END_JOB, order }, 5_000, { reply, fail }),
      ),
    );
  };
  const endedJobs = async (): Promise<number> => {
    let ended = 0;
    for (const lock of LOCKS) {
      await endJob(lock);
      if (!(await cluster.settle(cache.contains(lock)))) ended++;
    }
    const digests = () => new Set(nodes.map((node) => node.shards.machine(SHARD).cache.digest()));
    expect(await cluster.until(() => digests().size === 1, 5_000)).toBe(true);
    return ended;
  };
  return { invalidate: () => cluster.settle(cache.invalidateTag("prices")), endedJobs };
}

test("a tag is invalidated, and jobs end until their results have used the reserve", async () => {
  const { invalidate, endedJobs } = await withFullFollower();
  expect(await invalidate()).toBe(1);
  expect(await endedJobs()).toBe(4);
});
