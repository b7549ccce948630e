/** Many Redis clients that poll with a timeout, on whole nodes in virtual time. */
// @tier main-compute
import { expect, test } from "vitest";
import { VolatileLogStore } from "../../../../src/consensus/host/volatile-log-store.ts";
import { groupOfShard } from "../../../../src/foundation/base/ids.ts";
import { connectTo } from "../../../support/simulated-redis.ts";
import { VirtualCluster } from "../../../support/virtual-cluster.ts";

const WORKERS = 120;
const ON_ONE_SHARD = "BLPOP jobs 1";
const ACROSS_SHARDS = "BLPOP a b c jobs 1";
const POPS = [ON_ONE_SHARD, ACROSS_SHARDS];

/** Starts workers that repeat `command` on the two nodes that do not lead the shard of `jobs`. */
async function crowd(command: string, { setUp = "PING" } = {}) {
  const cluster = new VirtualCluster(5);
  const members = [1, 2, 3].map((machine) =>
    cluster.start(machine, [1, 2, 3], { shards: 4 }, { store: new VolatileLogStore() }),
  );
  expect(await cluster.until(() => cluster.ready && cluster.settledWith(3), 60_000)).toBe(true);
  await cluster.run(3_000);
  const { router, shards } = members[0].node;
  const leader = members.find(
    ({ node }) => node.nodeId === cluster.leaderOf(groupOfShard(router.shardOf("jobs"))),
  );
  const others = members.filter((member) => member !== leader);
  const ask = async (line) => (await cluster.settle(connectTo(cluster, others[0]).ask(line)))[0];
  await ask(setUp);
  const timeouts: number[] = [];
  const results = [];
  const workers = Array.from({ length: WORKERS }, (_, at) => connectTo(cluster, others[at % 2]));
  const work = async (worker) => {
    while (worker.isOpen) {
      const startedMs = cluster.clock.nowMs();
      const [reply] = await worker.ask(command);
      if (reply === null) timeouts.push(cluster.clock.nowMs() - startedMs);
      else if (reply !== undefined) results.push(reply);
      if (reply !== null && !Array.isArray(reply)) return;
    }
  };
  for (const worker of workers) void work(worker);
  await cluster.run(2_500);
  const machines = () => router.shardMap.ids.map((shard) => shards.machine(shard));
  /** Runs until the next calls have timed out, and some of them are being repeated. */
  const untilTick = () => {
    const { length } = timeouts;
    return cluster.until(() => timeouts.length > length + 30, 5_000);
  };
  return { cluster, leader, others, ask, workers, timeouts, results, machines, untilTick };
}

test.each([...POPS, "XREAD BLOCK 1000 STREAMS jobs $", "BLMOVE jobs {jobs}taken LEFT LEFT 1"])(
  "polls of %s share their log operations",
  async (command) => {
    const { cluster, timeouts, results, machines } = await crowd(command);
    const operations = () => machines().reduce((sum, { commandsApplied }) => sum + commandsApplied, 0);
    const before = operations();
    timeouts.length = 0;
    await cluster.run(3_500);
    expect(timeouts.length).toBeGreaterThanOrEqual(3 * WORKERS);
    expect(operations() - before).toBeLessThan(timeouts.length / 8);
    expect(timeouts.filter((ms) => ms < 1_000 || ms > 1_150)).toEqual([]);
    expect(results).toEqual([]);
  },
);

test("a repeated poll goes behind a client that has arrived since the last one", async () => {
  const { cluster, leader, ask, results } = await crowd(ON_ONE_SHARD);
  const patient = connectTo(cluster, leader).ask("BLPOP jobs 0");
  await cluster.run(20);
  await ask("RPUSH jobs early");
  await cluster.run(1_300);
  await ask("RPUSH jobs late");
  expect([results, await cluster.settle(patient)]).toEqual([[["jobs", "early"]], [["jobs", "late"]]]);
});

const EVENTS = {
  "nothing else": () => {},
  "the death of the leader": ({ cluster, leader }) => cluster.kill(leader),
  "a split": ({ leader }) => leader.node.resharding.run({ shards: 16 }, { wait: false }),
  "a merge": ({ leader }) => leader.node.resharding.run({ shards: 1 }, { wait: false }),
};

test.each(POPS.flatMap((command) => Object.keys(EVENTS).map((event) => [command, event])))(
  "%s takes each job once that comes between two polls, with %s",
  async (command, event) => {
    const world = await crowd(command);
    const { cluster, ask, results, untilTick } = world;
    await untilTick();
    const happening = EVENTS[event](world);
    const jobs: string[] = [];
    for (let round = 0; round < 5; round++) {
      jobs.push(`${round}a`, `${round}b`, `${round}c`);
      await ask(`RPUSH jobs ${jobs.slice(-3).join(" ")}`);
      await untilTick();
    }
    await happening;
    await cluster.run(1_000);
    expect(results.toSorted()).toEqual(jobs.map((job) => ["jobs", job]));
  },
);

test.each(POPS)(
  "clients of %s that disconnect between two polls leave no waiter and take nothing",
  async (command) => {
    const { cluster, ask, workers, machines, untilTick } = await crowd(command);
    await untilTick();
    for (const worker of workers) worker.reset();
    await ask("RPUSH jobs kept");
    await cluster.run(1_000);
    expect(await ask("LRANGE jobs 0 -1")).toEqual(["kept"]);
    expect(machines().filter(({ cache }) => cache.waits.isBusy)).toHaveLength(0);
  },
);

test.each(POPS)("all clients of %s learn that their key has the wrong type", async (command) => {
  const { cluster, ask, results } = await crowd(command);
  await ask("SET jobs text");
  await cluster.until(() => results.length === WORKERS, 10_000);
  expect(results.filter((reply) => JSON.stringify(reply).includes("WRONGTYPE"))).toHaveLength(WORKERS);
});

test.each(POPS)("clients of %s get errors instead of empty replies without a majority", async (command) => {
  const { cluster, leader, others, results } = await crowd(command);
  for (const member of [leader, others[1]]) cluster.kill(member, "power-lost");
  await cluster.until(() => results.length === WORKERS / 2, 30_000);
  expect(results).toHaveLength(WORKERS / 2);
});

test("a consumer group is served behind the idle consumers of another", async () => {
  const setUp = "XGROUP CREATE jobs idle $ MKSTREAM";
  const { cluster, leader, ask, results } = await crowd("XREADGROUP GROUP idle c BLOCK 1000 STREAMS jobs >", {
    setUp,
  });
  await ask("XGROUP CREATE jobs other $");
  const other = connectTo(cluster, leader).ask("XREADGROUP GROUP other c BLOCK 0 STREAMS jobs >");
  await cluster.run(20);
  await ask("XADD jobs 1-1 f v");
  await cluster.run(50);
  const replies = [[["jobs", [["1-1", ["f", "v"]]]]]];
  expect([results, await cluster.settle(other, 1)]).toEqual([replies, replies]);
});
