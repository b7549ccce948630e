/**
 * Replicas agree whether or not they go through long calls before they apply them: what is precomputed is what the call
 * does, or it is not used.
 */
// @tier full-compute

import { expect, it } from "vitest";
import { SHARD_COMMANDS } from "../../../../src/execution/commands/command-table.ts";
import { bootNonce, type LogIndex, logIndex, nodeId, shardId } from "../../../../src/foundation/base/ids.ts";
import { Random } from "../../../../src/foundation/base/random.ts";
import { CacheMachine } from "../../../../src/storage/shard/cache-machine.ts";
import type { LogOp, SessionOp } from "../../../../src/storage/shard/log-op.ts";
import { NO_RUNNER } from "../../../../src/storage/shard/scripts/script-runner.ts";
import { SortedSet } from "../../../../src/storage/store/collections/sorted-set.ts";
import { TextList } from "../../../../src/storage/store/collections/text-list.ts";
import { TextTable } from "../../../../src/storage/store/collections/text-table.ts";
import type { CollectionKind } from "../../../../src/storage/store/value-kind.ts";
import type { Collection } from "../../../../src/storage/store/value-table.ts";
import { hashKind } from "../../../../src/storage/store/values/hash.ts";
import { listKind } from "../../../../src/storage/store/values/list.ts";
import { setKind } from "../../../../src/storage/store/values/set.ts";
import { sortedSetKind } from "../../../../src/storage/store/values/sorted-set.ts";
import { setCommand } from "../shard-driver.ts";

/** Enough to be worth a pause, and not more. */
const MANY = 3_000;

/** Two replicas with the same log. One of them goes through long calls in advance, and pauses after each piece. */
class Pair {
  readonly eager = new CacheMachine({}, null, NO_RUNNER, SHARD_COMMANDS);
  readonly plain = new CacheMachine({}, null, NO_RUNNER, SHARD_COMMANDS);
  /** Pieces after which the eager one has paused. */
  pauses = 0;
  stampMs = 1_000;
  #index = 0;
  #sequence = 0;
  readonly #session: number;

  constructor() {
    const opening = {
      type: "open-session",
      node: nodeId("00000000000000aa"),
      boot: bootNonce("00000000000000bb"),
    };
    const [id] = this.#apply([{ session: 0, sequence: 0, lowWater: 0, command: opening as LogOp }]);
    this.#session = Number(id);
  }

  /** Applies `commands` in one entry to both, and expects the same of both. */
  entry(...commands: LogOp[]): unknown[] {
    return this.#apply(
      commands.map((command) => {
        const sequence = ++this.#sequence;
        return { session: this.#session, sequence, lowWater: sequence - commands.length, command };
      }),
    );
  }

  #apply(commands: readonly SessionOp[]): unknown[] {
    const index: LogIndex = logIndex(++this.#index);
    const before = this.eager.digest();
    while (!this.eager.prepare(index, this.stampMs, commands, () => true)) this.pauses++;
    expect(this.eager.digest()).toBe(before);
    const replies = this.eager.apply(index, this.stampMs, commands);
    expect(replies).toEqual(this.plain.apply(index, this.stampMs, commands));
    expect(this.eager.digest()).toBe(this.plain.digest());
    return replies;
  }
}

function call(text: string): LogOp {
  return { type: "call", args: text.split(" ") };
}

/** A shard with large collections, whose members partly agree. */
function filled(): Pair {
  const pair = new Pair();
  const random = new Random(11, 4);
  const names = Array.from({ length: MANY }, (_, n) => `m${n}`);
  const calls = (
    [
      ["a", 0],
      ["b", MANY / 2],
    ] as const
  ).flatMap(([key, from]) => {
    const own = names.map((_, n) => `m${n + from}`);
    const score = (): string => String(random.nextBelow(900));
    return [
      ["sadd", `set:${key}`, ...own],
      ["zadd", `zset:${key}`, ...own.flatMap((name) => [score(), name])],
      ["rpush", `list:${key}`, ...own.map(score)],
    ];
  });
  calls.push(["hset", "hash", ...names.flatMap((name) => [name, "v"])]);
  pair.entry(...calls.map((args): LogOp => ({ type: "call", args })));
  pair.pauses = 0;
  return pair;
}

it.each([
  "sunionstore out set:a set:b",
  "sinterstore out set:a set:b",
  "sdiffstore set:a set:a set:b",
  "zunionstore out 3 zset:a zset:b set:a weights 1 -2 3",
  "zinterstore out 2 zset:a zset:b aggregate max",
  "zdiffstore out 2 zset:a zset:b",
  "zrangestore out zset:a 0 -1",
  "zrangestore out zset:a 900 (20 byscore rev limit 3 2500",
  "sort list:a store out",
  "sort set:a alpha desc limit 5 2900 store out",
  "zremrangebyrank zset:a 10 2500",
  "zremrangebyscore zset:b (5 890",
  "zpopmin zset:a 2500",
  "zpopmax zset:a 2100",
  "spop set:a 2800",
  "copy zset:a out",
])("a replica that precomputes '%s' ends as one that does not", (text) => {
  const pair = filled();
  pair.entry(call(text));
  if (!text.startsWith("copy")) expect(pair.pauses).toBeGreaterThan(2);
  // What follows depends on how its result is stored.
  pair.entry(call("zadd out 5 more"), call("sadd out more"), call("zpopmax zset:a 3"), call("spop set:a 3"));
  pair.entry(call("spop set:b 3"), call("rpush out more"));
});

it("so does one that precomputes what has waited for the end of a transaction", () => {
  const pair = filled();
  const id = { shard: shardId(0), session: 7, sequence: 1 };
  const steps = [{ command: setCommand("out", "held"), query: null }] as const;
  pair.entry({ type: "prepare", id, waits: true, predicts: false, steps, conditions: [] });
  pair.entry(call("sunionstore out set:a set:b"));
  pair.pauses = 0;
  pair.entry({ type: "end", id, commits: true });
  expect(pair.pauses).toBeGreaterThan(2);
  expect(pair.entry(call("scard out"))).toEqual([MANY * 1.5]);
});

it("so does one that precomputes BITOP of long strings, and XDEL of many entries", () => {
  const pair = new Pair();
  for (const [key, letter] of [
    ["a", "p"],
    ["b", "3"],
  ] as const)
    pair.entry(setCommand(key, letter.repeat(900_000)));
  pair.entry({ type: "call", args: ["bitop", "xor", "out", "a", "b"] });
  expect(pair.pauses).toBeGreaterThan(3);
  const ids = Array.from({ length: MANY }, (_, n) => `${n + 1}-0`);
  pair.entry(...ids.map((id) => ({ type: "call", args: ["xadd", "stream", id, "f", "v"] }) as const));
  pair.pauses = 0;
  expect(pair.entry({ type: "call", args: ["xdel", "stream", ...ids.slice(5)] })).toEqual([MANY - 5]);
  expect(pair.pauses).toBeGreaterThan(1);
});

it.each(["sadd", "srem", "hset", "hmset", "hdel", "zadd", "zrem", "geoadd", "rpush", "lpush"])(
  "so does one that precomputes %s with very many members, of a key that is there and of one that is not",
  (name) => {
    const pair = filled();
    const widths: Readonly<Record<string, number>> = { hset: 2, hmset: 2, zadd: 2, geoadd: 3 };
    const [kind = ""] =
      { s: ["set:a"], h: ["hash"], z: ["zset:a"], g: ["zset:a"], r: ["list:a"], l: ["list:a"] }[
        name[0] ?? ""
      ] ?? [];
    const args = Array.from({ length: 5_000 * (widths[name] ?? 1) }, (_, n) => String(n % 80));
    for (let n = 0; n < 5_000; n++) args[(n + 1) * (widths[name] ?? 1) - 1] = `m${n}`;
    for (const key of [kind, "out", "out"]) pair.entry({ type: "call", args: [name, key, ...args] });
    expect(pair.pauses).toBeGreaterThan(2);
    pair.entry(call("spop set:a 3"), call("zpopmax zset:a 3"), call("hset out f v"), call("sadd out more"));
  },
);

it.each(["hash", "list", "set", "zset"])("a %s that is restored has the same places in both", (name) => {
  const pair = filled();
  const kind = { hash: hashKind, list: listKind, set: setKind, zset: sortedSetKind }[
    name
  ] as CollectionKind<Collection>;
  const value = kind.create(3);
  if (value instanceof TextTable) for (let n = 0; n < MANY; n++) value.set(`m${n}`, "v");
  else if (value instanceof SortedSet) for (let n = 0; n < MANY; n++) value.set(`m${n}`, n % 70);
  else if (value instanceof TextList) for (let n = 0; n < MANY; n++) value.push(`m${n}`, "right");
  const restore = { type: "restore", key: "out", value, from: 0, ttlMs: 0, overwrites: true } as const;
  pair.entry(restore);
  expect(pair.pauses).toBeGreaterThan(1);
  // A number was drawn before it, so what was made does not fit.
  pair.entry(call("sadd fresh member"), restore, restore);
  expect(kind.sizeOf(value)).toBe(MANY);
});

it("a precomputation is not used when its entry changes before it what it has read", () => {
  const pair = filled();
  pair.entry(call("zadd zset:a 1 new"), call("zunionstore out 2 zset:a zset:b"), call("srem set:a m1"));
  expect(pair.entry(call("zscore out new"))).toEqual([1]);
  // The new set has drawn a number, so the result of the next one has another seed than was foreseen.
  pair.entry(call("sadd fresh member"), call("sunionstore out set:a set:b"), call("spop out 5"));
});

it("the steps of a transaction are precomputed together, and see each other", () => {
  const pair = filled();
  const steps = [
    { command: call("zadd zset:a 5 first 6 second"), query: null },
    { command: call("srem set:a m1 m2"), query: null },
    { command: call("sunionstore out set:a set:b"), query: null },
    { command: call("bitop and out absent"), query: null },
    { command: call("zunionstore out 2 zset:a zset:b"), query: null },
    { command: call("zremrangebyrank out 0 2400"), query: null },
    { command: null, query: call("zrange out 0 -1 withscores") },
    { command: call("zinterstore out 2 out zset:a"), query: null },
  ];
  const transaction = { type: "transaction", steps, conditions: [] } as unknown as LogOp;
  const [replies] = pair.entry(transaction);
  expect(replies).toEqual([2n, 2, 4_498, 0, 4_502, 2_401, expect.any(Array), expect.any(Number)]);
});

it.each([
  "zadd zset:a incr 2 m1",
  "zadd zset:a nx 2 m1 3 newer",
  "hset hash f",
  "hset hash f v",
  "spop set:a",
  "spop set:a -1",
  "spop set:a 2 3",
  "zpopmin zset:a",
  "zpopmax zset:a 0",
  "zremrangebyrank zset:a 5 2",
  "zremrangebyrank zset:a 0 -1",
  "linsert list:a before 5 x",
  "lrem list:a -2 7",
  "srem set:a m1 absent",
  "sadd list:a x",
])("a transaction with a long step does '%s' as any other", (text) => {
  const pair = filled();
  const steps = [text, "zunionstore out 2 zset:a set:a", text].map((line) => ({
    command: call(line),
    query: null,
  }));
  pair.entry({ type: "transaction", steps, conditions: [] } as unknown as LogOp);
  expect(pair.pauses).toBeGreaterThan(2);
  pair.entry(call("spop set:a 3"), call("zpopmax out 3"), call("lpop list:a"));
});

it("a key that expires with the entry is absent in both", () => {
  const pair = filled();
  pair.entry({ type: "expire", key: "zset:a", ttlMs: 50, condition: "always" } as LogOp);
  pair.stampMs += 60;
  expect(pair.entry(call("zunionstore out 2 zset:a zset:b"))).toEqual([MANY]);
});
