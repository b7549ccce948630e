/** The parts of cross-shard execution on one shard: holds, and steps that are replayed. */
import { expect, test } from "vitest";
import { SHARD_COMMANDS } from "../../../../src/execution/commands/command-table.ts";
import { bootNonce, logIndex, nodeId } from "../../../../src/foundation/base/ids.ts";
import { STORED_SINCE } from "../../../../src/foundation/base/stored-versions.ts";
import { CacheMachine } from "../../../../src/storage/shard/cache-machine.ts";
import { packCopy, unpackCopy } from "../../../../src/storage/shard/cross-shard/key-copy.ts";
import { createScratch, loadCopy } from "../../../../src/storage/shard/cross-shard/scratch.ts";
import { runStep } from "../../../../src/storage/shard/transactions/step.ts";
import { VOTE } from "../../../../src/storage/shard/transactions/two-phase-ops.ts";
import { NEWEST_RULES } from "../../../support/entry-rules.ts";
import { setCommand } from "../shard-driver.ts";

function createShard() {
  const machine = new CacheMachine({}, null, undefined, SHARD_COMMANDS);
  let index = 0;
  const apply = (command, atMs = 1_000, limits = NEWEST_RULES) => {
    const sequence = index++;
    const sent = { session: Math.min(sequence, 1), sequence, lowWater: 1, command };
    return machine.apply(logIndex(index), atMs, [sent], limits)[0];
  };
  apply({ type: "open-session", node: nodeId("00000000000000aa"), boot: bootNonce("00000000000000bb") });
  return { machine, apply };
}

const idOf = (sequence: number) => ({ shard: 7, session: 1, sequence });
const call = (...args: string[]) => ({ type: "call", args });
const replayed = (...args: string[]) => ({ command: call(...args), query: null, seed: 5 });
const hold = (...keys: string[]) => ({ command: { type: "hold", keys, isDeciding: false }, query: null });
const prepare = (number: number, steps, conditions = []) => ({
  type: "prepare",
  id: idOf(number),
  waits: false,
  predicts: false,
  steps,
  conditions,
});
const end = (number: number) => ({ type: "end", id: idOf(number), commits: true });

test("a part sees the keys that its conditions saw, even if they expire before its end", () => {
  const { machine, apply } = createShard();
  apply(call("rpush", "list", "a"));
  apply({ type: "expire", key: "list", ttlMs: 100, condition: "always" });
  expect(apply(prepare(1, [replayed("rpush", "list", "b")], [{ key: "list", version: 1 }]))).toBe(VOTE.yes);
  apply(end(1), 5_000);
  expect(machine.query({ type: "exists", keys: ["list"] }, null)).toBe(0);
});

test.each([
  { version: STORED_SINCE.partsAtVote, expiresAtMs: 9_000 },
  { version: STORED_SINCE.partsAtVote - 1, expiresAtMs: 13_000 },
])(
  "in version $version, a TTL of a part that ends late runs until $expiresAtMs",
  ({ version, expiresAtMs }) => {
    const { machine, apply } = createShard();
    const rules = { ...NEWEST_RULES, version };
    apply(
      prepare(1, [{ command: setCommand("link", "token", { ttlMs: 8_000 }), query: null }]),
      1_000,
      rules,
    );
    apply(end(1), 5_000, rules);
    expect(machine.nextExpiryMs()).toBe(expiresAtMs);
  },
);

test("a copy keeps the deadlines of hash fields, whatever the wall clocks say", () => {
  const { machine, apply } = createShard();
  machine.clockMarks = { atMs: 0, epochMs: 1_000_000, nodes: [] };
  apply(call("hset", "hash", "short", "1", "long", "2"));
  apply({ ...call("hpexpire", "hash", "500", "fields", "1", "short"), atMs: 1_001_000 });
  machine.clockMarks = { atMs: 0, epochMs: 9_000_000, nodes: [] };
  const fieldsAt = (machineMs: number) => {
    const scratch = createScratch({ commands: SHARD_COMMANDS }, 77_000_000, NEWEST_RULES.version);
    loadCopy(scratch, "hash", unpackCopy(packCopy(machine.copyOfKey("hash", machineMs), 1_000)));
    return runStep({ shard: scratch }, { command: null, query: call("hlen", "hash") }, 0);
  };
  expect([fieldsAt(1_499), fieldsAt(1_500)]).toEqual([2, 1]);
});

test("a prepared part is applied although the shard has filled up since", () => {
  const { machine, apply } = createShard();
  apply(call("sadd", "from", "a"));
  apply(prepare(1, [replayed("sunionstore", "to", "from"), replayed("pfadd", "counted", "a")]));
  apply(end(1), 1_000, { ...NEWEST_RULES, bytesMax: 0, keysMax: 0 });
  expect(machine.entryCount).toBe(3);
});

test("a replayed step draws the same members in any entry", () => {
  const left = [1_000, 2_000].map((atMs) => {
    const { machine, apply } = createShard();
    apply(call("sadd", "set", ..."abcdefghijklmnop"));
    apply({ type: "transaction", conditions: [], steps: [replayed("spop", "set", "8")] }, atMs);
    return machine.query(call("smembers", "set"), null);
  });
  expect(left[0]).toEqual(left[1]);
});

test("a hold keeps its place before later writes, and takes further keys only if they are free", () => {
  const { machine, apply } = createShard();
  apply(prepare(1, [hold("a")]));
  apply(call("rpush", "a", "later"));
  expect(
    apply(prepare(1, [hold("a"), replayed("rpush", "a", "first"), replayed("rpush", "b", "first")])),
  ).toBe(VOTE.yes);
  apply(prepare(2, [hold("c")]));
  expect(apply(prepare(2, [hold("c"), replayed("rpush", "b", "second")]))).toBe(VOTE.claimed);
  apply(end(1));
  expect(machine.query(call("lrange", "a", "0", "-1"), null)).toEqual(["first", "later"]);
  expect(machine.hasTransactions).toBe(false);
});
