/** Counts, in virtual time, the round trips of a job script whose keys are on several shards. A write through a follower takes two. */
// @tier main-compute
import { beforeAll, expect, test } from "vitest";
import { fleet } from "../../control/reshard/split-fleet.ts";
import { redisOf, serve } from "../../support/virtual-redis.ts";

const ROUND_TRIP_MS = 20;
const KEYS = ["id", "wait", "meta", "events", "marker"].map((name) => `bull:mail:${name}`);
/** As in BullMQ, the key of the job follows from a counter. */
const ADD = `local id = redis.call('INCR', KEYS[1])
redis.call('HGET', KEYS[3], 'paused')
redis.call('HSET', 'bull:mail:' .. id, 'data', 'x')
redis.call('LPUSH', KEYS[2], id)
redis.call('XADD', KEYS[4], '*', 'event', 'added')
redis.call('ZADD', KEYS[5], 0, '0')
return id`;
const loading = (body) => [
  ...["FUNCTION", "LOAD", "REPLACE"],
  `#!lua name=jobs\nredis.register_function('add', function(KEYS) ${body} end)`,
];

let cluster = null;
/** One for each node. */
const connections = [];
let sha = "";
let jobs = 0;

beforeAll(async () => {
  ({ cluster } = await fleet(1, { options: { shards: 16 } }));
  for (const { node } of cluster.members) connections.push((await redisOf(node))());
  [sha] = await serve(cluster, connections[0](["SCRIPT", "LOAD", ADD], loading(ADD)));
  cluster.network.setConditions({ delayMs: ROUND_TRIP_MS / 2, jitterMs: 0 });
});

/** Adds a job through each of `nodes`, one after the other, and returns the round trips of each. */
async function add(nodes, call = ["EVAL", ADD]) {
  const roundTrips = [];
  for (const node of nodes) {
    const startMs = cluster.clock.nowMs();
    expect(await connections[node]([...call, KEYS.length, ...KEYS])).toEqual([++jobs]);
    roundTrips.push(Math.round((cluster.clock.nowMs() - startMs) / ROUND_TRIP_MS));
  }
  return roundTrips;
}

/** Until the nodes have forgotten their conflicts. */
const rest = () => cluster.run(1_500);

test.each([
  ["EVAL", () => ["EVAL", ADD]],
  ["EVALSHA of a script that another node has loaded", () => ["EVALSHA", sha]],
  ["FCALL", () => ["FCALL", "add"]],
])("%s takes four round trips, and six right behind another job", async (_, call) => {
  await serve(cluster, add([2], call()));
  await rest();
  const [first, ...others] = await serve(cluster, add([2, 2, 2], call()));
  expect(first).toBeLessThanOrEqual(4);
  expect(Math.max(...others)).toBeLessThanOrEqual(6);
});

test("after a conflict, a job takes six round trips with its locks", async () => {
  await rest();
  const { counters } = cluster.members[2].node.router.crossShard;
  const { conflicts } = counters;
  await serve(cluster, add([1, 2]));
  expect(counters.conflicts).toBe(conflicts + 1);
  expect(Math.max(...(await serve(cluster, add([2, 2, 2, 2]))))).toBeLessThanOrEqual(6);
});

test("jobs that alternate between two nodes take seven round trips on average", async () => {
  await rest();
  await serve(cluster, add([1, 2, 1]));
  const roundTrips = await serve(cluster, add([2, 1, 2, 1, 2, 1]));
  expect(roundTrips.reduce((sum, each) => sum + each) / roundTrips.length).toBeLessThanOrEqual(7);
});

test("a node whose replicas are behind does not commit a function that has been replaced", async () => {
  const behind = cluster.members[2];
  await rest();
  const { shards } = behind.node;
  const { readNow } = shards;
  const stale = loading("return redis.call('INCR', KEYS[1]), redis.call('DEL', KEYS[2])").at(-1);
  let staleReads = 0;
  shards.readNow = (shard, query, ...rest) =>
    query.type === "script-source" && staleReads++ === 0
      ? stale
      : readNow.call(shards, shard, query, ...rest);
  await serve(cluster, add([2], ["FCALL", "add"]));
  expect([staleReads, await serve(cluster, connections[2](["LLEN", KEYS[1]]))]).toEqual([2, [jobs]]);
});
