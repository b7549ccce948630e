/** The readers of append-only files, gzip and manifests, and the translation of the commands in such files. */
import { equal, ok } from "node:assert/strict";
import { gzipSync } from "node:zlib";
import { DATA_COMMANDS } from "../../../src/execution/commands/command-table.ts";
import { requestText } from "../../../src/execution/resp/request-text.ts";
import { UnreadableRdb } from "../../../src/storage/rdb/rdb-records.ts";
import { Census } from "../../../src/streams/import/census.ts";
import { ImportFailed, UnreadableInput } from "../../../src/streams/import/failures.ts";
import { fileRecords } from "../../../src/streams/import/input/file-records.ts";
import { filesInManifest } from "../../../src/streams/import/input/manifest.ts";
import { Selection } from "../../../src/streams/import/selection.ts";
import { inspect } from "../../../src/streams/import/snapshot-import.ts";
import { shown, survives } from "../inputs/checks.ts";
import { bytesOf, Dice, textOf } from "../inputs/dice.ts";
import type { Target } from "../target.ts";

const NAMES = DATA_COMMANDS.filter(({ flags }) => flags.includes("write"))
  .map(({ name }) => name)
  .concat("select", "multi", "exec", "function", "eval");
const ARGUMENTS =
  " k k2 other 0 1 2 -1 1.5 99999999999 * FIELDS PX DB STORE BY NX CREATE RESTORE STREAMS u8".split(" ");
const LOG_WORDS = ["*", "$", "#TS:1\r\n", "\r\n", "-1", "0", "999999999"];
const PREAMBLE = "REDIS0004\x00\x01k\x01v\xff";
const MANIFEST =
  'file a.1.base.rdb seq 1 type b\nfile "a \\x41" seq 1 type i startoffset 0\nfile b seq 2 type i\n';
const MANIFEST_WORDS = ['"', "\\", "\\x2f", "..", "/", " ", "\n", "file ", "type h"];

/** What a dry run would report. */
async function outcomeOf(chunks: readonly string[]): Promise<string> {
  async function* source(): AsyncGenerator<string, void> {
    yield* chunks;
  }
  const census = new Census(0);
  const selection = new Selection({ databases: [0, 1], prefix: "k" }, true);
  try {
    await inspect({ bytes: null, read: () => fileRecords(source(), false) }, selection, census);
    return JSON.stringify([census.keys, census.writes, [...census.unsupported]]);
  } catch (error) {
    if ([UnreadableInput, UnreadableRdb, ImportFailed].some((type) => error instanceof type))
      return "refused";
    throw new Error(`${error} for ${shown(chunks.join(""))}`, { cause: error });
  }
}

export const target: Target = {
  name: "append-only-files",
  weight: 1,
  quickSeeds: 10,
  async run(seed) {
    const dice = new Dice(seed);
    for (let left = 30; left > 0; left--) {
      const commands = dice.list(12, () =>
        requestText([dice.pick(NAMES), ...dice.list(8, () => dice.pick(ARGUMENTS))]),
      );
      const valid = (dice.oneIn(3) ? PREAMBLE : "") + commands.join("");
      const file = dice.oneIn(2) ? valid : dice.mutate(valid, LOG_WORDS);
      const compressed = textOf(gzipSync(bytesOf(file)));
      equal(
        await outcomeOf(dice.chunks(dice.oneIn(4) ? compressed : file).map(textOf)),
        await outcomeOf([file]),
        shown(file),
      );
      await outcomeOf(dice.chunks(dice.mutate(compressed)).map(textOf));

      const manifest = dice.mutate(MANIFEST, MANIFEST_WORDS);
      const names = survives("filesInManifest", manifest, UnreadableInput, () => filesInManifest(manifest));
      ok(!names?.some((name) => name.includes("/") || name === ".."), shown(manifest));
    }
  },
};
