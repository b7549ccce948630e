/**
 * `crema get`, `crema set` and `crema del`: single keys, for people and shell scripts.
 */
import { isUtf8 } from "node:buffer";
import { buffer } from "node:stream/consumers";
import { parseDurationMs } from "../../src/foundation/config/duration.ts";
import { isPacked, packValue } from "../../src/foundation/encoding/packed-values.ts";
import { packedText } from "../../src/servers/http/packed-text.ts";
import { escapeControls } from "../terminal/escaping.ts";
import { UsageError } from "../usage-error.ts";
import { JSON_FLAG, type OperatorCommand } from "./command.ts";
import { writeOutcome } from "./outcome.ts";

const WHOLE_VALUE = Object.freeze({ depth: null, maxArrayLength: null, maxStringLength: null });

export const getCommand: OperatorCommand = {
  name: "get",
  usage: "<key>",
  meaning: "print a value; exit code 1 when there is no such key",
  flags: [
    { name: "local", meaning: "read the node's own replica: faster, up to 5 s old", placeholder: null },
    { name: "stale", meaning: "as --local, but at any age: needs no majority", placeholder: null },
    { name: "raw", meaning: "print only the value's bytes, without a newline", placeholder: null },
    JSON_FLAG,
  ],
  examples: [["$0 get user:1", "read a value with linearizable consistency"]],
  async run(given, context) {
    const { cluster, stdout } = context;
    const key = given.positional.key ?? "";
    if (given.flags.raw !== undefined && given.flags.json !== undefined)
      throw new UsageError("--raw and --json are mutually exclusive");
    const consistency = (["stale", "local"] as const).find((flag) => given.flags[flag] !== undefined);
    const value = await cluster.get(key, consistency ?? "linearizable");
    if (given.flags.json !== undefined) {
      writeOutcome(given, context, { key, ...valueDocument(value) });
      return value === null ? 1 : 0;
    }
    if (value === null) {
      process.stderr.write(`crema: no such key: ${escapeControls(key)}\n`);
      return 1;
    }
    // Strings are escaped on their way out; a pipe and --raw get the bytes.
    const isForPerson = stdout.isTTY && given.flags.raw === undefined;
    const packed = isForPerson ? packedText(value, WHOLE_VALUE) : null;
    if (packed !== null) stdout.write(`${packed} ${context.colours.dim("(packed)")}`);
    else stdout.write(isForPerson ? Buffer.from(value).toString() : value);
    if (given.flags.raw === undefined) stdout.write("\n");
    return 0;
  },
};

export const setCommand: OperatorCommand = {
  name: "set",
  usage: "<key> [value]",
  meaning: "store a value from an argument or standard input",
  flags: [
    { name: "ttl", meaning: "expire the key after this time, such as 30s or 1h", placeholder: "duration" },
    {
      name: "packed",
      meaning: "read the value as JSON, and store it as a namespace does by default",
      placeholder: null,
    },
    JSON_FLAG,
  ],
  examples: [
    ["$0 set user:1 Alice --ttl 1h", "store a value for an hour"],
    ["$0 set photo:1 < alice.jpg", "store a file"],
    ["$0 set flags:beta false --packed", "store a boolean for the typed API"],
  ],
  async run(given, context) {
    const { cluster, stdin } = context;
    const ttlText = given.flags.ttl;
    const ttlMs = ttlText === undefined ? null : parseDurationMs(ttlText);
    if (ttlText !== undefined && (ttlMs === null || ttlMs === 0)) {
      throw new UsageError(`--ttl: '${ttlText}' is not a duration, like 30s, 10m or 1h`);
    }
    const value = given.positional.value;
    if (value === undefined && stdin.isTTY)
      throw new UsageError("set needs a value, as an argument or on standard input");
    const key = given.positional.key ?? "";
    const input = value ?? (await buffer(stdin));
    const keepsType = given.flags.packed !== undefined || (typeof input !== "string" && isPacked(input));
    const replacesPacked = !keepsType && (await cluster.holdsPacked(key));
    await cluster.set(key, given.flags.packed === undefined ? input : packedJson(input.toString()), ttlMs);
    if (replacesPacked)
      process.stderr.write(
        `crema: warning: ${escapeControls(key)} held a packed value and now holds text, which programs read as a string; ` +
          "to store a boolean, number or object, repeat the command with --packed\n",
      );
    writeOutcome(given, context, { key, stored: true });
    return 0;
  },
};

export const delCommand: OperatorCommand = {
  name: "del",
  usage: "<key>",
  meaning: "remove a key; exit code 1 when there is no such key",
  flags: [JSON_FLAG],
  examples: [],
  async run(given, context) {
    const key = given.positional.key ?? "";
    const deleted = await context.cluster.delete(key);
    if (deleted || given.flags.json !== undefined) {
      writeOutcome(given, context, { key, deleted });
      return deleted ? 0 : 1;
    }
    process.stderr.write(`crema: no such key: ${escapeControls(key)}\n`);
    return 1;
  },
};

function packedJson(text: string): string | Uint8Array {
  try {
    return packValue(JSON.parse(text));
  } catch (error) {
    if (!(error instanceof SyntaxError || error instanceof TypeError)) throw error;
    throw new UsageError(`--packed needs a JSON value, such as false, 42 or '{"a":1}': ${error.message}`);
  }
}

/** JSON has no bytes: what is no text is in base64. */
function valueDocument(value: Uint8Array | null): object {
  if (value === null) return { value };
  return isUtf8(value)
    ? { value: Buffer.from(value).toString() }
    : { valueBase64: Buffer.from(value).toString("base64") };
}
