/** What a cursor asks of its adapter when replicas fail and shards merge. */
import { expect, test } from "vitest";
import { LogCursor, ShardCursor } from "../../../src/requests/cursor/log-cursor.ts";
import { ReplicaRoutes } from "../../../src/requests/cursor/replica-routes.ts";
import { VirtualClock } from "../../../src/sim/virtual-clock.ts";

/** Follows one shard, whose replicas are a, b and c. `events` lists the nodes that were attached, and the losses. */
function following(adapter = {}) {
  const [clock, events] = [new VirtualClock(), []];
  const log = new LogCursor(clock, new ReplicaRoutes({ clock, replicas: () => ["a", "b", "c"] }), {
    attach: (_, node) => events.push(node) > 0,
    detach() {},
    lost({ shard }) {
      events.push(`lost ${shard}`);
      log.delete(shard);
    },
    ...adapter,
  });
  const cursor = log.add(new ShardCursor(0));
  log.connect(cursor);
  return { clock, events, log, cursor };
}

test("a shard fails over at once, then after pauses, and not after the cursor has closed", async () => {
  const { clock, events, log, cursor } = following();
  for (const leader of ["c", null, null, null]) log.failed(cursor, leader);
  expect(events.splice(0)).toEqual(["a", "c", "b", "c"]);
  await clock.runFor(200);
  log.failed(cursor);
  log.close();
  log.connect(log.add(new ShardCursor(1)));
  await clock.runFor(1_000);
  expect(events).toEqual(["a"]);
});

test("a position is lost only when each replica lacks it, or has failed after the wait", async () => {
  const { clock, events, log, cursor } = following({ gapWaitMs: 100 });
  log.lacks(cursor);
  log.failed(cursor);
  await clock.runFor(100);
  log.failed(cursor);
  log.lacks(cursor);
  expect(events).toEqual(["a", "c", "b", "c", "lost 0"]);
});

test("a parent delivers nothing beyond a merge until its child has ended", () => {
  const { log, cursor } = following();
  const delivered = [];
  log.merged(cursor, { child: 1, position: 5, endChild: () => delivered.includes("child") });
  for (const position of [5, 6, 7]) log.inOrder(cursor, position, () => delivered.push(position));
  log.completeMerges();
  delivered.push("child");
  log.completeMerges();
  expect(delivered).toEqual([5, "child", 6, 7]);
});

test("a merged child that no replica serves is lost", async () => {
  const { clock, events, log, cursor } = following({ attach: ({ shard }) => shard === 0 });
  log.connect(log.add(new ShardCursor(1)));
  await clock.runFor(10_000);
  expect(events).toEqual([]);
  log.merged(cursor, { child: 1, position: 5, endChild: () => false });
  await clock.runFor(6_000);
  expect(events).toEqual(["lost 1"]);
});
