/** A replica that applies SETs from their bytes against one that decodes them. */
import { expect, test } from "vitest";
import { BatchBuilder } from "../../../../src/consensus/host/batch-builder.ts";
import { SHARD_COMMANDS } from "../../../../src/execution/commands/command-table.ts";
import { logIndex } from "../../../../src/foundation/base/ids.ts";
import { Random } from "../../../../src/foundation/base/random.ts";
import { ByteWriter } from "../../../../src/foundation/encoding/byte-writer.ts";
import { NO_HOST, ShardMachine } from "../../../../src/requests/replica/shard-machine.ts";
import { EncodedSet } from "../../../../src/storage/shard/ops/encoded-set.ts";
import {
  decodeBatch,
  encodeRules,
  encodeSessionOp,
} from "../../../../src/storage/shard-codec/log-op-codec.ts";
import { pick } from "../../../fuzz/commands/generator.ts";
import { NEWEST_RULES } from "../../../support/entry-rules.ts";
import { BOOT, NODE, setCommand } from "../shard-driver.ts";

const KEYS = ["a", "key:2", "k".repeat(127), "k".repeat(128), "crema:load:{a}", "tag:x", "\xe9\x00"];
const LENGTHS = [0, 1, 8, 9, 20, 24, 33, 64, 64, 64, 127, 128, 500, 512, 513, 3_000, 16_383, 16_384];

function entryOf(stampMs: number, commands, isMetered = true) {
  const builder = new BatchBuilder();
  const writer = new ByteWriter();
  for (const command of commands) {
    writer.reset();
    encodeSessionOp(writer, command);
    builder.append(writer.view());
  }
  writer.reset();
  encodeRules(writer, NEWEST_RULES);
  return builder.finish(stampMs, isMetered ? writer.view() : null);
}

function drawCommand(random: Random, lengths: readonly number[]) {
  const key = pick(random, KEYS);
  const value = String.fromCharCode(random.nextBelow(256)).repeat(pick(random, lengths));
  const dice = random.nextBelow(20);
  if (dice === 0) return { type: "delete", keys: [key] };
  if (dice === 1) return { type: "call", args: ["hset", key, "f", "1"] };
  if (dice === 2) return setCommand(key, value, { ttlMs: -1 });
  if (dice === 3) return setCommand(key, value, { condition: "if-absent" });
  return setCommand(key, value, { ttlMs: pick(random, [0, 0, 0, 5, 300, 2 ** 50]) });
}

function restoredDigest(source) {
  const copy = new ShardMachine({ commands: SHARD_COMMANDS });
  const sink = copy.beginRestore();
  for (let slice = source.next(1_000); slice !== null; slice = source.next(1_000)) sink.write(slice);
  sink.finish();
  sink.install();
  return copy.cache.digest();
}

test.each([1, 2, 3, 4, 5, 6])("replies, state, history, events and snapshots are equal (seed %i)", (seed) => {
  const random = new Random(0, seed);
  const lengths = seed % 2 === 0 ? LENGTHS : [60, 64, 70];
  const isWatched = seed > 2;
  const [decoding, encoded] = [true, false].map((decodes) => {
    const heard = { events: [], encodedSets: 0 };
    const note = (...event) => heard.events.push(event);
    const host = {
      ...NO_HOST,
      hasImmutableEntries: !decodes,
      isWatched: () => isWatched,
      onChange: note,
      onNote: note,
    };
    const machine = new ShardMachine({ host, commands: SHARD_COMMANDS });
    machine.cache.observers.add({ appliedEncodedSet: () => heard.encodedSets++ });
    machine.apply(
      logIndex(1),
      entryOf(1, [
        { session: 0, sequence: 0, lowWater: 0, command: { type: "open-session", node: NODE, boot: BOOT } },
      ]),
    );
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
    const [ours, theirs] = [encoded.machine.cache, decoding.machine.cache];
    expect([ours.digest(), ours.accountedBytes, ours.statistics]).toEqual([
      theirs.digest(),
      theirs.accountedBytes,
      theirs.statistics,
    ]);
    expect(ours.changesSince(Math.max(0, ours.revision - 30))).toEqual(
      theirs.changesSince(Math.max(0, ours.revision - 30)),
    );
    if (index % 20 === 0) snapshot = { source: encoded.machine.beginSnapshot(), digest: ours.digest() };
    if (index % 20 === 3 && snapshot !== null) expect(restoredDigest(snapshot.source)).toBe(snapshot.digest);
  }
  expect(decoding.heard.encodedSets).toBe(0);
  expect(encoded.heard.encodedSets).toBeGreaterThan(20);
  if (isWatched) expect(encoded.heard.events).toEqual(decoding.heard.events);
  else expect(encoded.heard.events.length).toBeLessThan(decoding.heard.events.length);
});

test("an entry that is much larger than its SETs is not kept alive by them", () => {
  const set = { session: 1, sequence: 1, lowWater: 1, command: setCommand("k", "v") };
  const large = { ...set, command: setCommand("k", "v".repeat(20_000)) };
  expect(decodeBatch(entryOf(1, [set, set]), true).commands[0]).toBeInstanceOf(EncodedSet);
  expect(decodeBatch(entryOf(1, [set, large]), true).commands).toEqual([set, large]);
});
