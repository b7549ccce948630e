import { expect, test } from "vitest";
import { GroupSplits } from "../../../src/consensus/host/group-splits.ts";

test("a parent is released by its child's first checkpoint, however long that takes under writes", () => {
  const clock = { now: 0, nowMs: () => clock.now, setTimer: () => {} };
  const stored = { index: 0 };
  const raft = { applied: 6, leader: "a" };
  const takeCheckpoint =
    (applied = raft.applied) =>
    () =>
      stored.index >= applied;
  const child = { raft, takeCheckpoint, requestCheckpoint: () => {} };
  const configuration = { voters: ["a"], votersOutgoing: [], learners: [] };
  const groups = new Map([
    [1, { raft: { committedMetadata: (index) => ({ index, term: 1, configuration }) } }],
  ]);
  const host = {
    durable: true,
    failedGroups: new Set(),
    get: (group) => groups.get(group),
    tombstone: () => undefined,
    enterGeneration: () => true,
  };
  const splits = new GroupSplits(host, clock, (group) => groups.set(group, child));
  splits.found(1, 5, 2, 0, () => null);
  for (; clock.now < 60_000; clock.now += 1_000, raft.applied++) splits.tick();
  expect(splits.keepsLog(1)).toBe(true);
  stored.index = 6;
  splits.tick();
  expect(splits.keepsLog(1)).toBe(false);
});
