/**
 * Entries of a stream as Redis packs some dozens of them into a listpack: first the field names that most of them have, then each entry, whose id is
 * told by its distance from the one that names the list.
 */

import type { Fields } from "../store/collections/ordered-page.ts";
import { partsOf, type StreamId, streamId } from "../store/collections/stream-id.ts";
import { wholeOf } from "./little-endian.ts";
import { listpackOf, listpackTexts } from "./packed-lists.ts";
import { highestFirst } from "./rdb-encoding.ts";
import { DamagedDump, type RdbReader } from "./rdb-reader.ts";

const DELETED = 1;
const SAME_NAMES = 2;
const INTEGER = /^-?[0-9]{1,20}$/;
const WORD_MAX = 2n ** 64n - 1n;

export type StreamEntry = readonly [id: StreamId, fields: Fields];

/** Entries that follow each other, behind `first`, the id of the first one. */
export function packedEntries(entries: readonly StreamEntry[], first: StreamId): string {
  const [firstMs, firstSequence] = partsOf(first).map(BigInt) as [bigint, bigint];
  const names = (entries[0]?.[1] ?? []).filter((_, at) => at % 2 === 0);
  const members: (number | bigint | string)[] = [entries.length, 0, names.length, ...names, 0];
  for (const [id, fields] of entries) {
    const [ms, sequence] = partsOf(id).map(BigInt) as [bigint, bigint];
    const isSame = fields.length === names.length * 2 && names.every((name, at) => fields[at * 2] === name);
    // Redis counts in 64 bits: a sequence may be smaller than the first one.
    members.push(isSame ? SAME_NAMES : 0, ms - firstMs, BigInt.asIntN(64, sequence - firstSequence));
    if (!isSame) members.push(fields.length / 2);
    const texts = isSame ? fields.filter((_, at) => at % 2 === 1) : fields;
    for (const text of texts) members.push(text);
    members.push(texts.length + (isSame ? 3 : 4));
  }
  return listpackOf(members);
}

/** Reads one listpack of entries, and the id in front of it. */
export function readEntries(reader: RdbReader): StreamEntry[] {
  const [key, list] = [reader.string(), reader.string()];
  if (key.length !== 16) throw new DamagedDump("invalid stream id");
  const [firstMs, firstSequence] = partsOf(idOfBytes(key)).map(BigInt) as [bigint, bigint];
  const texts = listpackTexts(list, reader);
  let at = 0;
  const text = (): string => {
    const next = texts[at++];
    if (next === undefined) throw new DamagedDump("an entry ends too early");
    return next;
  };
  const integer = (): bigint => {
    const next = text();
    if (!INTEGER.test(next)) throw new DamagedDump("invalid number in a stream");
    return BigInt(next);
  };
  const count = (): number => {
    const next = Number(integer());
    if (next < 0 || next > texts.length) throw new DamagedDump("it counts more than it has");
    return next;
  };
  const expected = count();
  const deleted = count();
  const names = Array.from({ length: count() }, text);
  const namesBytes = names.reduce((sum, name) => sum + name.length, 0);
  text();
  const entries: StreamEntry[] = [];
  let passed = 0;
  while (at < texts.length) {
    const flags = Number(integer());
    const ms = firstMs + integer();
    const sequence = BigInt.asUintN(64, firstSequence + integer());
    if (ms < 0n || ms > WORD_MAX) throw new DamagedDump("invalid stream id");
    const isSame = (flags & SAME_NAMES) !== 0;
    if (isSame) reader.budget.expand(namesBytes);
    const fields: string[] = [];
    if (isSame) for (const name of names) fields.push(name, text());
    else for (let left = count() * 2; left > 0; left--) fields.push(text());
    text();
    if ((flags & DELETED) !== 0) passed++;
    else entries.push([streamId(narrowed(ms), narrowed(sequence)), fields]);
  }
  if (entries.length !== expected || passed !== deleted) throw new DamagedDump("entries are missing");
  return entries;
}

/** An id in 16 bytes, the highest first. */
export function bytesOfId(id: StreamId): string {
  return partsOf(id)
    .map((part) => highestFirst(part, 8))
    .join("");
}

export function idOfBytes(bytes: string): StreamId {
  const [ms = 0, sequence = 0] = [bytes.slice(0, 8), bytes.slice(8)].map((word) =>
    wholeOf([...word].reverse().join("")),
  );
  return streamId(ms, sequence);
}

function narrowed(value: bigint): number | bigint {
  return value <= BigInt(Number.MAX_SAFE_INTEGER) ? Number(value) : value;
}
