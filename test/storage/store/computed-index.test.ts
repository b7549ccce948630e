/** What a shard does for load guards, tag marks and tag records. */

import { expect, test } from "vitest";
import { guardKeyOf, TAG_MARK_MS, tagScoreOf } from "../../../src/foundation/base/computed-keys.ts";
import { logIndex } from "../../../src/foundation/base/ids.ts";
import type { CacheMachine } from "../../../src/storage/shard/cache-machine.ts";
import { TagWalk } from "../../../src/storage/shard/tag-walk.ts";
import { SortedSet } from "../../../src/storage/store/collections/sorted-set.ts";
import { ENGINE_COSTS } from "../../../src/storage/store/memory-cost.ts";
import { NEWEST_RULES } from "../../support/entry-rules.ts";
import { recordEffects } from "../../support/replicated-effects.ts";
import { drained, restored, ShardDriver, setCommand } from "../shard/shard-driver.ts";

const LIMITS = { ...NEWEST_RULES, bytesMax: 2 ** 40, keysMax: 2 ** 40 };
const GUARD = guardKeyOf("k");

/** Applies `command` in an entry of cluster version 3. */
function applyMetered(machine: CacheMachine, { session, nowMs }: ShardDriver, command) {
  const sent = { session, sequence: 100, lowWater: 100, command };
  machine.apply(logIndex(machine.appliedIndex + 1), nowMs, [sent], LIMITS);
}

function copyOf({ machine }: ShardDriver): CacheMachine {
  return restored(drained(machine.beginSnapshot()));
}

test.each([
  setCommand("k", "v"),
  { type: "delete", keys: ["k"] },
  { type: "get-delete", key: "k" },
  { type: "expire", key: "k", ttlMs: 0, condition: "always" },
  { type: "call", args: ["RPUSH", "k", "v"] },
])(
  "$type removes the guard from cluster version 3 on, also after a snapshot and on replicas of Redis",
  (command) => {
    const shard = new ShardDriver();
    shard.set(GUARD, "missing");
    const copy = copyOf(shard);
    const takeEffects = recordEffects(copy);
    applyMetered(copy, shard, command);
    expect(copy.query({ type: "get", key: GUARD }, null)).toBeNull();
    expect(takeEffects()).toContainEqual({ database: 0, args: ["DEL", GUARD] });
    shard.run(command);
    expect(shard.get(GUARD)).toBe("missing");
  },
);

test("a replica that begins with a snapshot vouches for absent marks only since then", () => {
  const shard = new ShardDriver();
  shard.set("tag-mark:a", "", { ttlMs: TAG_MARK_MS });
  shard.nowMs += 500;
  shard.set("other", "");
  const ages = (machine: CacheMachine) =>
    ["tag-mark:a", "tag-mark:b"].map((key) => machine.query({ type: "tag-age", key }, shard.nowMs + 20));
  expect(ages(shard.machine)).toEqual([520, TAG_MARK_MS]);
  expect(ages(copyOf(shard))).toEqual([520, 20]);
});

test("the walk over tag records leaves out users' members, equal scores, and a record that is being restored", () => {
  const shard = new ShardDriver();
  const [one, two, last] = [tagScoreOf(0, 0), tagScoreOf(0, 1 << 20), tagScoreOf(2 ** 32 - 17, 2 ** 32 - 1)];
  shard.run({ type: "call", args: ["ZADD", "tag:a", "5", "user", one, "a", two, "b", two, "c", last, "d"] });
  const value = new SortedSet(1);
  value.set("restored", Number(one));
  shard.run({ type: "restore", key: "tag:b", value, from: 0, ttlMs: 0, overwrites: true });
  const walked = (nowMs: number) => {
    const walk = new TagWalk(shard.machine.computed);
    const members = [];
    while (!walk.isDone) walk.take(2, nowMs, members);
    return members.map(({ key }) => key);
  };
  expect(walked(shard.nowMs)).toEqual(["a", "d"]);
  expect(walked(shard.nowMs + 3_600_000)).toEqual(["a", "d", "restored"]);
  expect(shard.machine.computed.pinned(ENGINE_COSTS)).toEqual({
    entries: 2,
    bytes: shard.machine.accountedBytes,
  });
});
