/**
 * Ids of entries in streams: milliseconds and a number that tells entries of one millisecond apart, 64 bits each. Kept
 * as binary strings whose order is that of the ids, so `<` compares them.
 */
import { NumberReader, numberText, type Whole } from "./number-text.ts";

const WORD_MAX = 2n ** 64n - 1n;

/** A binary string, made here only. */
export type StreamId = string;

export const FIRST_ID: StreamId = streamId(0, 0);
export const LAST_ID: StreamId = streamId(WORD_MAX, WORD_MAX);

export function streamId(ms: Whole, sequence: Whole): StreamId {
  return numberText(ms) + numberText(sequence);
}

/** Both numbers of an id. */
export function partsOf(id: StreamId): readonly [ms: Whole, sequence: Whole] {
  const reader = new NumberReader(id);
  return [reader.next(), reader.next()];
}

/** As clients see it: `1526919030474-55`. */
export function idText(id: StreamId): string {
  const [ms, sequence] = partsOf(id);
  return `${ms}-${sequence}`;
}

/** The id after `id`; null after the last. */
export function idAfter(id: StreamId): StreamId | null {
  const [ms, sequence] = partsOf(id);
  if (BigInt(sequence) < WORD_MAX) return streamId(ms, sum(sequence, 1n));
  return BigInt(ms) < WORD_MAX ? streamId(sum(ms, 1n), 0) : null;
}

/** The id before `id`; null before the first. */
export function idBefore(id: StreamId): StreamId | null {
  const [ms, sequence] = partsOf(id);
  if (sequence !== 0) return streamId(ms, sum(sequence, -1n));
  return ms === 0 ? null : streamId(sum(ms, -1n), WORD_MAX);
}

/** Returns the id `ms-sequence`, or `ms` with the given `sequence`. Returns null for other text. */
export function parseId(text: string, sequence: Whole = 0): StreamId | null {
  const dash = text.indexOf("-");
  const ms = parseWord(text, 0, dash < 0 ? text.length : dash);
  const given = dash < 0 ? sequence : parseWord(text, dash + 1, text.length);
  return ms === null || given === null ? null : streamId(ms, given);
}

/** Milliseconds or a sequence as a client writes them, between two places of `text`; null when that is no such number. */
export function parseWord(text: string, start: number, end: number): Whole | null {
  if (end <= start || end - start > 20) return null;
  let rounded = 0;
  for (let at = start; at < end; at++) {
    const digit = text.charCodeAt(at) - 48;
    if (digit < 0 || digit > 9) return null;
    rounded = rounded * 10 + digit;
  }
  if (end - start <= 15) return rounded;
  const value = BigInt(text.slice(start, end));
  return value > WORD_MAX ? null : narrowed(value);
}

function sum(value: Whole, by: bigint): Whole {
  return narrowed(BigInt(value) + by);
}

function narrowed(value: bigint): Whole {
  return value <= BigInt(Number.MAX_SAFE_INTEGER) ? Number(value) : value;
}
