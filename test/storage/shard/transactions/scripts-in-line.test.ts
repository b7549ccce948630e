/** Scripts and functions among the claims of transactions. Entries without limits keep the results of release 0.2.0. */

import { beforeEach, describe, expect, it } from "vitest";
import { SHARD_COMMANDS } from "../../../../src/execution/commands/command-table.ts";
import { LuaScripts } from "../../../../src/execution/scripts/lua-scripts.ts";
import { logIndex, shardId } from "../../../../src/foundation/base/ids.ts";
import { LateResult } from "../../../../src/foundation/base/late-result.ts";
import { ByteWriter } from "../../../../src/foundation/encoding/byte-writer.ts";
import { CacheMachine } from "../../../../src/storage/shard/cache-machine.ts";
import {
  type EntryRules,
  UNVERSIONED_RULES,
  unlimitedRules,
} from "../../../../src/storage/shard/current-entry.ts";
import type { LogOp } from "../../../../src/storage/shard/log-op.ts";
import { FAULTS, type Reply } from "../../../../src/storage/shard/reply.ts";
import type { SingleOp } from "../../../../src/storage/shard/transactions/step.ts";
import { VOTE } from "../../../../src/storage/shard/transactions/two-phase-ops.ts";
import {
  decodeSnapshotChunk,
  encodeSnapshotChunk,
} from "../../../../src/storage/shard-codec/snapshot-codec.ts";
import { NEWEST_RULES } from "../../../support/entry-rules.ts";
import { lowerFormerKeyLimit } from "../../../support/former-key-limit.ts";
import { sha1 } from "../../../support/script-name.ts";
import { SCRIPT_ORDER } from "../../../support/script-order.ts";
import { BOOT, drained, NODE, setCommand } from "../shard-driver.ts";

const MOVE = "redis.call('DECR', KEYS[1]) return redis.call('INCR', 'to')";
const LIBRARY = `#!lua name=bank\nredis.register_function('move', function(KEYS) ${MOVE} end)`;
const order = { ...SCRIPT_ORDER, keys: ["from"], shard: 0, shardCount: 1 };
const script = { type: "run-script", source: MOVE, order: { ...order, name: sha1(MOVE) } } as const;
const increment = (key: string): SingleOp => ({ type: "increment", key, by: 1 });

function openShard(limits: EntryRules, options = {}) {
  const create = () => new CacheMachine(options, null, new LuaScripts(() => shardId(0)), SHARD_COMMANDS);
  let machine = create();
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
  return {
    run,
    get: (key: string) => machine.query({ type: "get", key }, null),
    waits: (key: string) => machine.hasToWait({ type: "get", key }),
    last: () => ({ session: 1, sequence: index }),
    /** Continues on a replica that has received a snapshot. */
    restore(): void {
      const copy = create();
      const writer = new ByteWriter(256);
      const sink = copy.beginRestore();
      for (const chunk of drained(machine.beginSnapshot())) {
        encodeSnapshotChunk(writer, chunk);
        sink.write(decodeSnapshotChunk(writer.copy()));
      }
      sink.finish();
      expect(copy.digest()).toBe(machine.digest());
      machine = copy;
    },
  };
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
  ])("%s of cluster version 4 is applied whole, and in its turn", (_, first, last) => {
    const { run, get } = openShard(unlimitedRules(4));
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

describe("at the former limit on the keys of a shard", () => {
  beforeEach(() => lowerFormerKeyLimit(1));

  it("a part that would add a key is refused before the decision", () => {
    const { run } = openShard(unlimitedRules(9));
    run(increment("first"));
    expect(run(prepare(1, increment("second"))).value).toBe(FAULTS["shard-full"]);
  });

  it("a prepared part is applied although other writes have filled the shard", () => {
    const { run, get } = openShard(unlimitedRules(9));
    for (const command of [prepare(1, increment("prepared")), increment("other"), end(1)]) run(command);
    expect([get("prepared"), get("other")]).toEqual(["1", "1"]);
  });

  it("cluster version 4 refuses the step after the decision", () => {
    const { run } = openShard(unlimitedRules(4));
    run(increment("first"));
    expect([run(prepare(1, increment("second"))).value, run(end(1)).value]).toEqual([
      VOTE.yes,
      [FAULTS["shard-full"]],
    ]);
  });
});

function evaluate(source: string, keys: string[], more = {}) {
  return { type: "run-script", source, order: { ...order, name: sha1(source), keys, ...more } } as const;
}

describe.each<[string, LogOp]>([
  ["a script", script],
  ["a function", { type: "call-function", order: { ...order, name: "move" } }],
  [
    "a script in MULTI",
    {
      type: "transaction",
      steps: [increment("runs"), script].map((command) => ({ command, query: null })),
      conditions: [],
    },
  ],
])("%s", (_, move) => {
  function withLocks(...keys: string[]) {
    const shard = openShard(NEWEST_RULES);
    shard.run({ type: "change-libraries", removed: [], added: [LIBRARY], replaces: false });
    for (const [at, key] of keys.entries()) shard.run(prepare(at + 1, increment(key)));
    return shard;
  }

  it("runs at once beside a transaction on other keys", () => {
    const { run, get } = withLocks("other");
    run(move);
    expect([get("from"), get("to")]).toEqual(["-1", "1"]);
  });

  it.each(["from", "to"])("waits for a lock on '%s', and keeps only its own keys waiting", (locked) => {
    const { run, get, waits } = withLocks(locked);
    const moved = run(move);
    const behind = run(increment("from"));
    expect([moved.value, behind.value, get("from"), get("to"), get("runs")]).toEqual([
      undefined,
      undefined,
      null,
      null,
      null,
    ]);
    expect([waits("from"), waits("other"), run(increment("other")).value]).toEqual([true, false, 1]);
    run(end(1));
    expect([behind.value, get("to")]).toEqual(locked === "from" ? [1, "1"] : [0, "2"]);
    expect(get("runs")).toBe(move.type === "transaction" ? "1" : null);
  });

  it("keeps its place when a later transaction has locked its undeclared key, also in a snapshot", () => {
    const { run, get, restore } = withLocks("from");
    for (const command of [move, setCommand("from", "later"), prepare(2, setCommand("to", "10")), end(1)]) {
      run(command);
      restore();
    }
    expect([get("from"), get("to")]).toEqual(["1", null]);
    run(end(2));
    expect([get("from"), get("to")]).toEqual(["later", "11"]);
  });

  it("does not wait for a command that waits behind it", () => {
    const { run, get } = withLocks("from");
    for (const command of [move, { type: "delete", keys: ["from", "to"] } as const, end(1)]) run(command);
    expect([get("from"), get("to")]).toEqual([null, null]);
  });
});

it("a script that meets a new lock in every run takes the whole shard in the end", () => {
  const { run, waits } = openShard(NEWEST_RULES);
  const keys = Array.from({ length: 12 }, (_, at) => `key${at}`);
  run(prepare(0, increment("key0")));
  const counted = run(
    evaluate("for _, key in ipairs(ARGV) do redis.call('INCR', key) end", [], { args: keys }),
  );
  let locks = 0;
  for (; counted.value === undefined; run(end(locks++))) {
    expect(waits("unrelated")).toBe(locks === 8);
    run(prepare(locks + 1, increment(`key${locks + 1}`)));
  }
  expect(locks).toBe(9);
});

it("a script that counts all keys waits for every transaction", () => {
  const { run, get } = openShard(NEWEST_RULES);
  run(prepare(1, increment("other")));
  run(evaluate("redis.call('SET', KEYS[1], redis.call('DBSIZE'))", ["size"]));
  run(end(1));
  expect(get("size")).toBe("1");
});

it("a chained script waits for its predecessor on other keys, instead of being refused", () => {
  const { run, get, last } = openShard(NEWEST_RULES);
  run(prepare(1, increment("from")));
  run(script);
  run(evaluate("redis.call('SET', KEYS[1], redis.call('GET', 'to'))", ["seen"], { after: last() }));
  run(end(1));
  expect(get("seen")).toBe("1");
});

it("a script is loaded at once beside a transaction", () => {
  const { run } = openShard(NEWEST_RULES);
  run(prepare(1, increment("other")));
  expect(run({ type: "load-script", name: sha1(MOVE), source: MOVE }).value).toBeNull();
});

describe("a blocked call", () => {
  const wait = { type: "wait", owner: BOOT, ticket: 1, args: ["blpop", "jobs", "0"] } as const;
  const endWait = { type: "end-waits", owner: BOOT, tickets: [1], givesBack: true } as const;

  it.each<[LogOp, Reply]>([
    [endWait, [null]],
    [{ type: "drop-waits", owner: BOOT, mayLive: false }, 1],
  ])("is ended at once beside a transaction on other keys", (ending, reply) => {
    const { run } = openShard(NEWEST_RULES);
    for (const command of [wait, prepare(1, increment("other"))]) run(command);
    expect(run(ending).value).toEqual(reply);
  });

  it("that waits for a lock is not overtaken by its end", () => {
    const { run, waits } = openShard(NEWEST_RULES);
    for (const command of [prepare(1, { type: "delete", keys: ["jobs"] }), wait]) run(command);
    const ended = run(endWait);
    expect([ended.value, waits("other")]).toEqual([undefined, false]);
    run(end(1));
    expect(ended.value).toEqual([null]);
  });
});

it("a read waits for no other read, and for a transaction only if that writes its key or the key expires", () => {
  const { run, waits } = openShard(NEWEST_RULES);
  const version = run({ ...setCommand("expiring", "v"), ttlMs: 1_000 }).value;
  const conditions = [
    { key: "watched", version: 0 },
    { key: "expiring", version },
  ];
  run({ ...prepare(1, increment("written")), conditions });
  run({ type: "ask", query: { type: "get-many", keys: ["written", "read"] } });
  run({
    type: "transaction",
    steps: [{ command: null, query: { type: "get", key: "read" } }],
    conditions: [],
  });
  run({ type: "ask", query: { type: "count" } });
  expect(["written", "expiring", "watched", "read"].map(waits)).toEqual([true, true, false, false]);
});
