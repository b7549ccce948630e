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

/** Milliseconds or a sequence as a client writes them; null when `text` is no such number. */
export function parseWord(text: string): Whole | null {
  if (!/^[0-9]{1,20}$/.test(text)) return null;
  if (text.length <= 15) return Number(text);
  const value = BigInt(text);
  return value > WORD_MAX ? null : narrowed(value);
}

function sum(value: Whole, by: bigint): Whole {
  return narrowed(BigInt(value) + by);
}

function narrowed(value: bigint): Whole {
  return value <= BigInt(Number.MAX_SAFE_INTEGER) ? Number(value) : value;
}
