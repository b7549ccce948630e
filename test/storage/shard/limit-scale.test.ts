/** A shard with a larger share of the keys has larger limits. */
import { expect, test } from "vitest";
import { SCRIPTS_KEPT_MAX } from "../../../src/foundation/base/limits.ts";
import { ChangeHistory } from "../../../src/storage/shard/change-history.ts";
import { ScriptStore } from "../../../src/storage/shard/scripts/script-store.ts";
import { fleet } from "../../control/reshard/split-fleet.ts";
import { ShardDriver } from "./shard-driver.ts";

test("a history keeps its newest changes when its scale changes", () => {
  const history = new ChangeHistory(4, 1_000, 0);
  const record = (count) => {
    for (let left = count; left > 0; left--) history.record("put", `key-${history.lastRevision + 1}`, "");
  };
  const keysAfter = (revision) => history.since(revision).map(({ key }) => key);
  record(6);
  history.scaleTo(2);
  record(4);
  expect(keysAfter(2)).toEqual([3, 4, 5, 6, 7, 8, 9, 10].map((revision) => `key-${revision}`));
  history.scaleTo(1);
  expect([history.since(5), keysAfter(6)]).toEqual(["compacted", ["key-7", "key-8", "key-9", "key-10"]]);
});

test("sessions and scripts follow the scale of the entry", () => {
  const driver = new ShardDriver({ sessionsMax: 2 }).upgrade();
  driver.rules = { ...driver.rules, limitScale: 4 };
  for (let count = 0; count < 20; count++) driver.open();
  expect(driver.machine.sessionCount).toBe(8);

  const scripts = new ScriptStore();
  for (let at = 0; at < 3 * SCRIPTS_KEPT_MAX; at++) scripts.add(`name-${at}`, "return 1", 2);
  expect(scripts.records()).toHaveLength(2 * SCRIPTS_KEPT_MAX);
});

test("one shard takes as many writes at once as sixteen, and keeps as many changes", async () => {
  const { cluster, node } = await fleet(1, { machines: 1, options: { shards: 1 } });
  await cluster.settle(Promise.all(Array.from({ length: 70_000 }, (_, at) => node.cache.put(`${at}`, ""))));
  const { cache } = node.shards.machine(0);
  expect(cache.changesSince(cache.revision - 16 * 1_024)).toHaveLength(16 * 1_024);
});
