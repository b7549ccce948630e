/** The follower of logged messages, with responses in orders that a cluster rarely produces. */
import { expect, test } from "vitest";
import { layoutVersionOf } from "../../../../src/foundation/sharding/layout-version.ts";
import { LogFollower } from "../../../../src/requests/pubsub/logged/follower.ts";
import { VirtualClock } from "../../../../src/sim/virtual-clock.ts";

const MERGED = layoutVersionOf(1, 1);

/** Follows two shards, of which `started` have reported their positions. */
function following(started = [0, 1]) {
  const clock = new VirtualClock();
  const known = { layoutVersion: 2, isChanging: false };
  const reads = new Map();
  const events: string[] = [];
  const follower = new LogFollower({
    clock,
    shards: () => known,
    leaderOf: () => "a",
    replicas: () => ["a", "b"],
    send: (peer, read) => Boolean(reads.set(read.shard, { ...read, peer })),
    hurry() {},
    progress: { add() {}, delete() {}, askSoon() {} },
    deliver: ({ text }) => events.push(text),
    missed: () => events.push("missed"),
  });
  const respond = (shard, fields = {}, ...texts) => {
    const { id, after } = reads.get(shard);
    reads.delete(shard);
    for (const text of texts) follower.onMessage(id, { text });
    const sequence = after + 10;
    follower.onResponse({
      id,
      outcome: "leader",
      sequence,
      index: sequence,
      layoutVersion: 0,
      era: 1,
      quietMs: 0,
      ...fields,
    });
    follower.sweep();
  };
  follower.start();
  for (const shard of started) respond(shard);
  return { clock, follower, known, reads, events, respond };
}

test("a child is read from the entry at which its parent has split", () => {
  const { reads, respond } = following();
  respond(1, { layoutVersion: 4 });
  expect([reads.has(2), reads.get(3).after]).toEqual([false, 20]);
});

test("a merged shard is not read before the last messages of its child", () => {
  const { reads, events, respond } = following();
  respond(0, { layoutVersion: MERGED });
  expect([...reads.keys()]).toEqual([1]);
  respond(1, { layoutVersion: MERGED }, "last");
  expect([[...reads.keys()], events]).toEqual([[0], ["last"]]);
});

test("a child that is destroyed before it was read to its end counts as a loss", () => {
  const { known, reads, events, respond } = following();
  respond(0, { layoutVersion: MERGED });
  known.layoutVersion = MERGED;
  for (let tries = 0; tries < 20 && reads.has(1); tries++) respond(1, { outcome: "refused" });
  expect([events, reads.get(0).mode]).toEqual([["missed"], "start"]);
});

test("messages that the leader lacks are fetched from another replica", () => {
  const { reads, events, respond } = following();
  while (reads.get(0).peer === "a" && events.length === 0) respond(0, { outcome: "gap" });
  respond(0, { outcome: "follower" }, "kept");
  expect(events).toEqual(["kept"]);
});

test.each([
  [100, ["missed"]],
  [60_000, []],
])("a shard that starts late and was quiet for %i ms reports %j", async (quietMs, expected) => {
  const { clock, follower, events, respond } = following([0]);
  await clock.runFor(1_000);
  follower.sweep();
  await clock.runFor(500);
  respond(1, { quietMs });
  expect(events).toEqual(expected);
});
