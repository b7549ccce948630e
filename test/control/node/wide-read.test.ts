import { describe, expect, test } from "vitest";
import { shardId } from "../../../src/foundation/base/ids.ts";
import { CrossShardRead } from "../../../src/requests/routing/transactions/cross-shard-read.ts";

const QUESTIONS = [0, 1].map((shard) => ({
  shard: shardId(shard),
  query: { type: "get-many", keys: [`k${shard}`] } as const,
}));

/**
 * Reads two shards that are known to have reached entry and revision 10. `rounds` has the replies of the first shard: its position, and
 * the last change of its key, which a reply from a log entry omits. The second shard never changes.
 */
function readWith(
  { readMs, hasBatches = false, batching = undefined },
  rounds: readonly (readonly [position: number, lastChange?: number])[],
) {
  const known = new Map(QUESTIONS.map(({ shard }) => [shard, { index: 10, revision: 10 }]));
  const positions = { positionOf: (shard) => known.get(shard), noteReported: known.set.bind(known) };
  let reads = 0;
  let reply = null;
  const shardApi = {
    nowMs: () => reads * readMs,
    read(shard, _query, _consistency, _timeoutMs, sink) {
      const round = rounds[Math.floor(reads++ / 2)];
      const [position, lastChange] = shard === 0 ? round : [10, 0];
      const check = lastChange === undefined ? [] : [position, lastChange];
      sink.reply([position, 0, [`${shard} at ${position}`], ...check]);
    },
    pipelines: {
      transact(_steps, _timeoutMs, sink) {
        if (hasBatches) sink.reply("in a batch");
        return hasBatches;
      },
    },
    transact: (_steps, _conditions, _timeoutMs, sink) => sink.reply("at one moment"),
  };
  const sink = { batching, reply: (value) => (reply = value), fail: expect.unreachable };
  new CrossShardRead(shardApi, positions, QUESTIONS, 1_000, sink).begin();
  return { rounds: reads / 2, reply };
}

const readTaking = (readMs, ...rounds) => readWith({ readMs }, rounds);
const read = (...rounds) => readTaking(0, ...rounds);
/** The replies of a shard whose key changes during each of `count` rounds. */
const changing = (count) => Array.from({ length: count }, (_, at) => [12 + 2 * at, 11 + 2 * at] as const);
const replyAt = (position: number) => [[`0 at ${position}`], ["1 at 10"]];

describe("a read from several shards", () => {
  test("asks each once if none of its keys has changed since it began", () => {
    expect(read([12, 10])).toEqual({ rounds: 1, reply: replyAt(12) });
  });

  test("asks all again if a key has changed meanwhile, and then in a transaction", () => {
    expect(read([12, 11], [13, 11])).toEqual({ rounds: 2, reply: replyAt(13) });
    expect(read(...changing(10), [30, 29])).toEqual({ rounds: 11, reply: replyAt(30) });
    expect(read(...changing(100))).toEqual({ rounds: 64, reply: "at one moment" });
  });

  test.each([
    ["at-once", 1, "in a batch"],
    [undefined, 64, "in a batch"],
    ["never", 64, "at one moment"],
  ])("with batching %s takes %i rounds, and then reads %s", (batching, rounds, reply) => {
    expect(readWith({ readMs: 0, hasBatches: true, batching }, changing(100))).toEqual({ rounds, reply });
  });

  test("leaves most of its time to the transaction", () => {
    expect(readTaking(25, ...changing(40))).toEqual({ rounds: 5, reply: "at one moment" });
    expect(readTaking(150, ...changing(40))).toEqual({ rounds: 3, reply: "at one moment" });
  });

  test("goes on asking after replies without a last change, as those behind a key lock are", () => {
    expect(read([11], [12], [13], [14], [14])).toEqual({ rounds: 5, reply: replyAt(14) });
  });

  test("asks again where a shard numbers its entries from an earlier one on", () => {
    expect(read([9, 0], [10, 0])).toEqual({ rounds: 2, reply: replyAt(10) });
  });

  test("accepts a reply without a last change only if its shard has not moved on", () => {
    expect(read([11], [11])).toEqual({ rounds: 2, reply: replyAt(11) });
  });
});
