import { describe, expect, test } from "vitest";
import { shardId } from "../../../src/foundation/base/ids.ts";
import {
  CrossShardRead,
  type KnownEntries,
} from "../../../src/requests/routing/transactions/cross-shard-read.ts";
import type { Query } from "../../../src/storage/shard/query.ts";
import type { Reply } from "../../../src/storage/shard/reply.ts";

const QUESTIONS = [0, 1].map((shard) => ({
  shard: shardId(shard),
  query: { type: "get-many", keys: [`k${shard}`] } as const,
}));

/** `told`: by round and shard, the entry applied last and the one that a transaction changed last. */
function read(told: readonly Told[], known: KnownEntries) {
  const asked: Query["type"][] = [];
  let reply: Reply = null;
  const door = {
    nowMs: () => 0,
    read: (shard: number, query: Query, _consistency: string, _ms: number, sink: Sink): void => {
      asked.push(query.type);
      const [applied, changed] = told[Math.floor((asked.length - 1) / 2)]?.[shard] ?? [0, 0];
      sink.reply([applied, changed, [`${shard} at ${applied}`]]);
    },
    transact: (steps: readonly unknown[], _conditions: unknown, _ms: number, sink: Sink): void => {
      asked.push(...steps.map(() => "get-many" as const));
      sink.reply("at one moment");
    },
  };
  const sink = { reply: (value: Reply) => (reply = value), fail: () => {} };
  new CrossShardRead(door, known, QUESTIONS, 1_000, sink).begin();
  return { asked, reply };
}

type Told = readonly (readonly [applied: number, changed: number])[];

/** Nothing has changed the shards since long ago. */
function calm(entry: number): Told {
  return [
    [entry, 5],
    [entry, 0],
  ];
}

/** A transaction has changed the first one just now. */
function interrupted(entry: number): Told {
  return [
    [entry, entry - 1],
    [entry, 0],
  ];
}

interface Sink {
  reply(value: Reply): void;
}

describe("a read from several shards", () => {
  const knownTo = (entry: number): KnownEntries => new Map(QUESTIONS.map(({ shard }) => [shard, entry]));

  test("asks each once if no transaction has changed any since it began", () => {
    const known = knownTo(10);
    const { asked, reply } = read(
      [
        [
          [11, 10],
          [12, 0],
        ],
      ],
      known,
    );
    expect([asked.length, reply]).toEqual([2, [["0 at 11"], ["1 at 12"]]]);
    expect([...known.values()]).toEqual([11, 12]);
  });

  test("asks all again if one may have changed meanwhile, and then in a transaction", () => {
    const again = read([interrupted(12), calm(13)], knownTo(10));
    expect([again.asked.length, again.reply]).toEqual([4, [["0 at 13"], ["1 at 13"]]]);
    const busy = read([12, 14, 16, 18].map(interrupted), knownTo(10));
    expect([busy.asked.slice(8), busy.reply]).toEqual([["get-many", "get-many"], "at one moment"]);
  });

  test("asks again where a shard numbers its entries from an earlier one on", () => {
    expect(
      read(
        [
          [
            [9, 0],
            [12, 0],
          ],
          [
            [10, 0],
            [13, 0],
          ],
        ],
        knownTo(10),
      ).asked.length,
    ).toBe(4);
  });
});
