/**
 * The logs of hashes, lists, sets and sorted sets. They are replayed into the cluster's own collections, which take
 * strings with one byte in each code unit. An entry is an operation and two strings, each preceded by its length as a varint.
 * Logs are stored on disk, so the meaning of an operation never changes.
 */
import { assert } from "../../../foundation/base/assert.ts";
import { scoreOf, scoreText } from "../../../storage/store/collections/score-text.ts";
import type { SortedSet } from "../../../storage/store/collections/sorted-set.ts";
import type { TextList } from "../../../storage/store/collections/text-list.ts";
import type { TextTable } from "../../../storage/store/collections/text-table.ts";
import type { CollectionKind } from "../../../storage/store/value-kind.ts";
import { hashKind } from "../../../storage/store/values/hash.ts";
import { listKind } from "../../../storage/store/values/list.ts";
import { setKind } from "../../../storage/store/values/set.ts";
import { sortedSetKind } from "../../../storage/store/values/sorted-set.ts";
import { finish } from "../../../storage/store/work.ts";
import { ValueType } from "../engine/record.ts";
import { readBinary } from "../engine/value-bytes.ts";
import type { LogFormat } from "./logged-value.ts";

export const Op = Object.freeze({
  /** Sets a member. The operands are name and value, name and score, or in a list index and element. */
  SET: 0,
  /** Deletes the named member, or in a list all elements that equal the operand. */
  DELETE: 1,
  PUSH_LEFT: 2,
  PUSH_RIGHT: 3,
  POP_LEFT: 4,
  POP_RIGHT: 5,
  /** Trims a list. The operands are the first and last index of the elements that stay. */
  KEEP: 6,
});

/** The maximum size of an entry without its two strings. */
const ENTRY_OVERHEAD_BYTES_MAX = 11;

export type MemberFormat<State> = LogFormat<State, string, string>;

export function entry(op: number, first = "", second = ""): string {
  return String.fromCharCode(op) + varint(first.length) + first + varint(second.length) + second;
}

function varint(value: number): string {
  return value < 0x80
    ? String.fromCharCode(value)
    : String.fromCharCode(0x80 | (value & 0x7f)) + varint(value >>> 7);
}

function replay(log: string, visit: (op: number, first: string, second: string) => void): void {
  let at = 0;
  const nextText = (): string => {
    let length = 0;
    for (let shift = 0, byte = 0x80; byte >= 0x80; shift += 7) {
      byte = log.charCodeAt(at++);
      length |= (byte & 0x7f) << shift;
    }
    at += length;
    return log.slice(at - length, at);
  };
  while (at < log.length) visit(log.charCodeAt(at++), nextText(), nextText());
  assert(at === log.length, "the log of a collection ends with a whole entry");
}

let seed: number | undefined;

function formatOf<State>(
  type: number,
  kind: CollectionKind<State>,
  applyEntry: (state: State, op: number, first: string, second: string) => void,
  entriesOf: (state: State) => string[],
): MemberFormat<State> {
  const apply = (state: State, log: string): void =>
    replay(log, (op, first, second) => applyEntry(state, op, first, second));
  return {
    type,
    create() {
      // The seed is secret, so that members cannot be chosen to collide. Threads need not agree, because no order is promised.
      seed ??= (crypto.getRandomValues(new Uint32Array(1))[0] as number) >>> 1;
      return kind.create(seed);
    },
    read: (memory, record, from, end) => readBinary(memory, record, from, end - from),
    apply,
    encode: (change) => change,
    rewrite(state, change) {
      const changed = kind.freeze(state);
      apply(changed, change);
      return entriesOf(changed).join("");
    },
    liveBytes: (state) => kind.bytesOf(state) + ENTRY_OVERHEAD_BYTES_MAX * kind.sizeOf(state),
    // Long members are slices that keep the replayed log alive.
    heapBytes: (state, logBytes) => Math.max(kind.bytesOf(state), logBytes),
  };
}

function applyToTable(table: TextTable, op: number, name: string, value: string): void {
  if (op === Op.SET) table.set(name, value);
  else table.delete(name);
}

function entriesOfTable(table: TextTable): string[] {
  const texts: string[] = [];
  table.collect(texts, "both");
  const { width } = table.shape;
  const entries: string[] = [];
  for (let at = 0; at < texts.length; at += width)
    entries.push(entry(Op.SET, texts[at], width === 2 ? texts[at + 1] : ""));
  return entries;
}

function applyToList(list: TextList, op: number, first: string, second: string): void {
  if (op === Op.PUSH_LEFT || op === Op.PUSH_RIGHT) list.push(first, op === Op.PUSH_LEFT ? "left" : "right");
  else if (op === Op.POP_LEFT || op === Op.POP_RIGHT) list.pop(op === Op.POP_LEFT ? "left" : "right");
  else if (op === Op.SET) list.set(Number(first), second);
  else if (op === Op.KEEP) list.keep(Number(first), Number(second));
  else list.remove(indexesOf(list, first));
}

/** The ascending indexes of the elements that equal `text`. */
export function indexesOf(list: TextList, text: string): number[] {
  return finish(list.search({ text, from: "left", skipped: 0, countMax: list.size, looksMax: list.size }));
}

function entriesOfList(list: TextList): string[] {
  return list.range(0, list.size - 1).map((text) => entry(Op.PUSH_RIGHT, text));
}

function applyToSortedSet(set: SortedSet, op: number, name: string, score: string): void {
  if (op === Op.SET) set.set(name, scoreOf(score));
  else set.delete(name);
}

function entriesOfSortedSet(set: SortedSet): string[] {
  const entries: string[] = [];
  set.visit(0, set.size, (name, score) => entries.push(entry(Op.SET, name, scoreText(score))));
  return entries;
}

export const HASH_FORMAT = formatOf(ValueType.HASH, hashKind, applyToTable, entriesOfTable);
export const SET_FORMAT = formatOf(ValueType.SET, setKind, applyToTable, entriesOfTable);
export const LIST_FORMAT = formatOf(ValueType.LIST, listKind, applyToList, entriesOfList);
export const SORTED_SET_FORMAT = formatOf(
  ValueType.SORTED_SET,
  sortedSetKind,
  applyToSortedSet,
  entriesOfSortedSet,
);
