/** Generated Redis commands run on a recorded shard, and a copy applies the records. */
import { expect, test } from "vitest";
import { BatchBuilder } from "../../../../src/consensus/host/batch-builder.ts";
import { SHARD_COMMANDS } from "../../../../src/execution/commands/command-table.ts";
import { bootNonce, logIndex, nodeId, shardId } from "../../../../src/foundation/base/ids.ts";
import { Random } from "../../../../src/foundation/base/random.ts";
import { ByteWriter } from "../../../../src/foundation/encoding/byte-writer.ts";
import { NO_HOST, ShardMachine } from "../../../../src/requests/replica/shard-machine.ts";
import { differenceOf } from "../../../../src/sim/shard-contents.ts";
import { CacheMachine, ExpiredFirst } from "../../../../src/storage/shard/cache-machine.ts";
import type { LogOp } from "../../../../src/storage/shard/log-op.ts";
import type { Query } from "../../../../src/storage/shard/query.ts";
import type { Reply } from "../../../../src/storage/shard/reply.ts";
import { encodeClockMarks } from "../../../../src/storage/shard-codec/clock-marks-codec.ts";
import { encodeRules, encodeSessionOp } from "../../../../src/storage/shard-codec/log-op-codec.ts";
import { FrameSplitter } from "../../../../src/streams/changes/format/change-frame.ts";
import { readEntryFrame } from "../../../../src/streams/changes/format/entry-frame.ts";
import { BacklogMemory } from "../../../../src/streams/changes/stream/change-log.ts";
import { ShardTap } from "../../../../src/streams/changes/stream/shard-tap.ts";
import { DiscardingClient } from "../../../fuzz/commands/discarding-client.ts";
import { generate, pick, TEMPLATES } from "../../../fuzz/commands/generator.ts";
import { fillCommands, OrdinaryValues } from "../../../fuzz/commands/values.ts";
import { openRespDoor } from "../../../servers/redis/resp-fixture.ts";
import { amount } from "../../../support/amount.ts";
import { NEWEST_RULES } from "../../../support/entry-rules.ts";
import { createRunner } from "../../../support/script-replica.ts";

const SEEDS = amount(3, 60);
const EPOCH_MS = 1_700_000_000_000;

function recordedMachine(isWatched: boolean) {
  const host = { ...NO_HOST, isWatched: () => isWatched, hasImmutableEntries: !isWatched };
  const machine = new ShardMachine({ host, scripts: createRunner(), commands: SHARD_COMMANDS });
  const tap = new ShardTap({
    shard: shardId(0),
    machine,
    memory: new BacklogMemory(64 * 2 ** 20, { setTimer: () => ({ cancel: () => {} }) }),
    clock: { wallMs: () => EPOCH_MS },
    termAt: () => 1,
    isCompacted: () => false,
    isHalted: () => false,
    onAdvance: () => {},
  });
  machine.tap = tap;
  return { machine, tap };
}

/** Two replicas, of which one may take the byte path, and a copy. */
class RecordedShard {
  readonly replicas = [recordedMachine(false), recordedMachine(true)];
  readonly copy = new CacheMachine({}, null, createRunner(), SHARD_COMMANDS);
  readonly types = new Set<string>();
  failure: unknown = null;
  #index = 0;

  constructor() {
    this.write(
      { type: "open-session", node: nodeId("00000000000000aa"), boot: bootNonce("00000000000000bb") },
      0,
    );
    this.write({ type: "record-changes", forMs: 2 ** 50 }, 0);
  }

  get machine() {
    return this.replicas[0].machine.cache;
  }

  write(command: LogOp, nowMs: number): Reply {
    const index = logIndex(++this.#index);
    const writer = new ByteWriter();
    encodeSessionOp(writer, { session: 1, sequence: index, lowWater: index, command });
    const batch = new BatchBuilder();
    batch.append(writer.view());
    writer.reset();
    encodeRules(writer, NEWEST_RULES);
    encodeClockMarks(writer, { atMs: 0, epochMs: EPOCH_MS, nodes: [] });
    const data = batch.finish(nowMs, writer.view());
    const [[reply]] = this.replicas.map(({ machine }) => machine.apply(index, data));
    try {
      if (index > 2) this.#copyEntry(index);
    } catch (error) {
      this.failure ??= error;
    }
    return reply as Reply;
  }

  read(query: Query, nowMs: number): Reply {
    const reply = this.machine.query(query, nowMs);
    if (!(reply instanceof ExpiredFirst)) return reply;
    this.write({ type: "remove-expired", items: reply.items }, nowMs);
    return this.read(query, nowMs);
  }

  #copyEntry(index: number): void {
    const [bytes, other] = this.replicas.map(({ tap }) => Buffer.concat(tap.log.framesAfter(index - 1, 1)));
    if (!bytes.equals(other)) throw new Error("the replicas have recorded different frames");
    const [frame] = new FrameSplitter().push(bytes);
    for (const record of readEntryFrame(frame).groups.flatMap(({ records }) => records)) {
      this.types.add(record.type);
      this.copy.applyRecord(record);
    }
  }
}

const WRITES = TEMPLATES.filter(
  ({ family, words }) =>
    (family === "write" || family === "keyspace") &&
    !/^(wait|debug|b[lrz].*(pop|move|push).*)$/.test(words[0]),
);

async function withServer(
  work: (send: (...commands: string[][]) => Promise<void>, shard: RecordedShard) => Promise<void>,
) {
  const shard = new RecordedShard();
  const server = await openRespDoor({ shards: 1, createShard: () => shard });
  const client = new DiscardingClient(server.server.address.port);
  try {
    await work(async (...commands) => {
      await client.send(commands);
      server.door.asked.length = 0;
      const problem = shard.failure ?? differenceOf(shard.machine, shard.copy);
      if (problem !== null) throw new Error(`${JSON.stringify(commands).slice(0, 300)}: ${problem}`);
    }, shard);
  } finally {
    client.close();
    await server.close();
  }
}

test.each(Array.from({ length: SEEDS }, (_, seed) => seed))(
  "a copy equals the shard after each generated write (seed %i)",
  (seed) =>
    withServer(async (send) => {
      const random = new Random(55, seed);
      const values = new OrdinaryValues(random);
      const draw = () =>
        generate(pick(random, WRITES), values, random).filter((arg) => arg.toUpperCase() !== "BLOCK");
      for (let done = 0; done < 600; done++) {
        if (done % 100 === 0) {
          await send(["SELECT", pick(random, ["0", "3"])]);
          for (const command of fillCommands(random, pick(random, [5, 200]), 8)) await send(command);
        }
        const way = random.nextBelow(8);
        if (way === 0) await send(["MULTI"], draw(), draw(), draw(), ["EXEC"]);
        else if (way === 1)
          await send(["EVAL", "redis.pcall(unpack(ARGV)) redis.pcall(unpack(ARGV))", "0", ...draw()]);
        else await send(draw());
      }
    }),
);

test("long strings, moves, consumer groups, libraries and flushes are copied exactly", () =>
  withServer(async (send, shard) => {
    const commands = [
      `SET text ${"x".repeat(5_000)} EX 1000`,
      "APPEND text more",
      "SETRANGE text 7 seven",
      "SETBIT text 3 0",
      "BITFIELD text INCRBY u8 8 3",
      "PERSIST text",
      "SET short a",
      "SET short b PX 5000",
      "SET short c",
      "RPUSH from a b c d",
      "RPUSH to z",
      "LMOVE from to LEFT RIGHT",
      "RPOPLPUSH from to",
      "BLMOVE from to RIGHT RIGHT 0",
      "SADD one a b",
      "SADD two c",
      "SMOVE one two a",
      "XADD events * a 1",
      "XADD events * a 2",
      "XADD others * a 2",
      "XGROUP CREATE events group 0",
      "XGROUP CREATE others group 0",
      "XREADGROUP GROUP group ann COUNT 1 STREAMS events >",
      "XREADGROUP GROUP group bob STREAMS events others > >",
      "XREADGROUP GROUP group bob STREAMS events others > 0",
      "XREADGROUP GROUP group bob STREAMS events >",
      "XAUTOCLAIM events group cat 0 0",
      "XADD events MAXLEN ~ 1 * a 3",
      "SWAPDB 0 1",
      "SET other 1",
      "FLUSHDB",
      "FLUSHALL",
    ];
    for (const command of commands) await send(command.split(" "));
    await send(["FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('f', function() return 1 end)"]);
    await send(["FUNCTION", "FLUSH"]);
    expect([...shard.types].sort()).toEqual([
      "clear",
      "command",
      "delete",
      "expire",
      "libraries",
      "redis",
      "set",
    ]);
  }));

test("a change of a long string is recorded as its command, from the one that creates it", () =>
  withServer(async (send, shard) => {
    await send(["SETBIT", "bits", `${2 ** 27}`, "1"]);
    await send(
      ["MULTI"],
      ["APPEND", "bits", "more"],
      ["BITFIELD", "bits", "INCRBY", "u8", `${2 ** 27 + 99}`, "3"],
      ["EVAL", "redis.call('setrange', 'bits', 7, 'seven')", "0"],
      ["EXEC"],
    );
    expect([...shard.types]).toEqual(["command"]);
    await send(["RENAME", "bits", "moved"], ["SETBIT", "moved", "3", "1"]);
  }));

test("recording ends with the first entry after its time", () => {
  const shard = new RecordedShard();
  const [{ tap }] = shard.replicas;
  expect(tap.log).not.toBeNull();
  shard.write({ type: "append", key: "a", value: "b" }, 2 ** 50 + 1);
  expect(tap.log).toBeNull();
  expect(shard.machine.recordsUntilMs).toBe(0);
});
