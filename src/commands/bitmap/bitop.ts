/** BITOP: strings combined bit by bit. */

import { SINCE } from "../../base/cluster-version.ts";
import { events } from "../../shard/effects/key-events.ts";
import { VERBATIM } from "../../shard/effects/replication.ts";
import { SYNTAX_ERROR } from "../../shard/execution/arguments.ts";
import { inSteps } from "../../shard/execution/incremental.ts";
import type { ShardContext } from "../../shard/execution/shard-context.ts";
import { valueBytes } from "../../shard/growth.ts";
import { scanSteps } from "../../shard/metering/prices.ts";
import { ErrorReply, type Reply, refusal } from "../../shard/reply.ts";
import { bytesOfText, textOfBytes } from "../../store/byte-text.ts";
import { stringKind } from "../../store/values/string.ts";
import type { Work } from "../../store/work.ts";
import { defineCommand } from "../define-command.ts";

const PIECE_BYTES = 128 * 1024;
/** A member that is told takes as long as some hundred of these. */
const EFFORT_OF_BYTE = 1 / 128;

/** How one more byte is added to the result. */
const OPERATIONS: Readonly<Record<string, (result: number, byte: number) => number>> = Object.freeze({
  AND: (result, byte) => result & byte,
  OR: (result, byte) => result | byte,
  XOR: (result, byte) => result ^ byte,
});

export const BITOP = defineCommand({
  name: "bitop",
  executes: "shard",
  arity: -4,
  flags: ["write", "denyoom"],
  keys: { first: 2, last: -1, flags: ["OW update", "RO access"] },
  group: "bitmap",
  syntax: "(AND|OR|XOR|NOT) destkey key [key ...]",
  summary: "Performs bitwise operations on multiple strings, and stores the result.",
  since: SINCE.collections,
  notifies: events("string", "set"),
  replicates: VERBATIM,
  makes: (shard, args) => ({
    key: args[2] as string,
    bytes: args.slice(3).reduce((most, key) => Math.max(most, valueBytes(shard, key)), 0),
  }),
  /** Shorter sources are padded to the longest, and the result is converted twice. */
  price(context) {
    const keys = context.args.slice(3);
    const longest = keys.reduce((most, key) => Math.max(most, context.stringLength(key)), 0);
    return (keys.length + 2) * scanSteps(longest);
  },
  ...inSteps(
    bytesCombined,
    function* (context): Work<Reply> {
      const name = context.arg(1).toUpperCase();
      const operation = OPERATIONS[name];
      if (operation === undefined && name !== "NOT") return SYNTAX_ERROR;
      if (name === "NOT" && context.args.length !== 4)
        return refusal("ERR BITOP NOT must be called with a single source key.");
      const sources: string[] = [];
      for (const key of context.args.slice(3)) {
        const value = context.find(key, stringKind);
        if (value instanceof ErrorReply) return value;
        sources.push(value ?? "");
      }
      const length = sources.reduce((longest, source) => Math.max(longest, source.length), 0);
      const target = context.arg(2);
      if (length === 0) {
        context.remove(target);
        return 0;
      }
      const parts: string[] = [];
      for (let from = 0; from < length; from += PIECE_BYTES) {
        const bytes = Math.min(PIECE_BYTES, length - from);
        parts.push(
          combined(
            sources.map((source) => source.slice(from, from + bytes)),
            bytes,
            operation,
          ),
        );
        yield;
      }
      return context.put(target, parts.join("")) ?? length;
    },
    EFFORT_OF_BYTE,
  ),
});

/** Of all sources together. */
function bytesCombined(context: ShardContext): number {
  let bytes = 0;
  for (const key of context.args.slice(3)) bytes += context.stringLength(key);
  return bytes;
}

/** `length` bytes of the result; behind the end of a source there are zeros. No operation: the opposite of the only one. */
function combined(
  [first = "", ...others]: readonly string[],
  length: number,
  operation: ((result: number, byte: number) => number) | undefined,
): string {
  const result = bytesOfText(first.padEnd(length, "\0"));
  if (operation === undefined) for (let at = 0; at < length; at++) result[at] = ~(result[at] as number);
  else
    for (const source of others)
      for (let at = 0; at < length; at++)
        result[at] = operation(result[at] as number, at < source.length ? source.charCodeAt(at) : 0);
  return textOfBytes(result);
}
