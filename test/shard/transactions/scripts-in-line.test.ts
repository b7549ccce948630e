/** Scripts and functions among the claims of transactions. Entries without limits keep the results of release 0.2.0. */

import { describe, expect, it } from "vitest";
import { logIndex, shardId } from "../../../src/base/ids.ts";
import { LateResult } from "../../../src/base/late-result.ts";
import { sha1 } from "../../../src/base/sha1.ts";
import { SHARD_COMMANDS } from "../../../src/commands/command-table.ts";
import { LuaScripts } from "../../../src/scripts/lua-scripts.ts";
import { CacheMachine } from "../../../src/shard/cache-machine.ts";
import { type EntryRules, UNVERSIONED_RULES, unlimitedRules } from "../../../src/shard/current-entry.ts";
import type { LogOp } from "../../../src/shard/log-op.ts";
import { FAULTS, type Reply } from "../../../src/shard/reply.ts";
import type { SingleOp } from "../../../src/shard/transactions/step.ts";
import { VOTE } from "../../../src/shard/transactions/two-phase-ops.ts";
import { NEWEST_RULES } from "../../support/entry-rules.ts";
import { SCRIPT_ORDER } from "../../support/script-order.ts";
import { BOOT, NODE, setCommand } from "../shard-driver.ts";

const MOVE = "redis.call('DECR', KEYS[1]) return redis.call('INCR', 'to')";
const LIBRARY = `#!lua name=bank\nredis.register_function('move', function(KEYS) ${MOVE} end)`;
const order = { ...SCRIPT_ORDER, keys: ["from"], shard: 0, shardCount: 1 };
const script = { type: "run-script", source: MOVE, order: { ...order, name: sha1(MOVE) } } as const;
const increment = (key: string): SingleOp => ({ type: "increment", key, by: 1 });

function openShard(limits: EntryRules, options = {}) {
  const machine = new CacheMachine(options, null, new LuaScripts(() => shardId(0)), SHARD_COMMANDS);
  let index = 0;
  const run = (command: LogOp): { value: Reply | undefined } => {
    const [reply] = machine.apply(
      logIndex(++index),
      1_000,
      [{ session: 1, sequence: index, lowWater: 1, command }],
      limits,
    );
    const answer = {
      value: reply instanceof LateResult ? undefined : reply,
      settled: (value: Reply) => void Object.assign(answer, { value }),
    };
    if (reply instanceof LateResult) reply.listen(answer);
    return answer;
  };
  run({ type: "open-session", node: NODE, boot: BOOT });
  return { run, get: (key: string) => machine.query({ type: "get", key }, null) };
}

const idOf = (sequence: number) => ({ shard: shardId(0), session: 7, sequence });
const end = (sequence: number, commits = true): LogOp => ({ type: "end", id: idOf(sequence), commits });

function prepare(sequence: number, command: SingleOp): LogOp {
  return {
    type: "prepare",
    id: idOf(sequence),
    waits: true,
    predicts: false,
    steps: [{ command, query: null }],
    conditions: [],
  };
}

describe("with a write to its undeclared key queued behind it", () => {
  it.each<[string, readonly LogOp[], readonly LogOp[]]>([
    ["a script", [script], []],
    ["a function", [{ type: "call-function", order: { ...order, name: "move" } }], []],
    [
      "a script in MULTI",
      [{ type: "transaction", steps: [{ command: script, query: null }], conditions: [] }],
      [],
    ],
    ["a script in MULTI over several shards", [prepare(2, script)], [end(2)]],
  ])("%s is applied whole, and in its turn", (_, first, last) => {
    const { run, get } = openShard(NEWEST_RULES);
    run({ type: "change-libraries", removed: [], added: [LIBRARY], replaces: false });
    run(prepare(1, increment("other")));
    for (const command of first) run(command);
    const behind = run(increment("to"));
    for (const command of [end(1), ...last]) run(command);
    expect([get("from"), get("to"), behind.value]).toEqual(["-1", "2", 2]);
  });

  it("a script of cluster version 2 stops where release 0.2.0 does", () => {
    const { run, get } = openShard(UNVERSIONED_RULES);
    for (const command of [prepare(1, increment("other")), script, increment("to"), end(1)]) run(command);
    expect([get("from"), get("to")]).toEqual(["-1", "1"]);
  });
});

it("a prepared script protects all keys of its shard from eviction", () => {
  const { run, get } = openShard(NEWEST_RULES);
  const version = run(setCommand("watched", "v")).value as number;
  const evict = { type: "evict", reason: "memory", items: [{ key: "watched", version }] } as const;
  run(prepare(1, script));
  run(evict);
  expect(get("watched")).toBe("v");
  run(end(1));
  run(evict);
  expect(get("watched")).toBeNull();
});

it.each([
  [NEWEST_RULES, FAULTS["transaction-ended"]],
  [UNVERSIONED_RULES, VOTE.no],
])("a part that is ended while it waits blames its conditions only in cluster version 2", (limits, vote) => {
  const { run } = openShard(limits);
  run(prepare(1, increment("key")));
  const waiting = run(prepare(2, increment("key")));
  run(end(2, false));
  expect(waiting.value).toBe(vote);
});

describe("at the limit on the keys of a shard", () => {
  it("a part that would add a key is refused before the decision", () => {
    const { run } = openShard(NEWEST_RULES, { keysMax: 1 });
    run(increment("first"));
    expect(run(prepare(1, increment("second"))).value).toBe(FAULTS["shard-full"]);
  });

  it("a prepared part is applied although other writes have filled the shard", () => {
    const { run, get } = openShard(NEWEST_RULES, { keysMax: 1 });
    for (const command of [prepare(1, increment("prepared")), increment("other"), end(1)]) run(command);
    expect([get("prepared"), get("other")]).toEqual(["1", "1"]);
  });

  it("cluster version 4 refuses the step after the decision", () => {
    const { run } = openShard(unlimitedRules(4), { keysMax: 1 });
    run(increment("first"));
    expect([run(prepare(1, increment("second"))).value, run(end(1)).value]).toEqual([
      VOTE.yes,
      [FAULTS["shard-full"]],
    ]);
  });
});
