/** The library `cjson`. */
import type { Interpreter } from "../runtime/interpreter.ts";
import { type LuaTable, LuaUserdata, type LuaValue } from "../runtime/value.ts";
import { JsonDecoder } from "../text/json-decode.ts";
import { JsonEncoder } from "../text/json-encode.ts";
import { JsonSettings } from "../text/json-settings.ts";
import { type Arguments, library } from "./library.ts";

const LARGEST_INTEGER = 2 ** 31 - 1;

export function jsonLibrary(interpreter: Interpreter): LuaTable {
  const nothing = new LuaUserdata("(nil)");
  let settings = new JsonSettings();
  let run = -1;
  const current = (): JsonSettings => {
    if (run !== interpreter.runs) settings = new JsonSettings();
    run = interpreter.runs;
    return settings;
  };
  const table = library(interpreter, {
    encode(args, check) {
      if (args.length !== 1) check.refuse(1, "expected 1 argument");
      return new JsonEncoder(interpreter, current()).encode(args[0]);
    },
    decode(args, check) {
      if (args.length !== 1) check.refuse(1, "expected 1 argument");
      return new JsonDecoder(interpreter, current(), nothing, check.text(args, 1)).decode();
    },
    encode_sparse_array(args, check) {
      const options = current();
      options.sparseConverts = choice(args, check, 1, options.sparseConverts);
      options.sparseRatio = whole(args, check, 2, options.sparseRatio, 0);
      options.sparseSafe = whole(args, check, 3, options.sparseSafe, 0);
      return [options.sparseConverts, options.sparseRatio, options.sparseSafe];
    },
    encode_max_depth(args, check) {
      const options = current();
      options.encodeDepthMax = whole(args, check, 1, options.encodeDepthMax, 1);
      return options.encodeDepthMax;
    },
    decode_max_depth(args, check) {
      const options = current();
      options.decodeDepthMax = whole(args, check, 1, options.decodeDepthMax, 1);
      return options.decodeDepthMax;
    },
    encode_number_precision(args, check) {
      const options = current();
      options.digits = whole(args, check, 1, options.digits, 1, 14);
      return options.digits;
    },
    /** Nothing depends on it: there is no buffer to keep. */
    encode_keep_buffer: (args, check) => choice(args, check, 1, true),
    encode_invalid_numbers(args, check) {
      const options = current();
      if (args[0] === "null") options.encodesInvalid = "null";
      else if (args[0] !== undefined)
        options.encodesInvalid = choice(args, check, 1, false) ? "written" : "refused";
      return options.encodesInvalid === "null" ? "null" : options.encodesInvalid === "written";
    },
    decode_invalid_numbers(args, check) {
      const options = current();
      options.decodesInvalid = choice(args, check, 1, options.decodesInvalid);
      return options.decodesInvalid;
    },
  });
  table.set("null", nothing);
  table.set("_NAME", "cjson");
  table.set("_VERSION", "2.1.0");
  return table;
}

function choice(args: readonly LuaValue[], check: Arguments, at: number, otherwise: boolean): boolean {
  const value = args[at - 1];
  if (value === undefined) return otherwise;
  if (typeof value === "boolean") return value;
  const text = check.text(args, at);
  return text === "on" || (text === "off" ? false : check.refuse(at, `invalid option '${text}'`));
}

function whole(
  args: readonly LuaValue[],
  check: Arguments,
  at: number,
  otherwise: number,
  least: number,
  most = LARGEST_INTEGER,
): number {
  const value = check.integer(args, at, otherwise);
  if (value >= least && value <= most) return value;
  return check.refuse(1, `expected integer between ${least} and ${most}`);
}
