/**
 * Strings that change in place, compared with a plain model: alone, in transactions, in scripts that are rolled back, and during a snapshot.
 * The second replica is often replaced by a snapshot, so it holds flat strings where the first has paged ones.
 */
import { deepStrictEqual, equal, match } from "node:assert/strict";
import { VALUE_BYTES_MAX } from "../../../src/foundation/base/limits.ts";
import { CacheMachine } from "../../../src/storage/shard/cache-machine.ts";
import { PAGE_BYTES } from "../../../src/storage/store/collections/paged-string.ts";
import { openRespDoor } from "../../servers/redis/resp-fixture.ts";
import { NEWEST_RULES } from "../../support/entry-rules.ts";
import { describe } from "../commands/generator.ts";
import { IS_TRACED, ReplicaPair } from "../commands/replica-pair.ts";
import { StringModel } from "../commands/string-model.ts";
import { Dice } from "../inputs/dice.ts";
import type { Target } from "../target.ts";

const KEYS = ["a", "b", "c"];
const ROUNDS = 60;
const SLICE_BYTES = 32 * 1024;
/** Runs the commands in ARGV, each behind its number of words. */
const RUN_ALL = `local replies, at = {}, 1
  while at <= #ARGV do
    local count = tonumber(ARGV[at])
    replies[#replies + 1] = redis.call(unpack(ARGV, at + 1, at + count))
    at = at + count + 1
  end
  return replies`;
/** Together they exceed a limit. */
const FAILING = [
  ["SETBIT", "huge", String(2 ** 31), "1"],
  ["DELEX", "huge", "IFEQ", "v"],
];

/** A command that succeeds on `model`. Most positions are near the end of a page or of the string, and below `reach`. */
function draw(dice: Dice, model: StringModel, reach: number): string[] {
  const [key, other] = [dice.pick(KEYS), dice.pick(KEYS)];
  const length = model.get(key).length;
  const near = (): number => {
    const anchors = [
      0,
      length,
      2 * PAGE_BYTES,
      PAGE_BYTES * dice.size(reach / PAGE_BYTES),
      dice.nextBelow(length + 1),
    ];
    return Math.max(0, dice.pick(dice.oneIn(20) ? [reach] : anchors) + dice.nextBelow(9) - 4);
  };
  const bit = (): number => 8 * near() + dice.nextBelow(8);
  const text = (): string => (dice.bytes(6) || "\0").repeat(dice.oneIn(5) ? 1 + dice.size(6_000) : 1);
  const range = (): number[] => {
    const start = near();
    return dice.oneIn(4) ? [-1 - dice.size(30_000), -1] : [start, start + dice.size(30_000)];
  };
  const field = (): unknown[] => [
    dice.pick(["SET", "INCRBY"]),
    `u${1 + dice.nextBelow(32)}`,
    bit(),
    dice.size(2 ** 20),
  ];
  const isShort = length <= VALUE_BYTES_MAX / 8;
  const commands: (() => unknown[] | false)[] = [
    () => ["APPEND", key, text()],
    () => ["SETRANGE", key, near(), text()],
    () => ["SETBIT", key, bit(), dice.nextBelow(2)],
    () => ["BITFIELD", key, ...field(), ...dice.list(3, field).flat()],
    () => ["GETBIT", key, bit()],
    () => ["GETRANGE", key, ...range()],
    () => ["BITCOUNT", key, ...range()],
    () => ["BITPOS", key, 1, ...range()],
    () => ["STRLEN", key],
    () => isShort && ["GET", key],
    () => dice.oneIn(3) && ["SET", key, text()],
    () => dice.oneIn(3) && ["DEL", key],
    () => key !== other && model.has(key) && ["COPY", key, other, "REPLACE"],
    () => model.has(key) && ["RENAME", key, other],
    () =>
      ((isShort && model.get(other).length <= VALUE_BYTES_MAX / 8) || dice.oneIn(30)) && [
        "BITOP",
        "XOR",
        dice.pick(KEYS),
        key,
        other,
      ],
  ];
  for (;;) {
    const command = dice.pick(dice.oneIn(3) ? commands.slice(0, 4) : commands)();
    if (command !== false) return command.map(String);
  }
}

/** Returns a function that loads one more slice of a snapshot of this moment, and tells whether it has compared the result. */
function snapshotOf(machine: CacheMachine): () => boolean {
  const digest = machine.digest();
  const source = machine.beginSnapshot("blocks");
  const copy = new CacheMachine({}, null);
  const sink = copy.beginRestore();
  return () => {
    const chunk = source.next(SLICE_BYTES);
    if (chunk !== null) {
      sink.write(chunk);
      return false;
    }
    sink.finish();
    equal(copy.digest(), digest, "a snapshot has changed while it was read");
    return true;
  };
}

export const target: Target = {
  name: "strings",
  weight: 1,
  quickSeeds: 2,
  async run(seed) {
    const dice = new Dice(seed);
    const reach = seed % 8 === 0 ? VALUE_BYTES_MAX + PAGE_BYTES : dice.pick([5, 20, 100]) * PAGE_BYTES;
    const pair = new ReplicaPair(NEWEST_RULES);
    const server = await openRespDoor({ shards: 1, createShard: () => pair });
    let model = new StringModel();
    const ask = async (args: readonly string[]): Promise<unknown> => {
      if (IS_TRACED) console.log(describe(args));
      const reply = await server.ask(...args);
      if (pair.failure !== null) throw new Error(describe(args), { cause: pair.failure });
      return reply;
    };
    const evaluate = (commands: readonly string[][]) =>
      ask(["EVAL", RUN_ALL, "0", ...commands.flatMap((args) => [String(args.length), ...args])]);
    const transact = async (commands: readonly string[][]) => {
      for (const args of [["MULTI"], ...commands]) await ask(args);
      return ask(["EXEC"]);
    };
    const oneByOne = async (commands: readonly string[][]) => {
      const replies = [];
      for (const args of commands) replies.push(await ask(args));
      return replies;
    };
    let advanceSnapshot = snapshotOf(pair.machine);
    try {
      for (let round = 0; round < ROUNDS; round++) {
        const next = model.copy();
        const expected: unknown[] = [];
        const commands = Array.from({ length: 1 + dice.nextBelow(5) }, () => {
          const args = draw(dice, next, reach);
          expected.push(next.run(args));
          return args;
        });
        if (dice.oneIn(5)) {
          const reply = await dice.pick([evaluate, transact])([...commands, ...FAILING]);
          match(JSON.stringify(reply), /too long to be read/);
        } else {
          const replies = (await dice.pick([oneByOne, evaluate, transact])(commands)) as { text?: string }[];
          const plain = replies.map((reply) => reply?.text ?? reply);
          deepStrictEqual(plain, expected, commands.map(describe).join("; "));
          model = next;
        }
        if (advanceSnapshot()) advanceSnapshot = snapshotOf(pair.machine);
        if (dice.oneIn(reach > VALUE_BYTES_MAX ? 100 : 10)) pair.compareAndRestore();
      }
      for (const key of KEYS)
        for (let start = 0; start <= model.get(key).length; start += VALUE_BYTES_MAX) {
          const args = ["GETRANGE", key, String(start), String(start + VALUE_BYTES_MAX - 1)];
          equal((await ask(args)) === model.run(args), true, `${key} differs from the model`);
        }
      while (!advanceSnapshot());
      pair.compareAndRestore();
    } finally {
      await server.close();
    }
  },
};
