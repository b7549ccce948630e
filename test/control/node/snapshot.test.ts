/**
 * A node that joins late, behind the cut of the log, while writes go on.
 */
import { expect, test } from "vitest";
import type { RaftGroup } from "../../../src/consensus/host/raft-group.ts";
import { groupId, shardId } from "../../../src/foundation/base/ids.ts";
import { ShardMachine } from "../../../src/requests/replica/shard-machine.ts";
import { VirtualCluster } from "../../support/virtual-cluster.ts";

const SHARD = groupId(1);

function machineOf(replica: RaftGroup<unknown> | undefined): ShardMachine {
  if (replica?.machine instanceof ShardMachine) return replica.machine;
  throw new Error("no replica of the shard");
}

test("a log is bounded by entries, and a late joiner is served a snapshot in slices while writes go on", async () => {
  const cluster = new VirtualCluster(21);
  const first = cluster.start(1, [], { shards: 1 });
  await cluster.until(() => cluster.ready, 3_000);
  const { cache } = first.node;
  for (let turn = 0; turn < 11_000; turn++) {
    void cache.put(`key:${turn % 3_000}`, `${turn}:${"x".repeat(600)}`);
    await cluster.run(0.01);
  }
  await cluster.run(100);
  const raft = first.node.groups.get(SHARD)?.raft;
  expect(raft?.applied).toBeGreaterThan(11_000);
  expect((raft?.applied ?? 0) - (raft?.firstIndex ?? 0)).toBeLessThan(10_001);

  let failed = 0;
  let stopped = false;
  const writer = (async () => {
    for (let turn = 0; !stopped; turn++) {
      await cache.put(`live:${turn % 500}`, String(turn)).catch(() => failed++);
      // Alone, a node answers in no virtual time at all.
      await new Promise<void>((resolve) => void first.clock.setTimer(0.2, resolve));
    }
  })();
  cluster.start(2, [1]);
  cluster.start(3, [1]);
  expect(await cluster.until(() => cluster.ready && cluster.settledWith(3), 60_000)).toBe(true);
  expect(first.node.transfers.counters.sent).toBeGreaterThanOrEqual(2);
  stopped = true;
  await cluster.settle(writer);
  expect(failed).toBe(0);

  const replicas = cluster.living.map(({ node }) => node.groups.get(SHARD));
  const same = await cluster.until(
    () => new Set(replicas.map((replica) => replica?.raft.applied)).size === 1,
    5_000,
  );
  expect(same).toBe(true);
  const digests = replicas.map((replica) => machineOf(replica).cache.digest());
  expect(new Set(digests).size).toBe(1);
  expect(machineOf(replicas[2]).cache.entryCount).toBeGreaterThan(3_000);
  expect(
    await cluster.settle(cluster.members[2]?.node.cache.consistentGet("key:2999") ?? Promise.resolve(null)),
  ).toContain("x".repeat(600));
});

test("a follower that slept through more than the log keeps is brought up by a snapshot", async () => {
  const cluster = new VirtualCluster(22);
  const first = cluster.start(1, [], { shards: 1 });
  await cluster.until(() => cluster.ready, 3_000);
  cluster.start(2, [1]);
  const third = cluster.start(3, [1]);
  expect(await cluster.until(() => cluster.ready && cluster.settledWith(3), 60_000)).toBe(true);
  const leader = cluster.living.find(({ node }) => node.groups.get(SHARD)?.isLeader) ?? first;
  const sleeper = leader === third ? first : third;
  for (const member of cluster.members)
    if (member !== sleeper) cluster.network.partition(sleeper.address, member.address);
  // Short enough that the cluster does not give the sleeper up.
  for (let turn = 0; turn < 11_000; turn++) {
    void leader.node.cache.put(`key:${turn % 100}`, String(turn));
    await cluster.run(0.1);
  }
  const received = sleeper.node.transfers.counters.received;
  cluster.network.heal();
  const applied = (member: typeof sleeper): number => member.node.groups.get(SHARD)?.raft.applied ?? 0;
  const caught = await cluster.until(
    () => applied(sleeper) >= applied(leader) && applied(leader) > 10_900,
    60_000,
  );
  expect(caught).toBe(true);
  expect(sleeper.node.transfers.counters.received).toBeGreaterThan(received);
});

test("a leader keeps what a follower lacks, longer than what nobody lacks, and the follower needs no snapshot", async () => {
  const cluster = new VirtualCluster(25);
  for (const number of [1, 2, 3]) cluster.start(number, number === 1 ? [] : [1], { shards: 1 });
  expect(await cluster.until(() => cluster.ready && cluster.settledWith(3), 60_000)).toBe(true);
  const raftOf = (member: (typeof cluster.members)[number]) => member.node.groups.get(SHARD)?.raft;
  const leader = cluster.living.find((member) => raftOf(member)?.role === "leader");
  if (leader === undefined) throw new Error("the shard has a leader");
  const [sleeper, awake] = cluster.members.filter((member) => member !== leader);
  if (sleeper === undefined || awake === undefined) throw new Error("there are three");
  for (const member of [leader, awake]) cluster.network.partition(sleeper.address, member.address);
  const write = async (values: number): Promise<void> => {
    for (let turn = 0; turn < values; turn++) {
      await cluster.settle(leader.node.cache.put(`key:${turn % 10}`, "x".repeat(100_000)));
    }
  };
  let most = 0;
  for (let round = 0; round < 10; round++) {
    await write(10);
    most = Math.max(most, raftOf(awake)?.logBytes ?? 0);
  }
  // Ten megabytes of them: the follower that has all applies for itself, the leader keeps them for the one that sleeps.
  expect(raftOf(leader)?.logBytes).toBeGreaterThan(9_900_000);
  expect(most).toBeLessThan(2_400_000);
  const received = sleeper.node.transfers.counters.received;
  cluster.network.heal();
  expect(await cluster.until(() => raftOf(sleeper)?.applied === raftOf(leader)?.applied, 60_000)).toBe(true);
  expect(sleeper.node.transfers.counters.received).toBe(received);
  await write(3);
  expect(raftOf(leader)?.logBytes).toBeLessThan(7_000_000);
  await write(40);
  expect(raftOf(leader)?.logBytes).toBeLessThan(2_400_000);
});

// Found by simulation (seed 24): one value beyond a piece of a stream, and the shard could never be copied again.
test("a shard that holds values of any size allowed is copied to newcomers", async () => {
  const cluster = new VirtualCluster(23);
  const first = cluster.start(1, [], { shards: 1 });
  await cluster.until(() => cluster.ready, 3_000);
  const { cache } = first.node;
  const sizes = [1, 262_144, 300_000, 5 * 1024 * 1024, 16 * 1024 * 1024];
  for (const size of sizes) await cluster.settle(cache.put(`size:${size}`, "v".repeat(size)));
  cluster.start(2, [1]);
  cluster.start(3, [1]);
  expect(await cluster.until(() => cluster.ready && cluster.settledWith(3), 60_000)).toBe(true);
  const digests = cluster.living.map(({ node }) => machineOf(node.groups.get(SHARD)).cache.digest());
  expect(new Set(digests).size).toBe(1);
});

// Found by a benchmark: between a snapshot's arrival and the end of the turn, the replica counted as filled and held nothing.
test("a replica that a snapshot is about to fill answers no local read before it holds it", async () => {
  const cluster = new VirtualCluster(24);
  const first = cluster.start(1, [], { shards: 1 });
  await cluster.until(() => cluster.ready, 3_000);
  for (let turn = 0; turn < 11_000; turn++) {
    void first.node.cache.put(`key:${turn % 100}`, String(turn));
    await cluster.run(0.01);
  }
  const joined = [2, 3].map((machine) => cluster.start(machine, [1]));
  const shard = shardId(0);
  const readable = (): typeof joined => joined.filter(({ node }) => node.shards.canReadLocally(shard));
  const emptyHanded = (): boolean =>
    readable().some(
      ({ node }) => node.shards.readNow(shard, { type: "get", key: "key:7" }, "stale") === null,
    );
  let found = true;
  const whole = await cluster.until(() => {
    found &&= !emptyHanded();
    return !found || (readable().length === 2 && cluster.settledWith(3));
  }, 60_000);
  expect(whole).toBe(true);
  expect(found).toBe(true);
});
