/**
 * A leaf of a {@link MemberOrder}: packed texts, the score and the name of each member in turn, in order. Leaves never
 * change: each change makes another.
 */
import { assert } from "../../../foundation/base/assert.ts";
import { append, endOf, type PackedTexts, pack, splice, TextReader } from "./packed-texts.ts";
import { scoreOf } from "./score-text.ts";

/** A name of so many bytes is one text for the order and whoever else knows it: there it takes some 40 bytes more, here none. */
export const SHARED_BYTES_MIN = 80;
const PACKED_BYTES_MAX = SHARED_BYTES_MIN - 1;
/** What a member takes besides its name, and instead of a name that is shared. */
export const MEMBER_BYTES = 12;
const SHARED_BYTES = 8;

/** Called with each member: its name, and its score as `score-text.ts` writes it. */
export type MemberVisitor = (name: string, score: string) => void;

/** What a member takes in an order, by the length of its name. */
export function memberBytes(nameLength: number): number {
  return MEMBER_BYTES + (nameLength >= SHARED_BYTES_MIN ? SHARED_BYTES : nameLength);
}

/** The same for all members of a leaf. */
export function leafBytes(leaf: PackedTexts): number {
  let bytes = 0;
  for (const reader = new TextReader(leaf); !reader.isAtEnd; reader.skip()) {
    reader.skip();
    bytes += memberBytes(reader.nextLength);
  }
  return bytes;
}

/** `texts`: score and name of each member. */
export function leafOf(texts: readonly string[]): PackedTexts {
  return pack(texts, PACKED_BYTES_MAX);
}

/** The score of the first member. */
export function firstScore(leaf: PackedTexts): number {
  return scoreOf(new TextReader(leaf).next());
}

/** Below zero if the first member comes before such a one, 0 if it is that. */
export function compareFirst(leaf: PackedTexts, score: string, name: string): number {
  return compareNext(new TextReader(leaf), score, name);
}

/** How many members come before such a one. */
export function countBefore(leaf: PackedTexts, score: string, name: string): number {
  const reader = new TextReader(leaf);
  let before = 0;
  for (; !reader.isAtEnd && compareNext(reader, score, name) < 0; before++) skipMember(reader);
  return before;
}

export function withMember(leaf: PackedTexts, score: string, name: string): PackedTexts {
  const reader = new TextReader(leaf);
  while (!reader.isAtEnd && compareNext(reader, score, name) < 0) skipMember(reader);
  return splice(leaf, reader, reader, [score, name], PACKED_BYTES_MAX);
}

/** Without a member that is there, and its name as it was stored. */
export function withoutMember(
  leaf: PackedTexts,
  score: string,
  name: string,
): readonly [leaf: PackedTexts, stored: string] {
  const reader = readerAt(leaf, score, name);
  const { at, apart } = reader;
  reader.skip();
  const stored = reader.next();
  return [splice(leaf, { at, apart }, reader, []), stored];
}

/** The name of a member that is there, as it is stored. */
export function storedName(leaf: PackedTexts, score: string, name: string): string {
  const reader = readerAt(leaf, score, name);
  reader.skip();
  return reader.next();
}

/** Two leaves: the first with `kept` members, the second with the others. */
export function divided(leaf: PackedTexts, kept: number): readonly [left: PackedTexts, right: PackedTexts] {
  const middle = new TextReader(leaf);
  for (let left = kept; left > 0; left--) skipMember(middle);
  return [splice(leaf, middle, endOf(leaf), []), splice(leaf, new TextReader(leaf), middle, [])];
}

/** A leaf for each member. */
export function* singles(leaf: PackedTexts): Generator<PackedTexts, void> {
  for (const reader = new TextReader(leaf); !reader.isAtEnd;) yield leafOf([reader.next(), reader.next()]);
}

/** One leaf of two that follow each other. */
export function united(left: PackedTexts, right: PackedTexts): PackedTexts {
  const texts: string[] = [];
  for (const reader = new TextReader(right); !reader.isAtEnd;) texts.push(reader.next());
  return append(left, texts, PACKED_BYTES_MAX);
}

/** The score of a member, found by looking at all. */
export function scoreIn(leaf: PackedTexts, name: string): string | undefined {
  for (const reader = new TextReader(leaf); !reader.isAtEnd; reader.skip()) {
    const { at, apart } = reader;
    reader.skip();
    if (!reader.isNext(name)) continue;
    reader.at = at;
    reader.apart = apart;
    return reader.next();
  }
  return undefined;
}

/** Visits the members from place `from` up to and without `end`. */
export function visitLeaf(leaf: PackedTexts, from: number, end: number, visitor: MemberVisitor): void {
  const reader = new TextReader(leaf);
  for (let place = 0; place < end && !reader.isAtEnd; place++) {
    if (place < from) {
      skipMember(reader);
    } else {
      const score = reader.next();
      visitor(reader.next(), score);
    }
  }
}

function readerAt(leaf: PackedTexts, score: string, name: string): TextReader {
  const reader = new TextReader(leaf);
  reader.skip();
  const isFound = reader.seek(name, 2);
  // A score is short, so it lies among the packed texts, just before its name.
  reader.at -= 1 + score.length;
  assert(isFound && reader.isNext(score), "a member stands where its score says");
  return reader;
}

/** Below zero if the next member comes before such a one, 0 if it is that. Stays where it is. */
function compareNext(reader: TextReader, score: string, name: string): number {
  const byScore = reader.compareNext(score);
  if (byScore !== 0) return byScore;
  const { at, apart } = reader;
  reader.skip();
  const byName = reader.compareNext(name);
  reader.at = at;
  reader.apart = apart;
  return byName;
}

function skipMember(reader: TextReader): void {
  reader.skip();
  reader.skip();
}
