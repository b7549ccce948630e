import { expect, test } from "vitest";
import { isComplete } from "../../cli/local/local-view.ts";

test("the cluster is not announced while a member that has joined is not ready yet", () => {
  const status = {
    replicationFactor: 3,
    shardCount: 1,
    members: [{ state: "alive" }, { state: "alive" }],
    shards: [{ leader: "a", voters: ["a", "b"], learners: [], joint: false }],
  };
  expect(isComplete([{ state: "ready" }, { state: "starting" }], status)).toBe(false);
  expect(isComplete([{ state: "ready" }, { state: "ready" }], status)).toBe(true);
});
