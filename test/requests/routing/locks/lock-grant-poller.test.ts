import { expect, test } from "vitest";
import { LockGrantPoller } from "../../../../src/requests/routing/locks/lock-grant-poller.ts";
import { VirtualClock } from "../../../../src/sim/virtual-clock.ts";

test("a ticket that waits after all were dropped asks at once", () => {
  const queries = [];
  const shards = {
    group: () => ({ isLeader: true }),
    read: (_shard, _query, request) => queries.push(request),
  };
  const news = new LockGrantPoller(
    0,
    { self: "self", boot: "boot", shards },
    new VirtualClock().process(),
    () => {},
  );
  const listener = { granted() {}, dropped() {} };
  news.add(1, listener);
  news.expect(1);
  news.dropAll();
  news.delete(1);
  news.onReply(queries[0], []);
  news.add(2, listener);
  news.expect(2);
  expect(queries.map(({ query }) => query.probe)).toEqual([1, 2]);
});
