/** The keys that log operations declare, against what applying them really changes. */
import { expect, test } from "vitest";
import { SHARD_COMMANDS } from "../../../../src/execution/commands/command-table.ts";
import { Random } from "../../../../src/foundation/base/random.ts";
import { keysWrittenBy, WrittenKeys } from "../../../../src/requests/replica/leases/written-keys.ts";
import * as lockOps from "../../../../src/storage/shard/locks/lock-ops.ts";
import * as singleOps from "../../../../src/storage/shard/ops/all-ops.ts";
import { CallDriver } from "../../../execution/commands/call-driver.ts";
import { generate, TEMPLATES } from "../../../fuzz/commands/generator.ts";
import { fillCommands, OrdinaryValues } from "../../../fuzz/commands/values.ts";
import { BOOT, outside, setCommand } from "../../../storage/shard/shard-driver.ts";

const DECLARED = Object.values({ ...singleOps, ...lockOps }).filter((spec) => spec.changes !== undefined);
const WRITE_TEMPLATES = TEMPLATES.filter(({ words }) =>
  SHARD_COMMANDS.find(words[0])?.flags.includes("write"),
);
const TICKET = { owner: BOOT, id: 1 };

/** Returns an operation of each type that declares its changes. `current` returns the version and expiry of a key. */
function operations(key, other, current) {
  const [version, expiresAtMs] = current(key);
  const pairs = [key, other].map((each) => [each, "1"]);
  return [
    setCommand(key, "1", { ttlMs: 50_000 }),
    { type: "append", key, value: "1" },
    { type: "delete", keys: [key, other] },
    { type: "delete-if-version", key, expectedVersion: version },
    { type: "evict", reason: "memory", items: [{ key, version }] },
    { type: "expire", key, ttlMs: 70_000, condition: "always" },
    { type: "get-delete", key },
    { type: "get-expire", key, ttlMs: 60_000 },
    { type: "increment", key, by: 1n },
    { type: "increment-float", key, by: 0.5 },
    { type: "persist", key },
    { type: "take-digest" },
    { type: "remove-expired", items: [{ key, expiresAtMs }] },
    { type: "rename", from: key, to: other, onlyIfAbsent: false },
    { type: "set-bit", key, offset: 3, bit: 1 },
    { type: "set-if", comparison: "IFNE", operand: "x", isOver: false, set: setCommand(key, "2") },
    { type: "set-many", pairs, onlyIfAllAbsent: false },
    { type: "set-many-expiring", pairs, condition: "always", ttlMs: 80_000, isOver: false },
    { type: "set-range", key, offset: 1, value: "1" },
    {
      type: "group-work",
      ...{ key, group: "all", consumer: "one", atMs: 1, removes: true, leaves: true, changes: [] },
      take: {
        from: "0",
        count: 1,
        counted: 1,
        retries: 1,
        suspects: 1,
        deliveriesMax: 0,
        takeOverMs: 1,
        revivesBelow: 0,
        resumesBeforeMs: 0,
        scan: null,
      },
    },
    { type: "take-tokens", key, way: "window", count: 1, limit: 5, periodMs: 90_000, burst: 0 },
    { type: "acquire-lock", ...TICKET, name: `lock:${key}`, permits: 1, ttlMs: 9_000, place: 0, waits: true },
    { type: "mark-absent", keys: [key] },
    { type: "renew-lock", ...TICKET },
    { type: "release-lock", ...TICKET },
  ];
}

test("an operation changes only the keys that it declares", () => {
  const random = new Random(7, 1);
  const values = new OrdinaryValues(random);
  const tried = new Set();
  const effective = new Set();
  for (let round = 0; round < 12; round++) {
    const shard = new CallDriver().upgrade();
    const current = (key) => shard.machine.query({ type: "versions", keys: [key], withExpiry: true }, null);
    const state = () =>
      new Map(
        shard.machine
          .query({ type: "keys", pattern: "*", limit: 999 }, null)
          .map((key) => [key, `${current(key)}`]),
      );
    const check = (command) => {
      const before = state();
      shard.run(command);
      const after = state();
      const changed = [...new Set([...before.keys(), ...after.keys()])].filter(
        (key) => before.get(key) !== after.get(key),
      );
      const declared = keysWrittenBy(command, SHARD_COMMANDS) ?? changed;
      expect(
        changed.filter((key) => !declared.includes(key)),
        command.args?.join(" ") ?? command.type,
      ).toEqual([]);
      tried.add(command.type);
      if (changed.length > 0) effective.add(command.type);
    };
    for (const args of fillCommands(random, 5, 1)) if (SHARD_COMMANDS.find(args[0])) shard.callWith(args);
    for (const template of random.shuffle([...WRITE_TEMPLATES]))
      check({ type: "call", args: generate(template, values, random), atMs: shard.nowMs });
    for (const at of operations("", "", current).keys()) {
      const key = `fresh:${at}`;
      if (round % 2 === 0) shard.set(key, "1", { ttlMs: 40_000 });
      check(operations(key, values.key("string"), current)[at]);
    }
  }
  expect(tried).toEqual(new Set(DECLARED.map(({ type }) => type)));
  const keyed = DECLARED.filter(({ changes }) => changes === "named-keys").map(({ type }) => type);
  // No key is due here, because time stands still. Leased reads account for the time of an entry separately.
  expect(keyed.filter((type) => !effective.has(type))).toEqual(["remove-expired"]);
});

test("the reads of a batch change no key, and a batch whose steps are not decoded may change any", () => {
  const read = { command: null, query: { type: "get-many", keys: ["a", "b"] } };
  const write = { command: setCommand("c", "1"), query: null };
  const keysOf = (...steps) =>
    keysWrittenBy(
      { type: "pipeline", batch: { reader: null, requests: steps }, steps, conditions: [] },
      SHARD_COMMANDS,
    );
  expect([keysOf(read, write), keysOf(read), keysOf()]).toEqual([["c"], [], null]);
});

test("a write behind an unapplied blocking call may change any key, until that call is applied", () => {
  const written = new WrittenKeys();
  const args = ["BLMOVE", "queue", "working", "LEFT", "LEFT", "0"];
  written.add(outside({ type: "wait", owner: BOOT, ticket: 1, args }), 5, SHARD_COMMANDS);
  written.add(outside({ type: "call", args: ["LPUSH", "queue", "job"] }), 6, SHARD_COMMANDS);
  expect(written.lastWriteOf(["working"], 4)).toBe(6);
  expect(written.lastWriteOf(["working"], 5)).toBe(5);
});
