import { expect, test } from "vitest";
import { NO_TURN_NOTES } from "../../../src/foundation/scheduler/turn-watch.ts";
import { IncrementalQueries, WAITING_READS_MAX } from "../../../src/requests/replica/incremental-queries.ts";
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

/** A scheduler whose reads take a millisecond for each piece. */
function overloaded() {
  const clock = new HandClock();
  const reads = new IncrementalQueries(clock, NO_TURN_NOTES);
  const add = (pieces, sink = {}) => {
    const read = { pieces: 0, outcome: null, isClosed: false };
    const end = (outcome) => Object.assign(read, { outcome });
    const next = () => {
      clock.now++;
      return ++read.pieces === pieces ? "done" : undefined;
    };
    const close = () => Object.assign(read, { isClosed: true });
    reads.add({ effort: pieces, next, close }, Object.assign(sink, { answered: end, dropped: end }));
    return read;
  };
  const run = (ms) => {
    for (const endMs = clock.now + ms; clock.now < endMs;) clock.turn(0.01);
  };
  return { clock, reads, add, run };
}

test("the reads of a burst either finish in time, or are refused before they cost anything", () => {
  const { add, run } = overloaded();
  const burst = Array.from({ length: 100 }, () => add(40, { deadlineMs: 1_000 }));
  run(800);
  expect(burst.map(({ outcome, pieces }) => `${outcome} ${pieces}`)).toEqual([
    ...Array(19).fill("done 40"),
    ...Array(81).fill("busy 0"),
  ]);
});

test.for([
  ["whose deadlines are known", (_clock, deadlineMs) => ({ deadlineMs })],
  ["that give up unannounced", (clock, deadlineMs) => ({ isAbandoned: () => clock.now >= deadlineMs })],
])("ten times the load, from callers %s, keeps the rate of replies", ([, sinkOf]) => {
  const { clock, add, run } = overloaded();
  const offered = [];
  for (; clock.now < 20_000; run(20)) offered.push(add(200, sinkOf(clock, clock.now + 500)));
  expect(offered.filter(({ outcome }) => outcome === "done").length).toBeGreaterThanOrEqual(90);
});

test("a running read stops when its link has closed", () => {
  const { add, run } = overloaded();
  const sink = { isGone: false };
  const read = add(100, sink);
  run(8);
  sink.isGone = true;
  run(200);
  expect(read).toEqual({ pieces: 8, outcome: "busy", isClosed: true });
});

test("no read starts while replies fill the budget, or the link of its requester", () => {
  const { reads, add, run } = overloaded();
  reads.hasReplyRoom = () => false;
  const [congested, other] = [add(10, { isCongested: true }), add(10)];
  run(100);
  expect(other.pieces).toBe(0);
  reads.hasReplyRoom = () => true;
  run(100);
  expect([congested.pieces, other.outcome]).toEqual([0, "done"]);
});

test("the queue is bounded", () => {
  const { add } = overloaded();
  for (let left = WAITING_READS_MAX; left > 0; left--) expect(add(10).outcome).toBeNull();
  expect(add(10)).toEqual({ pieces: 0, outcome: "busy", isClosed: true });
});
