/** A replica that applies operations from their bytes against one that decodes them. */
// @tier main-compute

import { expect, onTestFinished, test, vi } from "vitest";
import { BatchBuilder } from "../../../../src/consensus/host/batch-builder.ts";
import { SHARD_COMMANDS } from "../../../../src/execution/commands/command-table.ts";
import { release } from "../../../../src/foundation/base/buffers/buffer-pool.ts";
import { logIndex } from "../../../../src/foundation/base/ids.ts";
import { Random } from "../../../../src/foundation/base/random.ts";
import { ByteWriter } from "../../../../src/foundation/encoding/byte-writer.ts";
import { NO_HOST, ShardMachine } from "../../../../src/requests/replica/shard-machine.ts";
import { EncodedCall } from "../../../../src/storage/shard/execution/encoded-call.ts";
import { EncodedWrite } from "../../../../src/storage/shard/ops/encoded-write.ts";
import { MISPLACED } from "../../../../src/storage/shard/reply.ts";
import { NO_RUNNER } from "../../../../src/storage/shard/scripts/script-runner.ts";
import {
  decodeBatch,
  encodeRules,
  encodeSessionOp,
} from "../../../../src/storage/shard-codec/log-op-codec.ts";
import { ChangeRecorder } from "../../../../src/streams/changes/stream/change-recorder.ts";
import { pick } from "../../../fuzz/commands/generator.ts";
import { NEWEST_RULES } from "../../../support/entry-rules.ts";
import { BOOT, NODE, setCommand } from "../shard-driver.ts";

const KEYS = ["a", "key:2", "k".repeat(127), "k".repeat(128), "crema:load:{a}", "tag:x", "\xe9\x00"];
const LENGTHS = [0, 1, 8, 9, 20, 24, 33, 64, 64, 64, 127, 128, 500, 512, 513, 3_000, 16_384, 16_385, 40_000];
const STEPS = [1, 1, 1, -1, 0, 9, -200, 5_000, 2 ** 49 - 1, 2 ** 49, 2 ** 52];
const NUMBERS = [
  "0",
  "1",
  "9",
  "-1",
  "-0",
  "-",
  "",
  "01",
  "1 ",
  "99999999",
  "999999999999999",
  "9007199254740993",
];

function entryOf(stampMs: number, commands, isMetered = true, rules = NEWEST_RULES) {
  const builder = new BatchBuilder();
  const writer = new ByteWriter();
  for (const command of commands) {
    writer.reset();
    encodeSessionOp(writer, command);
    builder.append(writer.view());
  }
  writer.reset();
  encodeRules(writer, rules);
  return builder.finish(stampMs, isMetered ? writer.view() : null);
}

function drawCall(random: Random, key?: string) {
  const name = pick(random, ["hset", "HMSET", "hdel", "sadd", "srem", "rpush", "zadd", "zincrby", "unknown"]);
  const texts = Array.from({ length: pick(random, [0, 1, 2, 2, 4, 10, 60, 62]) }, () =>
    random.nextBelow(300) === 0 ? "x".repeat(pick(random, LENGTHS)) : `${random.nextBelow(140)}`,
  );
  return { type: "call", args: [name, key ?? `${name[0].toLowerCase()}:${random.nextBelow(20)}`, ...texts] };
}

function drawCommand(random: Random, lengths: readonly number[]) {
  const key = pick(random, KEYS);
  const value = String.fromCharCode(random.nextBelow(256)).repeat(pick(random, lengths));
  const dice = random.nextBelow(30) - 10;
  const counter = pick(random, ["a", "n", "n", "n", "h:1"]);
  if (dice < -5) return { type: "increment", key: counter, by: pick(random, STEPS) };
  if (dice < -3) return setCommand(counter, pick(random, NUMBERS));
  if (dice < 0)
    return {
      type: "expire",
      key: counter,
      ttlMs: pick(random, STEPS),
      condition: pick(random, ["always", "always", "if-none"]),
    };
  if (dice === 0) return { type: "delete", keys: [key] };
  if (dice === 1) return drawCall(random, key);
  if (dice >= 17) return drawCall(random);
  if (dice >= 13) {
    const steps = [drawCall(random), drawCommand(random, lengths), drawCommand(random, lengths)]
      .filter(({ type }) => type !== "transaction")
      .map((command) => ({ command, query: null }));
    return { type: "transaction", conditions: [], steps };
  }
  if (dice === 2) return setCommand(key, value, { ttlMs: -1 });
  const condition = { 3: "if-absent", 4: "if-present" }[dice] ?? "always";
  return setCommand(key, value, { condition, ttlMs: pick(random, [0, 0, 0, 5, 300, 2 ** 50]) });
}

function restoredDigest(source) {
  const copy = new ShardMachine({ commands: SHARD_COMMANDS });
  const sink = copy.beginRestore();
  for (let slice = source.next(1_000); slice !== null; slice = source.next(1_000)) sink.write(slice);
  source.close();
  sink.finish();
  sink.install();
  return copy.cache.digest();
}

test.each([1, 2, 3, 4, 5, 6, 7, 8])(
  "replies, state, history, events, records and snapshots are equal (seed %i)",
  (seed) => {
    const random = new Random(0, seed);
    const lengths = seed % 2 === 0 ? LENGTHS : [60, 64, 70];
    const isWatched = seed > 4;
    const [decoding, encoded] = [true, false].map((decodes) => {
      const heard = { events: [], encodedSets: 0, recorder: null };
      const note = (...event) => heard.events.push(event);
      const host = {
        ...NO_HOST,
        hasImmutableEntries: !decodes,
        isWatched: () => isWatched,
        onChange: note,
        onNote: note,
      };
      const machine = new ShardMachine({ host, commands: SHARD_COMMANDS });
      machine.cache.observers.add({ isIdle: true, appliedEncodedSet: () => heard.encodedSets++ });
      machine.apply(
        logIndex(1),
        entryOf(1, [
          { session: 0, sequence: 0, lowWater: 0, command: { type: "open-session", node: NODE, boot: BOOT } },
        ]),
      );
      if (seed > 6)
        machine.cache.recordChanges((state) => {
          heard.recorder = new ChangeRecorder(state, {
            shard: 0,
            entryBytesMax: 2 ** 24,
            wallMsOf: (ms) => ms,
          });
          return heard.recorder;
        });
      return { machine, heard };
    });
    let sequence = 0;
    let snapshot = null;
    for (let index = 2; index < 200; index++) {
      const lowWater = Math.max(1, sequence - 3);
      const commands = Array.from({ length: random.nextBetween(1, 50) }, () => ({
        session: random.nextBelow(100) === 0 ? 9 : 1,
        sequence: random.nextBelow(20) === 0 ? Math.max(1, sequence - random.nextBelow(6)) : ++sequence,
        lowWater,
        command: drawCommand(random, lengths),
      }));
      const data = entryOf(index * 3, commands, random.nextBelow(4) !== 0);
      expect(encoded.machine.apply(logIndex(index), data)).toEqual(
        decoding.machine.apply(logIndex(index), data),
      );
      release(data);
      const [ours, theirs] = [encoded.machine.cache, decoding.machine.cache];
      expect([ours.digest(), ours.accountedBytes, ours.statistics]).toEqual([
        theirs.digest(),
        theirs.accountedBytes,
        theirs.statistics,
      ]);
      expect(ours.changesSince(Math.max(0, ours.revision - 30))).toEqual(
        theirs.changesSince(Math.max(0, ours.revision - 30)),
      );
      const [ourRecords, theirRecords] = [encoded, decoding].map(({ heard }) =>
        Buffer.from(heard.recorder?.takeGroups() ?? []).toString("hex"),
      );
      expect(ourRecords).toBe(theirRecords);
      if (index % 20 === 0) snapshot = { source: encoded.machine.beginSnapshot(), digest: ours.digest() };
      if (index % 20 === 3 && snapshot !== null)
        expect(restoredDigest(snapshot.source)).toBe(snapshot.digest);
    }
    expect(decoding.heard.encodedSets).toBe(0);
    expect(encoded.heard.encodedSets).toBeGreaterThan(20);
    if (isWatched) expect(encoded.heard.events).toEqual(decoding.heard.events);
    else expect([encoded.heard.events, decoding.heard.events]).toEqual([[], []]);
  },
);

test("the fields of a small hash are set without decoding them, alone and in a transaction", () => {
  const command = { type: "call", args: ["HSET", "k", "a", "1", "b", "2"] };
  const step = { command, query: null };
  const sent = [
    { type: "open-session", node: NODE, boot: BOOT },
    command,
    { type: "transaction", conditions: [], steps: [step, step] },
  ].map((each, at) => ({ session: Math.min(at, 1), sequence: at, lowWater: 1, command: each }));
  const machine = new ShardMachine({
    host: { ...NO_HOST, hasImmutableEntries: true },
    commands: SHARD_COMMANDS,
  });
  const [decoded, packed] = [
    vi.spyOn(EncodedCall.prototype, "args", "get"),
    vi.spyOn(EncodedCall.prototype, "packed"),
  ];
  onTestFinished(() => void vi.restoreAllMocks());
  const data = entryOf(1, sent);
  machine.prepare(logIndex(1), data, () => false);
  expect(machine.apply(logIndex(1), data)).toEqual([1, 2, [0, 0]]);
  expect([decoded.mock.calls.length, packed.mock.calls.length]).toEqual([0, 3]);
});

test("SET, INCR and EXPIRE of an existing key create no string, alone and in a transaction", () => {
  const writes = [
    setCommand("k", "5", { condition: "if-present", ttlMs: 50 }),
    setCommand("k", "0", { condition: "if-absent" }),
    { type: "increment", key: "k", by: 2 },
    { type: "expire", key: "k", ttlMs: 90, condition: "always" },
  ];
  const sent = [
    { type: "open-session", node: NODE, boot: BOOT },
    setCommand("k", "1"),
    ...writes,
    { type: "transaction", conditions: [], steps: writes.map((command) => ({ command, query: null })) },
  ].map((command, at) => ({ session: Math.min(at, 1), sequence: at, lowWater: 1, command }));
  const machine = new ShardMachine({
    host: { ...NO_HOST, hasImmutableEntries: true, isWatched: () => false },
  });
  machine.apply(logIndex(1), entryOf(1, sent.slice(0, 2)));
  const spies = ["key", "value", "by"].map((name) => vi.spyOn(EncodedWrite.prototype, name, "get"));
  onTestFinished(() => void vi.restoreAllMocks());
  expect(machine.apply(logIndex(2), entryOf(2, sent.slice(2)))).toEqual([2, null, 7, 1, [4, null, 7, 1]]);
  expect(spies.map(({ mock }) => mock.calls.length)).toEqual([0, 0, 2]);
});

test("reading in place accepts the same damaged entries as decoding, with the same meaning", () => {
  const random = new Random(3, 0);
  const reencoded = (data, inPlace) => {
    try {
      return Buffer.from(entryOf(1, decodeBatch(data, inPlace).commands)).toString("hex");
    } catch (error) {
      return error.name;
    }
  };
  for (let run = 0; run < 4_000; run++) {
    const command = run % 2 === 0 ? drawCall(random) : drawCommand(random, [3, 200]);
    const data = Buffer.from(entryOf(1, [{ session: 1, sequence: 1, lowWater: 1, command }], run % 3 > 0));
    data[random.nextBetween(12, Math.min(40, data.length - 1))] = pick(
      random,
      [0, 1, 3, 4, 127, 128, 129, 255],
    );
    const damaged = data.subarray(0, data.length - random.nextBelow(2));
    expect(reencoded(damaged, true)).toBe(reencoded(damaged, false));
  }
});

test("a key that a pending placement rule would move is refused, however a replica applies its writes", () => {
  const placement = {
    shard: 0,
    shardCount: 2,
    keyHash: undefined,
    epoch: 1,
    movedRevision: 0,
    rules: "",
    next: "a:",
  };
  const sent = [
    { type: "open-session", node: NODE, boot: BOOT },
    setCommand("a:1", "1"),
    { type: "set-placement", placement },
    setCommand("a:1", "2"),
    { type: "increment", key: "a:1", by: 1 },
    { type: "expire", key: "a:1", ttlMs: 1, condition: "always" },
  ].map((command, at) => ({ session: Math.min(at, 1), sequence: at, lowWater: 1, command }));
  for (const hasImmutableEntries of [false, true]) {
    const machine = new ShardMachine({
      host: { ...NO_HOST, hasImmutableEntries, isWatched: () => false },
      scripts: {
        ...NO_RUNNER,
        hashModulo: (key, _divisor, start = 0, end = key.length) => (key.slice(start, end) === "a:1" ? 0 : 1),
      },
    });
    expect(machine.apply(logIndex(1), entryOf(1, sent)).slice(3)).toEqual([MISPLACED, MISPLACED, MISPLACED]);
    // Release 0.6.0 let an overwrite in place pass, and its entries keep that result.
    const again = sent.slice(3).map((each) => ({ ...each, sequence: each.sequence + 3 }));
    expect(machine.apply(logIndex(2), entryOf(2, again, true, { ...NEWEST_RULES, version: 6 }))).toEqual([
      hasImmutableEntries ? 2 : MISPLACED,
      MISPLACED,
      MISPLACED,
    ]);
  }
});

test("operations that wait for a lock do not read their entry after the log has released it", () => {
  const machine = new ShardMachine({
    host: { ...NO_HOST, hasImmutableEntries: true },
    commands: SHARD_COMMANDS,
  });
  let index = 0;
  const run = (command, session = 1) => {
    const data = entryOf(++index, [{ session, sequence: session * index, lowWater: session, command }]);
    machine.apply(logIndex(index), data);
    release(data);
  };
  const id = { shard: 0, session: 7, sequence: 1 };
  const steps = ["hash", "text"].map((key) => ({ command: { type: "delete", keys: [key] }, query: null }));
  const value = "v".repeat(3_000);
  run({ type: "open-session", node: NODE, boot: BOOT }, 0);
  run({ type: "prepare", id, waits: true, predicts: false, steps, conditions: [] });
  run({ type: "call", args: ["hset", "hash", "field", value] });
  run(setCommand("text", value));
  expect(machine.cache.entryCount).toBe(0);
  run({ type: "end", id, commits: true });
  expect(machine.cache.query({ type: "call", args: ["hget", "hash", "field"] }, null)).toBe(value);
  expect(machine.cache.query({ type: "get", key: "text" }, null)).toBe(value);
});
