import { expect, test } from "vitest";
import { NO_TURN_NOTES } from "../../../src/foundation/scheduler/turn-watch.ts";
import { IncrementalQueries } from "../../../src/requests/replica/incremental-queries.ts";
import type { IncrementalQuery } from "../../../src/storage/shard/execution/incremental-query.ts";
import type { Reply } from "../../../src/storage/shard/reply.ts";
import { HandClock } from "../../consensus/host/hand-clock.ts";
import { ShardDriver } from "../../storage/shard/shard-driver.ts";

/** The answer to SMEMBERS of a set with so many members, of which each thousand is a piece. */
function answerOf(members: number): IncrementalQuery {
  const shard = new ShardDriver();
  shard.run({ type: "call", args: ["sadd", "set", ...Array.from({ length: members }, (_, n) => `m${n}`)] });
  const answer = shard.machine.longAnswer({ type: "call", args: ["smembers", "set"] }, null);
  if (answer === null) throw new Error("it is answered at once");
  return answer;
}

test("a short answer does not wait behind a long one, and each takes several turns", () => {
  const clock = new HandClock();
  const answers = new IncrementalQueries(clock, NO_TURN_NOTES);
  const told: string[] = [];
  const sink = (name: string) => ({
    answered: (reply: Reply) => told.push(`${name} ${(reply as readonly Reply[]).length}`),
    dropped: (why: string) => told.push(why),
  });
  answers.add(answerOf(60_000), sink("long"));
  answers.add(answerOf(10_000), sink("short"));
  clock.turn();
  expect(told).toEqual([]);
  let turns = 1;
  for (; told.length === 0; turns++) clock.turn();
  expect(told).toEqual(["short 10000"]);
  expect(turns).toBeGreaterThan(3);
  for (; told.length === 1; turns++) clock.turn();
  expect(told).toEqual(["short 10000", "long 60000"]);
  expect(turns).toBeGreaterThan(12);
});

test("whoever closes answers nobody any more", () => {
  const clock = new HandClock();
  const answers = new IncrementalQueries(clock, NO_TURN_NOTES);
  const told: string[] = [];
  answers.add(answerOf(10_000), { answered: () => told.push("answered"), dropped: (why) => told.push(why) });
  answers.close();
  for (let turns = 0; turns < 20; turns++) clock.turn();
  expect(told).toEqual([]);
});
