/**
 * What a shard says beforehand is what it does later: callers have been told.
 */
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { shardId } from "../../../src/base/ids.ts";
import type { LogOp } from "../../../src/shard/log-op.ts";
import type { Reply } from "../../../src/shard/reply.ts";
import type { Step } from "../../../src/shard/transactions/step.ts";
import { VOTE } from "../../../src/shard/transactions/two-phase-ops.ts";
import { ShardDriver, setCommand } from "../shard-driver.ts";

const ID = { shard: shardId(0), session: 7, sequence: 1 };

function prepare(steps: readonly Step[]): LogOp {
  return { type: "prepare", id: ID, waits: true, predicts: true, steps, conditions: [] };
}

const asked = (query: Step["query"]): Step => ({ command: null, query });
const done = (command: Step["command"]): Step => ({ command, query: null });

const key = fc.constantFrom("a", "b", "c");
const text = fc.constantFrom("", "7", "-3", "text");
const step: fc.Arbitrary<Step> = fc.oneof(
  key.map((one) => asked({ type: "get", key: one })),
  fc.tuple(key, key).map((keys) => asked({ type: "exists", keys })),
  fc.tuple(key, key).map((keys) => asked({ type: "get-many", keys })),
  key.map((one) => done({ type: "increment", key: one, by: 2 })),
  key.map((one) => done({ type: "delete", keys: [one] })),
  key.map((one) => done({ type: "get-delete", key: one })),
  fc.tuple(key, text).map(([one, value]) => done({ type: "append", key: one, value })),
  fc
    .tuple(key, text)
    .map(([one, value]) => done({ type: "set-many", pairs: [[one, value]], onlyIfAllAbsent: true })),
  fc
    .tuple(key, text, fc.constantFrom("always", "if-absent", "if-present"), fc.boolean())
    .map(([one, value, condition, returnOld]) =>
      done({
        type: "set",
        key: one,
        value,
        ttlMs: 5,
        condition: condition as "always",
        expectedVersion: 0,
        returnOld,
      }),
    ),
);

/** Without the versions that `set` answers. */
function compared(steps: readonly Step[], replies: Reply): readonly Reply[] {
  return (replies as readonly Reply[]).map((reply, at) => {
    if (steps[at]?.command?.type !== "set") return reply;
    if (!Array.isArray(reply)) return reply === null ? null : "stored";
    const [version = null, old = null] = reply as readonly Reply[];
    return [version === null ? null : "stored", old];
  });
}

it("a part answers what was predicted, however late it is done and whatever becomes of other keys", () => {
  fc.assert(
    fc.property(
      fc.array(fc.tuple(key, text)),
      fc.array(step, { minLength: 1, maxLength: 6 }),
      (stored, steps) => {
        const shard = new ShardDriver({ keysMax: 9 });
        for (const [name, value] of stored) shard.run(setCommand(name, value));
        const predicted = shard.run(prepare(steps));
        expect(Array.isArray(predicted)).toBe(true);
        for (let other = 0; other < 10; other++) shard.run(setCommand(`other${other}`, "1"));
        shard.nowMs += 60_000;
        expect(compared(steps, shard.run({ type: "end", id: ID, commits: true }))).toEqual(
          compared(steps, predicted),
        );
      },
    ),
  );
});

it("nothing is predicted where time, versions or more than texts decide", () => {
  const ifVersion = { ...setCommand("a", "1"), condition: "if-version" } as const;
  const cases: readonly (readonly [LogOp, Step])[] = [
    [setCommand("a", "1", { ttlMs: 10 }), done({ type: "increment", key: "a", by: 1 })],
    [{ type: "call", args: ["sadd", "a", "1"] }, asked({ type: "exists", keys: ["a"] })],
    [setCommand("a", "1"), done({ type: "expire", key: "a", ttlMs: 10, condition: "always" })],
    [setCommand("a", "1"), done(ifVersion)],
    [setCommand("a", "x".repeat(20_000)), asked({ type: "get", key: "a" })],
  ];
  for (const [before, one] of cases) {
    const shard = new ShardDriver();
    shard.run(before);
    expect(shard.run(prepare([one]))).toBe(VOTE.yes);
  }
});
