/** Commands of every kind, for tests of their codec. */

import * as fc from "fast-check";
import { bootNonce, nodeId } from "../../../src/foundation/base/ids.ts";
import { CHANGE_KINDS } from "../../../src/storage/shard/jobs/group-work.ts";
import type { LogOp, SessionOp } from "../../../src/storage/shard/log-op.ts";
import { logOpSpec } from "../../../src/storage/shard/log-op-table.ts";
import type { SingleOp, Step } from "../../../src/storage/shard/transactions/step.ts";
import { COMPARISONS } from "../../../src/storage/shard/value-test.ts";
import type { Collection } from "../../../src/storage/store/value-table.ts";
import { CallDriver } from "../../execution/commands/call-driver.ts";
import { binaryString } from "../../foundation/encoding/arbitrary-bytes.ts";
import { drained, setCommand } from "../shard/shard-driver.ts";
import { placement } from "./placement-arbitrary.ts";

const key = binaryString(40);
const value = binaryString(400);
const whole = fc.maxSafeNat();
const integer = fc.maxSafeInteger().map((number) => number + 0 || 0);
const hex64 = fc.bigInt({ min: 0n, max: 2n ** 64n - 1n }).map((id) => id.toString(16).padStart(16, "0"));

/** One of each kind, small and large. */
export function collections(): readonly Collection[] {
  const shard = new CallDriver().upgrade();
  for (const count of [2, 300]) {
    const names = Array.from({ length: count }, (_, at) => `member:${at}`);
    shard.callWith(["hset", `hash${count}`, ...names.flatMap((name) => [name, "value"])]);
    shard.callWith([
      "hsetex",
      `expiring${count}`,
      "ex",
      "9",
      "fields",
      `${count}`,
      ...names.flatMap((name) => [name, "v"]),
    ]);
    shard.callWith(["rpush", `list${count}`, ...names]);
    shard.callWith(["sadd", `set${count}`, ...names]);
    shard.callWith(["zadd", `zset${count}`, ...names.flatMap((name, at) => [String(at / 4), name])]);
    for (const name of names) shard.callWith(["xadd", `stream${count}`, "*", "field", name]);
    shard.callWith(["xgroup", "create", `stream${count}`, "readers", "0"]);
    shard.callWith(["xreadgroup", "group", "readers", "Ada", "streams", `stream${count}`, ">"]);
  }
  return drained(shard.machine.beginSnapshot()).flatMap(({ records }) =>
    records.flatMap((record) =>
      record.type === "entry" && typeof record.value !== "string" ? [record.value] : [],
    ),
  );
}

const command: fc.Arbitrary<LogOp> = fc.oneof(
  fc.record({
    type: fc.constant("restore" as const),
    key,
    value: fc.constantFrom(...collections()),
    from: whole,
    ttlMs: whole,
    overwrites: fc.boolean(),
  }),
  fc
    .record({
      type: fc.constant("set" as const),
      key,
      value,
      ttlMs: fc.oneof(fc.constantFrom(0, -1), whole),
      condition: fc.constantFrom("always", "if-absent", "if-present", "if-version" as const),
      expectedVersion: whole,
      returnOld: fc.boolean(),
    })
    .map((set) => (set.condition === "if-version" ? set : { ...set, expectedVersion: 0 })),
  fc.record({
    type: fc.constant("set-many" as const),
    pairs: fc.array(fc.tuple(key, value), { maxLength: 5 }),
    onlyIfAllAbsent: fc.boolean(),
  }),
  fc.record({
    type: fc.constant("set-many-expiring" as const),
    pairs: fc.array(fc.tuple(key, value), { maxLength: 5 }),
    condition: fc.constantFrom("always", "if-absent", "if-present" as const),
    ttlMs: fc.integer({ min: -1 }),
    isOver: fc.boolean(),
  }),
  fc.record({
    type: fc.constant("set-if" as const),
    comparison: fc.constantFrom(...COMPARISONS),
    operand: value,
    isOver: fc.boolean(),
    set: fc.tuple(key, value).map(([name, text]) => setCommand(name, text)),
  }),
  fc.record({ type: fc.constant("delete" as const), keys: fc.array(key, { maxLength: 5 }) }),
  fc.record({ type: fc.constant("delete-if-version" as const), key, expectedVersion: whole }),
  fc.record({ type: fc.constant("get-delete" as const), key }),
  fc.record({ type: fc.constant("get-expire" as const), key, ttlMs: integer }),
  fc.record({
    type: fc.constant("expire" as const),
    key,
    ttlMs: integer,
    condition: fc.constantFrom("always", "if-none", "if-some", "if-later", "if-earlier" as const),
  }),
  fc.record({ type: fc.constant("persist" as const), key }),
  fc.record({ type: fc.constant("mark-absent" as const), keys: fc.array(key, { maxLength: 5 }) }),
  fc.record({
    type: fc.constant("increment" as const),
    key,
    by: fc.oneof(integer, fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n })),
  }),
  fc.record({ type: fc.constant("increment-float" as const), key, by: fc.double() }),
  fc.record({ type: fc.constant("append" as const), key, value }),
  fc.record({ type: fc.constant("set-range" as const), key, offset: whole, value }),
  fc.record({ type: fc.constant("rename" as const), from: key, to: key, onlyIfAbsent: fc.boolean() }),
  fc.record({ type: fc.constant("call" as const), args: fc.array(value, { maxLength: 5 }) }),
  fc.record({ type: fc.constant("call" as const), args: fc.array(value), atMs: fc.integer({ min: 1 }) }),
  fc.record({
    type: fc.constant("publish" as const),
    key,
    kind: fc.constantFrom("channel", "shard-channel" as const),
    channel: value,
    text: value,
  }),
  fc.record({
    type: fc.constant("wait" as const),
    owner: fc.constant("00000000000000ab"),
    ticket: fc.integer({ min: 1 }),
    args: fc.array(value, { maxLength: 5 }),
    count: fc.integer({ min: 2, max: 256 }),
  }),
  fc.record({
    type: fc.constant("group-work" as const),
    key,
    group: value,
    consumer: value,
    atMs: whole,
    removes: fc.boolean(),
    leaves: fc.boolean(),
    changes: fc.array(
      fc.record({ kind: fc.constantFrom(...CHANGE_KINDS), id: value, deliveries: whole, delayMs: whole }),
      { maxLength: 3 },
    ),
    take: fc.option(
      fc.record({
        from: value,
        count: fc.nat(1_000),
        counted: whole,
        retries: whole,
        suspects: whole,
        deliveriesMax: whole,
        takeOverMs: whole,
        revivesBelow: whole,
        resumesBeforeMs: fc.option(whole),
        scan: fc.option(fc.record({ consumer: value, id: value })),
      }),
    ),
  }),
  fc.record({
    type: fc.constant("take-tokens" as const),
    key,
    way: fc.constantFrom("bucket", "window" as const),
    count: whole,
    limit: fc.integer({ min: 1 }),
    periodMs: fc.integer({ min: 1 }),
    burst: whole,
  }),
  fc.record({
    type: fc.constant("run-script" as const),
    source: fc.oneof(value, fc.constant(null)),
    order: fc.record({
      name: key,
      keys: fc.array(key, { maxLength: 3 }),
      args: fc.array(value, { maxLength: 3 }),
      database: fc.integer({ min: 0, max: 15 }),
      isReadOnly: fc.boolean(),
      seed: fc.nat(),
      atMs: whole,
      shard: fc.nat(),
      shardCount: fc.nat(),
      rights: value,
      isShortOfMemory: fc.constant(true as const),
      usesOnlyKeys: fc.constant(true as const),
      tells: fc.constantFrom("counts", "calls" as const),
    }),
  }),
  fc.constant<LogOp>({ type: "clear" }),
  fc.constant<LogOp>({ type: "clear-all" }),
  fc.record({
    type: fc.constant("fenced" as const),
    belowRevision: whole,
    op: fc.constant({ type: "clear-all" as const }),
  }),
  fc.record({ type: fc.constant("set-placement" as const), placement }),
  fc.record({ type: fc.constant("take-digest" as const) }),
  fc.record({ type: fc.constant("record-changes" as const), forMs: whole }),
  fc.record({ type: fc.constant("close-session" as const), id: whole }),
  fc.record({
    type: fc.constant("remove-expired" as const),
    items: fc.array(fc.record({ key, expiresAtMs: fc.double({ min: 0, max: 1e15, noNaN: true }) }), {
      maxLength: 5,
    }),
  }),
  fc.record({
    type: fc.constant("evict" as const),
    reason: fc.constantFrom("memory" as const, "idle" as const),
    items: fc.array(fc.record({ key, version: fc.nat(Number.MAX_SAFE_INTEGER) }), { maxLength: 5 }),
  }),
  fc
    .tuple(hex64, hex64)
    .map(([node, boot]): LogOp => ({ type: "open-session", node: nodeId(node), boot: bootNonce(boot) })),
);

const transaction: fc.Arbitrary<LogOp> = fc.record({
  type: fc.constant("transaction" as const),
  conditions: fc.array(
    fc.oneof(
      fc.record({ key, version: whole }),
      fc.record({ key, version: whole, expiresAtMs: whole }),
      fc.record({ key, version: whole, mark: whole }),
    ),
    { maxLength: 3 },
  ),
  steps: fc.array(
    fc.oneof(
      command
        .filter((one) => logOpSpec(one).applied === "once")
        .map((one) => ({ command: one as SingleOp, query: null })),
      key.map((one): Step => ({ command: null, query: { type: "get-versioned", key: one } })),
    ),
    { maxLength: 5 },
  ),
});

export const sessionCommand: fc.Arbitrary<SessionOp> = fc.record({
  session: whole,
  sequence: whole,
  lowWater: whole,
  command: fc.oneof({ arbitrary: command, weight: 4 }, transaction),
});
