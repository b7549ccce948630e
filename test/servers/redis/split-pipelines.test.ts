/** While shards split or merge, a pipeline gets the replies that its commands get one at a time from a node with one shard. */
// @tier full-timing
import { describe, expect, test } from "vitest";
import { Random } from "../../../src/foundation/base/random.ts";
import { fleet, halved } from "../../control/reshard/split-fleet.ts";
import { amount } from "../../support/amount.ts";
import { redisOf, serve } from "../../support/virtual-redis.ts";

const APPEND = "return redis.call('APPEND', ARGV[1], ARGV[2])";

/** Each gets two keys and a unique value, and returns commands. */
const SINGLE = [
  (a, _, value) => [`SET ${a} ${value}`],
  (a, _, value) => [`APPEND ${a} ${value}`],
  (a) => [`GET ${a}`],
];
const MIXES = {
  "several keys": [
    ...SINGLE,
    (a, b) => [`SET ${a} 1`, `SET ${b} 1`, `DEL ${a} ${b}`],
    (a, b, value) => [`MSET ${a} ${value} ${b} ${value}`],
    (a, b) => [`MGET ${a} ${b}`],
    (a, b) => [`EXISTS ${a} ${b}`],
    (a, b) => [`RENAME ${a} ${b}`],
    (a, b) => [`COPY ${a} ${b} REPLACE`],
    (a, b, value) => [`MSETNX ${a} ${value} ${b} ${value}`],
    (a, b, value) => [`RPUSH list-${a} ${value}`, `RPOPLPUSH list-${a} list-${b}`],
  ],
  "small transactions": [
    ...SINGLE,
    (a, _, value) => ["MULTI", `APPEND ${a} ${value}`, `GET ${a}`, "EXEC"],
    (a, b, value) => ["MULTI", `GET ${b}`, `SET ${a} ${value}`, "EXEC"],
    (a) => ["MULTI", `GET ${a}`, "EXEC"],
    (a, b) => [`MGET ${a} ${b}`],
    (a, b, value) => [`MSET ${a} ${value} ${b} ${value}`],
  ],
  scripts: [
    ...SINGLE,
    (a, b, value) => [a, a, b, a].map((key) => ["EVAL", `${APPEND} -- ${value}`, 1, a, key, value]),
    (a, b, value) => [["EVAL", APPEND, 2, a, b, b, value]],
    (a, b, value) => [["EVAL", "return redis.call('APPEND', KEYS[2], ARGV[1])", 2, a, b, value]],
    (a, _, value) => [["EVAL", APPEND, 0, a, value]],
  ],
  "whole shards": [
    ...SINGLE,
    (a, b, value) => [`MSET ${a} ${value} ${b} ${value}`, "DBSIZE"],
    (a, b, value) => ["MULTI", ["EVAL", APPEND, 1, a, b, value], "DBSIZE", "EXEC"],
    (a, b, value) => ["MULTI", ["EVAL", APPEND, 1, a, b, value], "FLUSHDB", "EXEC", `GET ${b}`, "DBSIZE"],
    (a, b, value) => [`WATCH ${a} ${b}`, "MULTI", `APPEND ${a} ${value}`, "EXEC"],
  ],
};
const MODES = ["READWRITE", "READONLY", "CLIENT TRACKING ON NOLOOP OPTIN"];

function pipelineOf(random, mix) {
  const key = () => `k${random.nextBelow(8)}`;
  return Array.from({ length: 12 }, () =>
    mix[random.nextBelow(mix.length)](key(), key(), `${random.nextBelow(1_000)},`),
  ).flat();
}

/** Sends pipelines on a connection of each of `nodes` until `transition` has ended, and compares their replies. */
async function check(cluster, nodes, { seed, mix, isPaused = false }, transition) {
  const random = new Random(seed, 1);
  let hasEnded = false;
  const run = async (node, database) => {
    const send = (await redisOf(node))();
    const mode = MODES[(database + seed) % MODES.length];
    await send(`SELECT ${database}`, mode, "FLUSHDB");
    const history = [];
    while (!hasEnded) {
      const commands = pipelineOf(random, MIXES[mix]);
      history.push({ mode, commands, replies: await send(...commands) });
    }
    return history;
  };
  const ending = transition().finally(() => {
    hasEnded = true;
  });
  const [, ...histories] = await serve(cluster, Promise.all([ending, ...nodes.map(run)]));

  const reference = await fleet(1, { machines: 1, options: { shards: 1 } });
  const connect = await redisOf(reference.node);
  const replay = async (history, database) => {
    const send = connect();
    await send(`SELECT ${database}`, "FLUSHDB");
    for (const { mode, commands, replies } of history)
      for (const [at, command] of commands.entries()) {
        const context = `${mode}: ${commands.slice(Math.max(0, at - 4), at + 1).join("; ")}`;
        // The shards abort a transaction whose coordinator is paused, with or without a split.
        const isAborted = isPaused && replies[at]?.text?.startsWith("BUSY the transaction timed out");
        // If it was committed, they finish it instead, and its replies are lost.
        const isFinished = isPaused && replies[at]?.text?.startsWith("TIMEOUT the transaction was committed");
        if (isFinished) await send(command);
        else if (!isAborted) expect([replies[at]], context).toEqual(await send(command));
        else if (command === "EXEC") await send("DISCARD");
      }
  };
  await serve(reference.cluster, Promise.all(histories.map(replay)));
}

const SEEDS = Array.from(
  { length: Number(process.env.CREMA_SPLIT_SEEDS ?? amount(1, 12)) },
  (_, at) => 1 + at,
);
const CASES = Object.keys(MIXES).flatMap((mix, at) => SEEDS.map((seed) => [mix, seed + at]));

describe.each(CASES)("%s (seed %i)", (mix, seed) => {
  const options = { shards: 1 + (seed % 2) };
  const elapse = (cluster, ms) => new Promise((resolve) => cluster.clock.setTimer(ms, resolve));

  test("on five nodes", async () => {
    const { cluster, node } = await fleet(seed, { machines: 5, options });
    const nodes = cluster.members.map((member) => member.node);
    await check(cluster, nodes, { seed, mix }, () => node.resharding.run({ shards: 8 }, {}));
  });

  test("on five nodes while shards merge, one of them paused", async () => {
    const { cluster } = await fleet(seed, { machines: 5, options: { shards: 2 * options.shards } });
    const nodes = cluster.members.map((member) => member.node);
    const paused = cluster.members[4];
    await check(cluster, nodes, { seed, mix, isPaused: true }, async () => {
      const merging = halved(cluster, options.shards);
      while (nodes[0].control.map.split?.mergePhase === undefined) await elapse(cluster, 1);
      paused.clock.pause();
      while (nodes[0].router.shardMap.count > options.shards) await elapse(cluster, 10);
      await elapse(cluster, 50);
      paused.clock.resume();
      await merging;
    });
  });

  test("on a node that is paused for several doublings", async () => {
    const { cluster, node } = await fleet(seed, { machines: 5, options });
    const paused = cluster.members[4];
    await check(cluster, Array(12).fill(paused.node), { seed, mix, isPaused: true }, async () => {
      await elapse(cluster, 60);
      await node.resharding.run({ shards: 8 }, { wait: false });
      paused.clock.pause();
      while (node.router.shardMap.count < 8) await elapse(cluster, 10);
      paused.clock.resume();
    });
  });
});

test("a transaction with SWAPDB succeeds although a split separates the keys of its commands", async () => {
  const { cluster, node } = await fleet(1, { machines: 5, options: { shards: 1 } });
  const paused = cluster.members[4];
  const send = (await redisOf(paused.node))();
  await serve(cluster, node.resharding.run({ shards: 2 }, { wait: false }));
  paused.clock.pause();
  const commands = ["MSET a 1 b 2 c 3 d 4", "SWAPDB 1 2", "MGET d c b a", "EXISTS a b c d e", "DEL a b c d"];
  const replies = send("MULTI", ...commands, "EXEC");
  cluster.clock.setTimer(500, () => paused.clock.resume());
  const executed = (await serve(cluster, replies)).at(-1);
  expect(paused.node.router.shardMap.count).toBe(2);
  expect(executed.slice(2)).toEqual([["4", "3", "2", "1"], 4, 4]);
});

test("a script that is alone in MULTI may leave its shard under NOLOOP", async () => {
  const { cluster, node } = await fleet(1, { machines: 1, options: { shards: 4 } });
  const send = (await redisOf(node))();
  const other = [..."bcdef"].find((key) => node.router.shardOf(key) !== node.router.shardOf("a"));
  const replies = send("CLIENT TRACKING ON NOLOOP", "MULTI", ["EVAL", APPEND, 1, "a", other, "x"], "EXEC");
  expect((await serve(cluster, replies)).at(-1)).toEqual([1]);
});
