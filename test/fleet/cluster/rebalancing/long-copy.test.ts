import { expect, test } from "vitest";
import { EMPTY_CONFIGURATION } from "../../../../src/consensus/raft/configuration.ts";
import { nextShardStep } from "../../../../src/fleet/cluster/rebalancing/shard-steps.ts";

const level = { match: 9, next: 10, state: "replicate", recentActive: true, learner: false, inStep: false };

test.each([
  ["is slow", "alive", 1, "wait"],
  ["is not the preferred one", "alive", 0, "wait"],
  ["leaves", "draining", 0, "transfer"],
])("during a long copy, the step of a leader that %s (%s, rank %d) is to %s", (_, state, rank, type) => {
  const situation = {
    self: "a",
    configuration: { ...EMPTY_CONFIGURATION, voters: ["a", "b", "c"] },
    progress: new Map([
      ["b", level],
      ["c", { ...level, match: 0, state: "snapshot" }],
    ]),
    lastIndex: 9,
    commit: 9,
    transferee: null,
    wanted: ["b", "a", "c"],
    memberStates: { get: (node) => (node === "a" ? state : "alive") },
    leaderRank: (node) => (node === "a" ? rank : 0),
  };
  expect(nextShardStep(situation)).toEqual({ type: "transfer", to: "b" });
  expect(nextShardStep({ ...situation, hasLongCopy: true }).type).toBe(type);
});
