/**
 * What one shard does in transactions over several: entries in, replies out, at once or later.
 */
// @tier main-compute

import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { SHARD_COMMANDS } from "../../../../src/execution/commands/command-table.ts";
import { logIndex, shardId } from "../../../../src/foundation/base/ids.ts";
import { LateResult } from "../../../../src/foundation/base/late-result.ts";
import { ByteWriter } from "../../../../src/foundation/encoding/byte-writer.ts";
import { CacheMachine } from "../../../../src/storage/shard/cache-machine.ts";
import type { LogOp } from "../../../../src/storage/shard/log-op.ts";
import type { CacheOptions } from "../../../../src/storage/shard/options.ts";
import { ErrorReply, type LateReply, type Reply } from "../../../../src/storage/shard/reply.ts";
import { NO_RUNNER } from "../../../../src/storage/shard/scripts/script-runner.ts";
import type { Step } from "../../../../src/storage/shard/transactions/step.ts";
import type { Condition } from "../../../../src/storage/shard/transactions/transaction.ts";
import type { TransactionId } from "../../../../src/storage/shard/transactions/transaction-id.ts";
import { VOTE } from "../../../../src/storage/shard/transactions/two-phase-ops.ts";
import {
  decodeSnapshotChunk,
  encodeSnapshotChunk,
} from "../../../../src/storage/shard-codec/snapshot-codec.ts";
import { SCRIPT_ORDER } from "../../../support/script-order.ts";
import { BOOT, drained, NODE, outside, setCommand } from "../shard-driver.ts";

/** One machine with one session, whose replies may come late. */
class Shard {
  machine: CacheMachine;
  nowMs = 1_000;
  sequence = 0;
  #index = 0;

  constructor(options: Partial<CacheOptions> = {}) {
    this.machine = new CacheMachine(options, null, NO_RUNNER, SHARD_COMMANDS);
    this.entry({ session: 0, sequence: 0, command: { type: "open-session", node: NODE, boot: BOOT } });
  }

  entry(sent: { readonly session: number; readonly sequence: number; readonly command: LogOp }): Answer {
    const [reply] = this.machine.apply(logIndex(++this.#index), this.nowMs, [{ lowWater: 1, ...sent }]);
    return new Answer(reply as Reply | LateReply);
  }

  run(command: LogOp): Answer {
    return this.entry({ session: 1, sequence: ++this.sequence, command });
  }

  get(key: string): Reply {
    return this.machine.query({ type: "get", key }, null) as Reply;
  }

  /** Goes on with a machine that knows everything from a snapshot alone. */
  restore(): void {
    const restored = restoredFrom(this.machine);
    expect(restored.digest()).toBe(this.machine.digest());
    this.machine = restored;
  }
}

/** A reply, or `later` as long as there is none. */
class Answer {
  value: Reply | "later" = "later";

  constructor(reply: Reply | LateReply) {
    if (reply instanceof LateResult) reply.listen(this);
    else this.settled(reply);
  }

  settled(reply: Reply): void {
    this.value = reply instanceof ErrorReply ? reply.code : reply;
  }
}

function restoredFrom(machine: CacheMachine): CacheMachine {
  const restored = new CacheMachine({}, null, NO_RUNNER, SHARD_COMMANDS);
  const sink = restored.beginRestore();
  const writer = new ByteWriter();
  for (const chunk of drained(machine.beginSnapshot())) {
    encodeSnapshotChunk(writer, chunk);
    sink.write(decodeSnapshotChunk(writer.copy()));
  }
  sink.finish();
  return restored;
}

const increment = (key: string): LogOp => ({ type: "increment", key, by: 1 });
const incrementing = (key: string): Step => ({ command: { type: "increment", key, by: 1 }, query: null });
const idOf = (sequence: number): TransactionId => ({ shard: shardId(0), session: 7, sequence });

function prepare(
  sequence: number,
  keys: readonly string[],
  waits = true,
  conditions: readonly Condition[] = [],
): LogOp {
  return {
    type: "prepare",
    id: idOf(sequence),
    waits,
    predicts: false,
    steps: keys.map(incrementing),
    conditions,
  };
}

const end = (sequence: number, commits: boolean): LogOp => ({ type: "end", id: idOf(sequence), commits });

describe("a shard that is prepared", () => {
  it("has changed nothing, and does its steps when the transaction has committed", () => {
    const shard = new Shard();
    expect(shard.run(prepare(1, ["a", "b"])).value).toBe(VOTE.yes);
    expect([shard.get("a"), shard.get("b")]).toEqual([null, null]);
    expect(shard.run(end(1, true)).value).toEqual([1, 1]);
    expect([shard.get("a"), shard.get("b")]).toEqual(["1", "1"]);
  });

  it("does nothing when it has not, or when a condition did not hold", () => {
    const shard = new Shard();
    shard.run(prepare(1, ["a"]));
    expect(shard.run(end(1, false)).value).toEqual([]);
    expect(shard.run(prepare(2, ["a"], true, [{ key: "a", version: 9 }])).value).toBe(VOTE.no);
    expect(shard.run(end(2, false)).value).toBeNull();
    expect(shard.get("a")).toBeNull();
    expect(shard.run(increment("a")).value).toBe(1);
  });

  it("lets what concerns its keys wait, in order, and nothing else", () => {
    const shard = new Shard();
    shard.run(prepare(1, ["a"]));
    const answers = [
      shard.run(setCommand("a", "10")),
      shard.run({ type: "set-many", pairs: [["b", "5"]], onlyIfAllAbsent: false }),
      shard.run({ type: "rename", from: "a", to: "b", onlyIfAbsent: false }),
      shard.run(increment("b")),
      shard.run({ type: "transaction", steps: [incrementing("b")], conditions: [] }),
      shard.run(increment("c")),
    ];
    expect(answers.map(({ value }) => value)).toEqual(["later", 1, "later", "later", "later", 1]);
    expect(shard.run(end(1, true)).value).toEqual([1]);
    expect(answers.map(({ value }) => value)).toEqual([4, 1, 1, 11, [12], 1]);
    expect([shard.get("a"), shard.get("b")]).toEqual([null, "12"]);
  });

  it("lets what concerns all keys wait, and all that comes behind it", () => {
    const shard = new Shard();
    shard.run(setCommand("z", "1"));
    shard.run(prepare(1, ["a"]));
    const clear = shard.run({ type: "clear-all" });
    const write = shard.run(setCommand("z", "2"));
    expect([clear.value, write.value, shard.get("z")]).toEqual(["later", "later", "1"]);
    shard.run(end(1, true));
    expect([clear.value, write.value, shard.get("z"), shard.get("a")]).toEqual([2, 4, "2", null]);
  });

  it("lets what may find further keys wait, too", () => {
    const shard = new Shard();
    shard.run(prepare(1, ["a"]));
    const order = { ...SCRIPT_ORDER, keys: ["b"] };
    const commands: LogOp[] = [
      { type: "run-script", source: null, order },
      { type: "call", args: ["sort", "c", "by", "w_*", "store", "c"] },
    ];
    for (const command of commands)
      expect([command.type, shard.run(command).value]).toEqual([command.type, "later"]);
  });

  it("answers reads of its keys when it has ended", () => {
    const shard = new Shard();
    expect(shard.machine.hasToWait({ type: "get", key: "a" })).toBe(false);
    shard.run(prepare(1, ["a"]));
    expect(shard.machine.hasToWait({ type: "get", key: "a" })).toBe(true);
    expect(shard.machine.hasToWait({ type: "get", key: "b" })).toBe(false);
    expect(shard.machine.hasToWait({ type: "count" })).toBe(true);
    const ask = (): Answer =>
      shard.entry({ session: 0, sequence: 0, command: { type: "ask", query: { type: "get", key: "a" } } });
    const [first, second] = [ask(), ask()];
    expect([first.value, second.value]).toEqual(["later", "later"]);
    shard.run(end(1, true));
    expect([first.value, second.value]).toEqual(["1", "1"]);
    expect(shard.machine.hasToWait({ type: "count" })).toBe(false);
  });

  it("keeps its keys from being removed by leaders", () => {
    const shard = new Shard();
    shard.run(setCommand("a", "1", { ttlMs: 10 }));
    shard.run(setCommand("b", "1"));
    const [[, version]] = [
      shard.machine.query({ type: "get-versioned", key: "b" }, null) as [string, number],
    ];
    shard.run(prepare(1, ["a", "b"]));
    const expired: LogOp = { type: "remove-expired", items: [{ key: "a", expiresAtMs: 1_010 }] };
    const evicted: LogOp = { type: "evict", reason: "memory", items: [{ key: "b", version }] };
    shard.nowMs = 1_010;
    for (const command of [expired, evicted])
      expect(shard.entry({ session: 0, sequence: 0, command }).value).toBe(0);
    expect(shard.machine.entryCount).toBe(2);
  });

  it("says that others claim a key, and claims nothing, when it was not to wait", () => {
    const shard = new Shard();
    shard.run(prepare(1, ["a"]));
    expect(shard.run(prepare(2, ["b", "a"], false)).value).toBe(VOTE.claimed);
    expect(shard.run(increment("b")).value).toBe(1);
    const third = shard.run(prepare(3, ["a", "b"]));
    const fourth = shard.run(prepare(4, ["a"]));
    expect([third.value, fourth.value]).toEqual(["later", "later"]);
    expect(shard.run(end(3, false)).value).toEqual([]);
    expect(third.value).toBe(VOTE.no);
    shard.run(end(1, false));
    expect(fourth.value).toBe(VOTE.yes);
  });

  it("refuses what would make too much wait, and takes it again when less does", () => {
    const shard = new Shard({ waitingBytesMax: 100 });
    shard.run(prepare(1, ["a"]));
    const write = (): Answer => shard.run(setCommand("a", "x".repeat(60)));
    const [first, second] = [write(), write()];
    expect([first.value, second.value, shard.run(increment("b")).value]).toEqual(["later", "queue-full", 1]);
    shard.run(end(1, false));
    shard.run(prepare(2, ["a"]));
    expect([first.value, write().value]).toEqual([2, "later"]);
  });

  it("answers a command that is sent again while it waits when the first one is answered", () => {
    const shard = new Shard();
    shard.run(prepare(1, ["a"]));
    const first = shard.run(increment("a"));
    const again = shard.entry({ session: 1, sequence: shard.sequence, command: increment("a") });
    shard.run(end(1, false));
    expect([first.value, again.value, shard.get("a")]).toEqual([1, 1, "1"]);
    expect(shard.machine.statistics).toMatchObject({ commandsReplayed: 1 });
  });
});

describe("a shard that decides", () => {
  const commit: LogOp = {
    type: "commit",
    steps: [incrementing("a")],
    conditions: [],
    participants: [shardId(3)],
  };

  it("remembers that it has committed until all have done their part", () => {
    const shard = new Shard();
    expect(shard.run(commit).value).toEqual([1]);
    const { sequence } = shard;
    const question: LogOp = { type: "decide", session: 1, sequence };
    shard.restore();
    expect(shard.machine.transactions.decidedSince(shard.nowMs)).toMatchObject([{ session: 1, sequence }]);
    expect(shard.run(question).value).toBe(1);
    shard.run({ type: "forget", session: 1, sequences: [sequence] });
    expect(shard.machine.transactions.decidedSince(shard.nowMs)).toEqual([]);
  });

  it("decides against a transaction that somebody asks about, for good", () => {
    const shard = new Shard();
    expect(shard.run({ type: "decide", session: 1, sequence: 9 }).value).toBe(0);
    shard.restore();
    expect(shard.entry({ session: 1, sequence: 9, command: commit }).value).toBe("transaction-ended");
    expect(shard.get("a")).toBeNull();
  });

  it("decides against one that waits for its keys, too", () => {
    const shard = new Shard();
    shard.run(prepare(1, ["a"]));
    const late = shard.run(commit);
    expect(shard.run({ type: "decide", session: 1, sequence: shard.sequence }).value).toBe(0);
    expect(late.value).toBe("transaction-ended");
    shard.run(end(1, false));
    expect(shard.get("a")).toBeNull();
  });

  it("does not commit what nobody waits for any more", () => {
    const shard = new Shard();
    shard.run(prepare(1, ["a"]));
    shard.run(commit);
    const sequence = shard.sequence + 1;
    shard.machine.apply(logIndex(shard.machine.appliedIndex + 1), shard.nowMs, [
      { session: 1, sequence, lowWater: sequence, command: end(1, false) },
    ]);
    expect(shard.get("a")).toBeNull();
    expect(shard.machine.transactions.decidedSince(shard.nowMs)).toEqual([]);
  });
});

const key = fc.constantFrom("a", "b", "c", "d");
const keys = fc.array(key, { minLength: 1, maxLength: 3 });
const number = fc.integer({ min: 1, max: 6 });
const anything: fc.Arbitrary<LogOp> = fc.oneof(
  key.map(increment),
  fc.tuple(key, key).map(([from, to]): LogOp => ({ type: "rename", from, to, onlyIfAbsent: false })),
  fc.constant<LogOp>({ type: "clear" }),
  { arbitrary: fc.tuple(number, keys, fc.boolean()).map((args) => prepare(...args)), weight: 5 },
  { arbitrary: number.map((sequence) => end(sequence, false)), weight: 3 },
  keys.map(
    (named): LogOp => ({
      type: "commit",
      steps: named.map(incrementing),
      conditions: [],
      participants: [shardId(1)],
    }),
  ),
  fc.nat(30).map((sequence): LogOp => ({ type: "decide", session: 1, sequence })),
  key.map((one): LogOp => ({ type: "ask", query: { type: "get", key: one } })),
);

it("a replica that knows all from a snapshot serves the same ones in the same order", async () => {
  await fc.assert(
    fc.property(fc.array(fc.tuple(anything, fc.boolean()), { maxLength: 40 }), (entries) => {
      const shard = new Shard();
      let other = restoredFrom(shard.machine);
      for (const [at, [command, restores]] of entries.entries()) {
        const sent = { session: 1, sequence: at + 1, lowWater: Math.max(1, at - 10), command };
        const index = logIndex(shard.machine.appliedIndex + 1);
        for (const machine of [shard.machine, other])
          machine.apply(index, 1_000 + at, [command.type === "ask" ? outside(command) : sent]);
        expect(other.digest()).toBe(shard.machine.digest());
        if (restores) other = restoredFrom(shard.machine);
      }
      // Nobody waits for ever.
      for (const sequence of [1, 2, 3, 4, 5, 6, 1, 2, 3, 4, 5, 6])
        shard.machine.apply(logIndex(shard.machine.appliedIndex + 1), 2_000, [
          {
            session: 1,
            sequence: 100 + shard.machine.appliedIndex,
            lowWater: 1,
            command: end(sequence, false),
          },
        ]);
      expect(shard.machine.hasToWait({ type: "count" })).toBe(false);
    }),
    { numRuns: 400 },
  );
});
