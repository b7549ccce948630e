/** A client that is blocked on several keys does not notice a split that separates them. */
import { expect, test } from "vitest";
import { fleet } from "../../control/reshard/split-fleet.ts";
import { redisOf, serve } from "../../support/virtual-redis.ts";

const PAIRS = Array.from({ length: 12 }, (_, at) => [`a${at}`, `b${at}`]);
const READS = {
  XREADGROUP: (a, b) => `XREADGROUP GROUP g c BLOCK 0 STREAMS ${a} ${b} > >`,
  "XREAD from an id": (a, b) => `XREAD BLOCK 0 STREAMS ${a} ${b} 1-1 1-1`,
  "XREAD from $": (a, b) => `XREAD BLOCK 0 STREAMS ${a} ${b} $ $`,
};
const ENTRIES = PAIRS.map(([key]) => [[[key, [["2-1", ["f", "new"]]]]]]);

async function streams() {
  const { cluster, node, split } = await fleet(1, { machines: 5, options: { shards: 1 } });
  const reader = cluster.members.findLast((member) => !member.node.shards.canReadLocally(0));
  const [send, connect] = [(await redisOf(node))(), await redisOf(reader.node)];
  await serve(
    cluster,
    send(...PAIRS.flat().flatMap((key) => [`XADD ${key} 1-1 f old`, `XGROUP CREATE ${key} g $`])),
  );
  /** Resolves when the server has started `commands`, each on a connection of its own. */
  const block = async (commands) => {
    const replies = Promise.all(commands.map((command) => connect()(command)));
    await serve(cluster, connect()("PING"));
    await cluster.run(100);
    return { replies };
  };
  const add = () => serve(cluster, send(...PAIRS.map(([key]) => `XADD ${key} 2-1 f new`)));
  return { cluster, node, reader, split, block, add };
}

test.each(Object.keys(READS))("%s gets an entry that is added after the split", async (read) => {
  const { cluster, split, block, add } = await streams();
  const { replies } = await block(PAIRS.map((keys) => READS[read](...keys)));
  await split(8);
  await add();
  expect(await serve(cluster, replies, 5_000)).toEqual(ENTRIES);
});

/** Pauses the reader once the split has been accepted, and returns a function that waits for a number of shards. */
async function splitWithout({ cluster, node, reader }) {
  await cluster.settle(node.resharding.run({ shards: 4 }, { wait: false }));
  reader.clock.pause();
  return async (count) =>
    expect(await cluster.until(() => node.router.shardMap.count >= count, 30_000)).toBe(true);
}

test.each(Object.keys(READS))(
  "%s gets an entry that is added between two doublings which its node misses",
  async (read) => {
    const fixture = await streams();
    const { cluster, reader, block, add } = fixture;
    const { replies } = await block(PAIRS.map((keys) => READS[read](...keys)));
    const reach = await splitWithout(fixture);
    await reach(2);
    await add();
    await reach(4);
    reader.clock.resume();
    expect(await serve(cluster, replies, 5_000)).toEqual(ENTRIES);
  },
);

test("a read that arrives after the split is served although older ones stay blocked", async () => {
  const fixture = await streams();
  const { cluster, reader, block, add } = fixture;
  await block(PAIRS.map(([key]) => `BLPOP idle-${key} 0`));
  await (await splitWithout(fixture))(4);
  const { replies } = await block(PAIRS.map((keys) => READS.XREADGROUP(...keys)));
  await add();
  reader.clock.resume();
  expect(await serve(cluster, replies, 5_000)).toEqual(ENTRIES);
});
