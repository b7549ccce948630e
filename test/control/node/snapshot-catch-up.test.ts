/** A new replica needs the entries that were written while its snapshot travelled, also after the snapshot has arrived. */
import { expect, test, vi } from "vitest";
import { groupOfShard } from "../../../src/foundation/base/ids.ts";
import { SimulatedFleet } from "../../support/simulated-fleet.ts";
import { VirtualCluster } from "../../support/virtual-cluster.ts";

const OPTIONS = { shards: 1, snapshotBytesPerSecondMax: 256 * 1_024 };

test.each([
  ["entries", { logEntriesMax: 1_000, logBytesMin: 1_024 }],
  ["bytes", { logBytesMax: 3 * 1_024 ** 2, logBytesMin: 1_024 }],
])(
  "a replica needs one snapshot, although more %s than a log keeps are written meanwhile",
  async (_unit, host) => {
    const cluster = new VirtualCluster(1);
    const { node } = await cluster.startDurable(1, [], OPTIONS, { host });
    expect(await cluster.until(() => cluster.ready, 30_000)).toBe(true);
    for (let key = 0; key < 300; key++) await cluster.settle(node.cache.put(`key:${key}`, "v".repeat(5_000)));
    const group = node.groups.get(groupOfShard(0));
    const joined = await cluster.startDurable(2, [1], OPTIONS, { host });
    const { raft } = group;
    const started = vi.spyOn(raft, "snapshotStarted");
    const [firstIndex, firstBytes] = [raft.lastIndex, raft.bytesThrough(raft.lastIndex)];
    const write = async (count, isDone = () => false) => {
      for (let done = 0; done < count && !isDone(); done++) {
        void node.cache.put("busy", "v".repeat(2_000));
        await cluster.run(2);
      }
    };
    const hasCaughtUp = () => joined.node.groups.get(group.id)?.raft.applied > raft.applied - 20;

    await write(10_000, hasCaughtUp);
    expect([hasCaughtUp(), started.mock.calls.length]).toEqual([true, 1]);
    const writtenBytes = raft.bytesThrough(raft.lastIndex) - firstBytes;
    expect(raft.lastIndex - firstIndex > host.logEntriesMax || writtenBytes > host.logBytesMax).toBe(true);
    await write(200);
    expect(raft.logBytes).toBeLessThan(writtenBytes / 2);
  },
);

test.each([3.9, 5, 9])(
  "a replica needs one snapshot, although an entry of %d MiB is written meanwhile",
  async (mebibytes) => {
    const cluster = new VirtualCluster(1);
    const host = { logBytesMin: 1_024 };
    const { node } = await cluster.startDurable(1, [], OPTIONS, { host });
    expect(await cluster.until(() => cluster.ready, 30_000)).toBe(true);
    for (let key = 0; key < 300; key++) await cluster.settle(node.cache.put(`key:${key}`, "v".repeat(5_000)));
    const { raft, id } = node.groups.get(groupOfShard(0));
    const started = vi.spyOn(raft, "snapshotStarted");
    const joined = await cluster.startDurable(2, [1], OPTIONS, { host });
    expect(await cluster.until(() => started.mock.calls.length > 0, 30_000)).toBe(true);
    await cluster.settle(node.cache.put("large", "v".repeat(mebibytes * 1_024 ** 2)));
    const { commit } = raft;
    expect(await cluster.until(() => joined.node.groups.get(id)?.raft.applied >= commit, 60_000)).toBe(true);
    expect(started).toHaveBeenCalledOnce();
  },
);

test.each([
  ["the leader", true],
  ["another node", false],
])(
  "a pipeline that is paced through %s keeps its order, and is neither sent nor logged many times",
  async (_, leads) => {
    const fleet = new SimulatedFleet({ shards: 1 });
    const nodes = (await fleet.add(3)).map(({ life }) => life.node);
    fleet.network.setConditions({ delayMs: 15 });
    const leader = nodes.find(({ shards }) => shards.group(0).isLeader);
    const { cache, router } = nodes.find((node) => (node === leader) === leads);
    const { raft, creditSources } = leader.shards.group(0);
    const [beganMs, firstBytes] = [fleet.nowMs, raft.bytesThrough(raft.lastIndex)];
    creditSources.add({ cause: "copy", covers: () => false, sharedRate: 375_000 });
    const numbers = Array.from({ length: 200 }, (_, at) => at + 1);
    const counts = numbers.map(async (at) => {
      const [, count] = await Promise.all([
        cache.put("last", `${at}`.padEnd(at % 2 ? 10 : 6_000)),
        cache.increment("count"),
      ]);
      return count;
    });
    expect(await fleet.result(Promise.all(counts))).toEqual(numbers);
    expect((await fleet.result(cache.consistentGet("last"))).trim()).toBe("200");
    expect(fleet.nowMs - beganMs).toBeGreaterThan(1_000);
    expect(raft.bytesThrough(raft.lastIndex) - firstBytes).toBeLessThan(1.1 * 600_000);
    expect(router.counters.retries).toBeLessThan(4 * 400);
  },
);

test("a follower that was away for longer than the dead grace still catches up from the log", async () => {
  const cluster = new VirtualCluster(1);
  const host = { logBytesMax: 64 * 1_024, logBytesMin: 1_024 };
  const start = (machine) => cluster.startDurable(machine, machine === 1 ? [] : [1], { shards: 1 }, { host });
  for (const machine of [1, 2, 3]) await start(machine);
  expect(await cluster.until(() => cluster.ready, 30_000)).toBe(true);
  await cluster.run(15_000);
  const { node } = cluster.members.find((each) => each.node.shards.group(0).isLeader);
  const write = async (count) => {
    for (let key = 0; key < count; key++)
      await cluster.settle(node.cache.put(`key:${key}`, "v".repeat(10_000)));
  };
  await write(200);
  const away = cluster.members.find((each) => each.node !== node).node;
  const others = cluster.members.map((each) => each.node.address).filter((each) => each !== away.address);
  const receivedBytes = away.bulk.counters.bytesReceived;
  for (const other of others) cluster.network.partition(away.address, other);
  await cluster.run(40_000);
  await write(40);
  cluster.network.heal();
  const { commit } = node.shards.group(0).raft;
  expect(await cluster.until(() => away.shards.appliedIndex(0) >= commit, 60_000)).toBe(true);
  expect(away.bulk.counters.bytesReceived - receivedBytes).toBeLessThan(100_000);
});
