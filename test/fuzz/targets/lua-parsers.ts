/** Damaged Lua source, library headers, JSON and MessagePack, and round trips of both codecs. */

import { deepStrictEqual, equal } from "node:assert";
import * as fc from "fast-check";
import { pack, unpack } from "msgpackr";
import { LuaEngine } from "../../../src/execution/lua/engine.ts";
import { LimitError, LuaError } from "../../../src/execution/lua/runtime/lua-error.ts";
import { LuaSyntaxError } from "../../../src/execution/lua/syntax/syntax-error.ts";
import { CurrentEntry } from "../../../src/storage/shard/current-entry.ts";
import { EntryMeter } from "../../../src/storage/shard/metering/entry-meter.ts";
import { DEEP_SOURCES } from "../../execution/lua/heavy-programs.ts";
import { NEWEST_RULES } from "../../support/entry-rules.ts";
import { createRunner } from "../../support/script-replica.ts";
import { survives } from "../inputs/checks.ts";
import { bytesOf, Dice, textOf } from "../inputs/dice.ts";
import { definedProgram, wildProgram } from "../inputs/lua-programs.ts";
import type { Target } from "../target.ts";

const LUA_WORDS = "( ) { } [[ ]] [==[ --[[ -- ' \\ \\999 .. ... 0x 1e . : , = - # ^ \n"
  .split(" ")
  .concat([" function() ", " end ", " do ", " local a ", " not ", " return ", "+1", ".a", "()"]);
const JSON_WORDS = '[ ] { } {"a": , : " \\u \\ud800 \\udc00 null -inf nan 0x 1e'.split(" ");
const PACK_WORDS = "\x91 \x81 \x81\xc0 \xdc \xdd \xdf \xdb \xcb \xc1 \xc7 \xcf".split(" ");
const HEADER_WORDS = ['"', " ", "name=", "flags=", ",", "\n", "#!", '"a b"'];

const engine = new LuaEngine();
const runner = createRunner();
const script = (text: string) => engine.compile(text, "fuzz");
const JSON_TRIP = script("cjson.decode_max_depth(1e9) return cjson.encode(cjson.decode(input))");
const PACK_TRIP = script("return cmsgpack.pack(cmsgpack.unpack(input))");

/** Values that Lua keeps apart: it has no empty list, and nil ends a list. */
const { value: anyValue } = fc.letrec((tie) => ({
  value: fc.oneof(
    { maxDepth: 4 },
    fc.oneof(
      fc.integer(),
      fc.boolean(),
      fc.string({ unit: "grapheme" }),
      fc.integer().map((n) => n / 8),
    ),
    fc.array(tie("value"), { minLength: 1 }),
    fc.dictionary(fc.stringMatching(/^[a-z]{1,5}$/), tie("value"), { minKeys: 1, noNullPrototype: true }),
  ),
}));

function trip(name: string, code: typeof JSON_TRIP, input: string, isMetered: boolean): string | undefined {
  return survives(name, input, LuaError, () => {
    try {
      return engine.run(code, { input }, { steps: 20_000_000, bytes: 64_000_000, isMetered }, 1) as string;
    } catch (error) {
      if (error instanceof LimitError) return undefined;
      throw error;
    }
  });
}

/** The meter of an entry that has just begun. */
function meteredEntry(): EntryMeter {
  const entry = new CurrentEntry();
  entry.begin(NEWEST_RULES);
  const shard = { keyspace: { size: 0 }, accountedBytes: 0, copiedBytes: 0, options: { onProgress() {} } };
  const meter = new EntryMeter(shard, entry);
  meter.reset();
  meter.beginCommand();
  return meter;
}

export const target: Target = {
  name: "lua-parsers",
  weight: 1,
  quickSeeds: 10,
  run(seed) {
    const dice = new Dice(seed);
    const value = dice.sample(anyValue);
    const json = textOf(Buffer.from(JSON.stringify(value)));
    const packed = textOf(pack(value));
    deepStrictEqual(JSON.parse(bytesOf(trip("cjson", JSON_TRIP, json, true) ?? "").toString()), value);
    deepStrictEqual(unpack(bytesOf(trip("cmsgpack", PACK_TRIP, packed, true) ?? "")), value);
    const sources = [definedProgram(dice), wildProgram(dice, ["type"]), dice.pick(DEEP_SOURCES)];
    for (let left = 20; left > 0; left--) {
      const source = dice.mutate(dice.pick(sources), LUA_WORDS);
      survives("compile", source, LuaSyntaxError, () => script(source));
      const library = `${dice.mutate("#!lua name=a", HEADER_WORDS)}\nredis.register_function('f', function() end)`;
      survives("library", library, null, () => runner.readLibrary(library, meteredEntry()));
      const flagged = dice.mutate("#!lua flags=no-writes,allow-oom\nreturn 1", HEADER_WORDS);
      survives("script header", flagged, null, () => runner.check(flagged, flagged, true));
      const damagedJson = dice.mutate(json, JSON_WORDS);
      equal(trip("cjson", JSON_TRIP, damagedJson, true), trip("cjson", JSON_TRIP, damagedJson, false));
      trip("cmsgpack", PACK_TRIP, dice.mutate(packed, PACK_WORDS), dice.oneIn(2));
    }
  },
};
