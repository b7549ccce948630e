/** The reader of RDB files, on damaged files of real servers. */
import { equal } from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { readRdb, UnreadableRdb } from "../../../src/storage/rdb/rdb-records.ts";
import { keyCommands } from "../../../src/streams/import/key-commands.ts";
import { shown } from "../inputs/checks.ts";
import { Dice, textOf } from "../inputs/dice.ts";
import type { Target } from "../target.ts";

/** The fuzzer runs in the root of the project. */
const FOLDER = "test/storage/rdb/files";
const FILES = readdirSync(FOLDER)
  .sort()
  .map((name) => readFileSync(`${FOLDER}/${name}`, "latin1"))
  // A zipmap, and the mark that ends a diskless sync.
  .concat(
    `REDIS0003\x09\x01h\x11\x02\x01a\x01\x011?\x01b\xfe\x01\x00\x00\x00\x002\xff\xff${"5e".repeat(20)}`,
  );
/** Types, opcodes and lengths. */
const WORDS = [
  ..."\x00\x07\x0f\x12\x16\x18\x19\x1b\x1c\x80\x81\xc3\xf4\xf5\xf7\xfa\xfc\xfd\xfe\xff",
  "\x80\xff\xff\xff\xff",
  `\x81${"\xff".repeat(8)}`,
];

/** The commands that an import would send, and whether it would end with an error. */
async function outcomeOf(chunks: readonly string[]): Promise<string> {
  async function* source(): AsyncGenerator<string> {
    yield* chunks;
  }
  let outcome = "";
  try {
    for await (const record of readRdb(source()))
      outcome += JSON.stringify(record.type === "key" ? [...keyCommands(record, (atMs) => atMs)] : record);
    return outcome;
  } catch (error) {
    if (error instanceof UnreadableRdb) return `${outcome} refused`;
    throw new Error(`${error} for ${shown(chunks.join(""))}`, { cause: error });
  }
}

export const target: Target = {
  name: "rdb-files",
  weight: 1,
  quickSeeds: 10,
  async run(seed) {
    const dice = new Dice(seed);
    for (let left = 30; left > 0; left--) {
      const valid = dice.pick(FILES);
      // Replacing a byte keeps the lengths around it valid, so the damage reaches the inside of packed lists.
      const at = dice.nextBelow(valid.length);
      const file = dice.oneIn(2)
        ? dice.mutate(valid, WORDS)
        : valid.slice(0, at) + String.fromCharCode(dice.nextBelow(256)) + valid.slice(at + 1);
      equal(await outcomeOf(dice.chunks(file).map(textOf)), await outcomeOf([file]), shown(file));
    }
  },
};
