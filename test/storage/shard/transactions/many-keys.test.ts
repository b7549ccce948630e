/** A transaction with very many keys reports its progress, which keeps its node from being taken for dead. */
import { expect, test, vi } from "vitest";
import { resolveCacheOptions } from "../../../../src/storage/shard/options.ts";
import { NO_COMPONENTS, ShardState } from "../../../../src/storage/shard/shard-state.ts";
import { runSteps } from "../../../../src/storage/shard/transactions/step.ts";
import { NEWEST_RULES } from "../../../support/entry-rules.ts";

test("each step with 10,000 keys is reported", () => {
  const onProgress = vi.fn();
  const shard = new ShardState(resolveCacheOptions({ onProgress }), () => NO_COMPONENTS);
  const keys = Array.from({ length: 10_000 }, (_, at) => `key${at}`);
  shard.beginEntry(NEWEST_RULES);
  runSteps(shard, Array(5).fill({ command: { type: "delete", keys }, query: null }), 1);
  expect(onProgress).toHaveBeenCalledTimes(5);
});
