/** What programs that watch are told, and what those inside a node are. */

import { expect, test } from "vitest";
import { nameIn } from "../../../src/foundation/base/databases.ts";
import { shardId } from "../../../src/foundation/base/ids.ts";
import { TransitBudget } from "../../../src/foundation/scheduler/transit-budget.ts";
import { ShardMap } from "../../../src/foundation/sharding/shard-map.ts";
import { VirtualClock } from "../../../src/sim/virtual-clock.ts";
import type { Change } from "../../../src/storage/shard/change.ts";
import { NO_MERGES } from "../../../src/storage/shard/merge/merge-state.ts";
import { NO_SPLITS } from "../../../src/storage/shard/split/split-state.ts";
import { type WatchDeps, Watches } from "../../../src/streams/changes/watches.ts";

const SHARD = shardId(0);

test("programs hear of database 0 alone, and sinks of all", async () => {
  const surroundings = {
    clock: { nowMs: () => 0, defer: (callback: () => void) => setImmediate(callback) },
    shards: {
      machine: () => ({
        cache: { revision: 0, splitter: { state: NO_SPLITS }, merger: { state: NO_MERGES } },
      }),
      canReadLocally: () => true,
      group: () => ({ raft: { self: "a", configuration: { voters: ["a"] } } }),
    },
    backlogs: new TransitBudget(new VirtualClock()),
    progress: { add() {}, delete() {} },
    clusterId: () => null,
    replicas: () => [],
    shardMap: () => new ShardMap({ shardCount: 1 }, () => 0),
  };
  const watches = new Watches(surroundings as unknown as WatchDeps);
  const heard: string[] = [];
  watches.flowTo({ changed: ({ revision }) => void heard.push(`${revision}`), ended: () => {} });
  const watch = watches.watch("");
  const changes: readonly Pick<Change, "type" | "key">[] = [
    { type: "delete", key: nameIn(1, "a") },
    { type: "clear", key: nameIn(1, "") },
    { type: "delete", key: "a" },
    { type: "clear", key: "" },
  ];
  for (const [at, change] of changes.entries())
    watches.onLocalChange(SHARD, { ...change, revision: at + 1, value: null });
  watches.finish();
  const told: number[] = [];
  for await (const { revision } of watch) told.push(revision);
  expect(told).toEqual([3, 4]);
  expect(heard).toEqual(["1", "2", "3", "4"]);
});
