import { expect, test } from "vitest";
import { ANY_SHARD } from "../../../src/base/ids.ts";
import { promisedReply } from "../../../src/contracts/promised-reply.ts";
import { amount } from "../../support/amount.ts";
import { fleet, KEYS } from "./split-fleet.ts";

const TIMEOUT_MS = 5_000;
const SEEDS = Array.from({ length: amount(3, 20) }, (_, at) => 1 + at);

/** Each takes the number of its round, and checks its own result. */
function crossShardCalls({ router, cache }, name) {
  const read = KEYS.slice(0, 8);
  const steps = read.map((key) => ({ shard: ANY_SHARD, command: null, query: { type: "get", key } }));
  const write = (command) => promisedReply((sink) => router.write(ANY_SHARD, command, TIMEOUT_MS, sink));
  return [
    async () =>
      expect(await promisedReply((sink) => router.transact(steps, [], TIMEOUT_MS, sink))).toEqual(read),
    async (round) => {
      const [from, to] = [`from-${name}-${round}`, `to-${name}-${round}`];
      await cache.put(from, "moved");
      await write({ type: "rename", from, to, onlyIfAbsent: false });
      expect([await cache.consistentGet(from), await cache.consistentGet(to)]).toEqual([null, "moved"]);
    },
    async (round) => {
      const counters = [0, 1, 2, 3].map((at) => ({ type: "increment", key: `count-${name}-${at}` }));
      expect((await cache.transaction(counters)).map(Number)).toEqual([round, round, round, round]);
    },
  ];
}

// Two of the five nodes have no replica of a shard, and copy its keys over the network.
test.each(SEEDS)(
  "no command across shards fails or waits long while 2 shards become 16 (seed %i)",
  async (seed) => {
    const { cluster } = await fleet(seed, { machines: 5 });
    let isSplit = false;
    let longestMs = 0;
    const repeat = async (call) => {
      for (let round = 1; !isSplit; round++) {
        const beganMs = cluster.clock.nowMs();
        await call(round);
        longestMs = Math.max(longestMs, cluster.clock.nowMs() - beganMs);
      }
    };
    const callers = Promise.all(
      cluster.members.flatMap(({ node }, at) => crossShardCalls(node, at).map(repeat)),
    );
    const splitting = cluster.living[0].node.resharding.run({ shards: 16 }, {}).then(() => {
      isSplit = true;
    });
    await cluster.settle(Promise.all([callers, splitting]), 60_000);
    expect(longestMs).toBeLessThan(250);
  },
);
