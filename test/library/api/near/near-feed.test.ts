import { expect, test, vi } from "vitest";
import { NearFeed } from "../../../../src/library/api/near/near-feed.ts";

test("a split ends a feed that has been asked for a child before the children below it", () => {
  const end = vi.fn();
  const source = {
    clock: { nowMs: () => 0 },
    router: { shardMap: { ids: [0, 1] } },
    watches: { flowTo: () => ({ end, isLive: () => true }) },
  };
  const feed = new NearFeed(source, "", () => {});
  feed.sourceChanged(0, "elsewhere");
  feed.shard(7);
  feed.resharded();
  expect([feed.isOpen, feed.shard(0).isFresh, end.mock.calls.length]).toEqual([false, false, 1]);
});
