/** BITOP: strings combined bit by bit. */

import { readLatin1, writeLatin1 } from "../../../foundation/base/latin1.ts";
import { VALUE_BYTES_MAX } from "../../../foundation/base/limits.ts";
import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import { events } from "../../../storage/shard/effects/key-events.ts";
import { VERBATIM } from "../../../storage/shard/effects/replication.ts";
import { SYNTAX_ERROR } from "../../../storage/shard/execution/arguments.ts";
import { inSteps } from "../../../storage/shard/execution/incremental.ts";
import type { ShardContext } from "../../../storage/shard/execution/shard-context.ts";
import { valueBytes } from "../../../storage/shard/growth.ts";
import { scanSteps } from "../../../storage/shard/metering/prices.ts";
import { ErrorReply, type Reply, refusal } from "../../../storage/shard/reply.ts";
import { PagedString } from "../../../storage/store/collections/paged-string.ts";
import type { StringValue } from "../../../storage/store/value-table.ts";
import type { Work } from "../../../storage/store/work.ts";
import { defineCommand } from "../define-command.ts";

const PIECE_BYTES = 128 * 1024;
/** A member that is told takes as long as some hundred of these. */
const EFFORT_OF_BYTE = 1 / 128;

/** How one more word is added to the result. */
const OPERATIONS: Readonly<Record<string, (result: number, word: number) => number>> = Object.freeze({
  AND: (result, word) => result & word,
  OR: (result, word) => result | word,
  XOR: (result, word) => result ^ word,
});

/** Operations of Redis 8.2, by the bits of the first source, of any other, and of at least two. */
const SELECTIONS: Readonly<Record<string, (first: number, others: number, repeated: number) => number>> =
  Object.freeze({
    DIFF: (first, others) => first & ~others,
    DIFF1: (first, others) => others & ~first,
    ANDOR: (first, others) => first & others,
    ONE: (first, others, repeated) => (first | others) & ~repeated,
  });

export const BITOP = defineCommand({
  name: "bitop",
  executes: "shard",
  arity: -4,
  flags: ["write", "denyoom"],
  keys: { first: 2, last: -1, flags: ["OW update", "RO access"] },
  group: "bitmap",
  syntax: "(AND|OR|XOR|NOT|DIFF|DIFF1|ANDOR|ONE) destkey key [key ...]",
  summary: "Performs bitwise operations on multiple strings, and stores the result.",
  optionsSince: (args) => (selects(args) ? STORED_SINCE.commandsOfVersion3 : undefined),
  notifies: events("string", "set"),
  replicates: (args, ...more) => (selects(args) ? null : VERBATIM(args, ...more)),
  makes: (shard, args) => ({
    key: args[2] as string,
    bytes: args.slice(3).reduce((most, key) => Math.max(most, valueBytes(shard, key)), 0),
  }),
  /** Shorter sources are padded to the longest, and the result is converted twice. */
  price(context) {
    if (selects(context.args) && !context.allows(STORED_SINCE.commandsOfVersion3)) return 0;
    const keys = context.args.slice(3);
    const longest = keys.reduce((most, key) => Math.max(most, context.stringLength(key)), 0);
    return (keys.length + 2) * scanSteps(longest);
  },
  ...inSteps(
    bytesCombined,
    function* (context): Work<Reply> {
      const name = context.arg(1).toUpperCase();
      const operation = OPERATIONS[name];
      const selection = context.allows(STORED_SINCE.commandsOfVersion3) ? SELECTIONS[name] : undefined;
      if ((operation ?? selection) === undefined && name !== "NOT") return SYNTAX_ERROR;
      if (selection !== undefined && name !== "ONE" && context.args.length === 4)
        return refusal(`ERR BITOP ${name} must be called with at least two source keys.`);
      if (name === "NOT" && context.args.length !== 4)
        return refusal("ERR BITOP NOT must be called with a single source key.");
      const sources: StringValue[] = [];
      for (const key of context.args.slice(3)) {
        const value = context.findString(key);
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
      const paged = length > VALUE_BYTES_MAX ? new PagedString() : null;
      for (let from = 0; from < length; from += PIECE_BYTES) {
        const bytes = Math.min(PIECE_BYTES, length - from);
        const pieces = sources.map((source) => source.slice(from, from + bytes));
        const part =
          selection === undefined ? combined(pieces, bytes, operation) : selected(pieces, bytes, selection);
        if (paged === null) parts.push(part);
        else paged.set(from, part);
        yield;
      }
      return context.put(target, paged ?? parts.join("")) ?? length;
    },
    EFFORT_OF_BYTE,
  ),
});

function selects(args: readonly string[]): boolean {
  return SELECTIONS[args[1]?.toUpperCase() ?? ""] !== undefined;
}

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
  operation: ((result: number, word: number) => number) | undefined,
): string {
  const result = wordsOf(first, length);
  if (operation === undefined)
    for (let at = 0; at < result.length; at++) result[at] = ~(result[at] as number);
  else
    for (const source of others) {
      const words = wordsOf(source, length);
      for (let at = 0; at < result.length; at++)
        result[at] = operation(result[at] as number, words[at] as number);
    }
  return textOfWords(result, length);
}

/** As {@link combined}, for one of {@link SELECTIONS}. */
function selected(
  [first = "", ...rest]: readonly string[],
  length: number,
  select: (typeof SELECTIONS)[string],
): string {
  const result = wordsOf(first, length);
  const others = new Int32Array(result.length);
  const repeated = new Int32Array(result.length);
  for (const source of rest) {
    const words = wordsOf(source, source.length);
    for (let at = 0; at < words.length; at++) {
      const word = words[at] as number;
      repeated[at] = (repeated[at] as number) | (word & ((others[at] as number) | (result[at] as number)));
      others[at] = (others[at] as number) | word;
    }
  }
  for (let at = 0; at < result.length; at++)
    result[at] = select(result[at] as number, others[at] as number, repeated[at] as number);
  return textOfWords(result, length);
}

/** Returns `text`, padded with zeros to `length` bytes, as words of four bytes. Bitwise operations do not depend on the byte order. */
function wordsOf(text: string, length: number): Int32Array {
  const words = new Int32Array(Math.ceil(length / 4));
  writeLatin1(new Uint8Array(words.buffer), 0, text);
  return words;
}

function textOfWords(words: Int32Array, length: number): string {
  return readLatin1(new Uint8Array(words.buffer), 0, length);
}
