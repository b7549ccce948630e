/** The version in a log entry decides its results, whatever else the replica has applied. */
import { expect, test } from "vitest";
import { BatchBuilder } from "../../../src/consensus/host/batch-builder.ts";
import { ScriptShardApi } from "../../../src/execution/scripts/script-shard-api.ts";
import { CLUSTER_VERSION_MAX } from "../../../src/foundation/base/cluster-version.ts";
import { ByteWriter } from "../../../src/foundation/encoding/byte-writer.ts";
import { createScratch } from "../../../src/storage/shard/cross-shard/scratch.ts";
import { unlimitedRules } from "../../../src/storage/shard/current-entry.ts";
import { SYNTAX_ERROR } from "../../../src/storage/shard/execution/arguments.ts";
import { decodeBatch, encodeRules } from "../../../src/storage/shard-codec/log-op-codec.ts";
import { SCRIPT_ORDER } from "../../support/script-order.ts";
import { outside, ShardDriver } from "./shard-driver.ts";

const call = (line) => ({ type: "call", args: line.split(" ") });

function shardAt(version) {
  const shard = new ShardDriver().upgrade();
  shard.run(call("zadd a 5 x inf y 0 z"));
  shard.run(call("sadd b x w"));
  shard.rules = unlimitedRules(version);
  return shard;
}

test("the codec passes the version on, and refuses one that it does not know", () => {
  const decoded = (version) => {
    const writer = new ByteWriter();
    encodeRules(writer, unlimitedRules(version));
    return decodeBatch(new BatchBuilder().finish(1, writer.view())).rules.version;
  };
  expect([3, 4].map(decoded)).toEqual([3, 4]);
  for (const version of [2, CLUSTER_VERSION_MAX + 1])
    expect(() => decoded(version)).toThrow(`cluster version ${version}`);
});

test.each([2, 3, 4])("a script has the version %i of its entry", (version) => {
  const api = new ScriptShardApi(createScratch({}, 0, version), SCRIPT_ORDER);
  expect([api.entry.allows(version), api.entry.allows(version + 1)]).toEqual([true, false]);
});

// The results are those of Redis 8.8.
test.each([
  ["zunionstore to 2 a b aggregate count", "w 1 y 1 z 1 x 2"],
  ["zunionstore to 2 a b weights 2 0.5 aggregate count", "w 0.5 y 2 z 2 x 2.5"],
  ["zinterstore to 2 a b weights inf -inf aggregate count", "x 0"],
])("%s needs version 4", (line, members) => {
  expect(shardAt(3).run(call(line))).toBe(SYNTAX_ERROR);
  const shard = shardAt(4);
  shard.run(call(line));
  expect(shard.machine.query(call("zrange to 0 -1 withscores"), null).flat().join(" ")).toBe(members);
});

test("a precomputed result is not used in an entry that lacks its option", () => {
  const shard = shardAt(3);
  shard.run(call(`sadd b ${Array.from({ length: 20_000 }, (_, at) => `m${at}`).join(" ")}`));
  const union = call("zunionstore to 2 a b aggregate count");
  shard.machine.prepare(shard.machine.appliedIndex + 1, shard.nowMs, [outside(union)], () => false);
  expect(shard.run(union)).toBe(SYNTAX_ERROR);
});

test("a leader that has not seen the upgrade replays a trial that has", () => {
  const shard = shardAt(3);
  const steps = [{ command: call("zunionstore to 2 a b aggregate count"), query: null, seed: 1 }];
  shard.run({ type: "transaction", steps, conditions: [] });
  expect(shard.machine.query(call("zcard to"), null)).toBe(4);
});
