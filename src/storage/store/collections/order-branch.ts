/**
 * A branch of a {@link MemberOrder}: leaves, or further branches, in order. It knows how many members each of them has, and
 * where each begins.
 */

import type { PartVisitor } from "../memory-parts.ts";
import {
  compareFirst,
  divided,
  firstScore,
  type MemberVisitor,
  scoreIn,
  united,
  visitLeaf,
  withMember,
  withoutMember,
} from "./order-leaf.ts";
import type { PackedTexts } from "./packed-texts.ts";
import { PageArray, type SealedTotal } from "./page-array.ts";

/** Members of a leaf at most. */
export const LEAF_MEMBERS_MAX = 24;
/** Parts of a branch at most. With so many a set of millions has few branches, and two of them on the way to a leaf. */
const BRANCH_PARTS_MAX = 512;

export type Part = Branch | PackedTexts;
/** Leaves that follow each other, and the number of members of each. */
export interface Leaves {
  readonly parts: readonly PackedTexts[];
  readonly counts: readonly number[];
}

/** Stands for the one order that may change a branch, and counts the sealed leaves of that order. */
export class Owner implements SealedTotal {
  readonly bytesMin = 16 * 1024;
  bytes: number;

  constructor(sealedBytes: number) {
    this.bytes = sealedBytes;
  }
}

type Parts = PageArray<Branch | readonly string[]>;

export class Branch {
  readonly #owner: Owner;
  readonly parts: Parts;
  /** Members of each part. */
  readonly counts: number[];
  /**
   * Where each part but the first begins: a score not above any of its members, and not below any of those before. So a place is found
   * by a few numbers. The parts themselves, which are seldom in the processor's cache, are only asked where scores are equal.
   */
  readonly #firsts: number[];

  private constructor(owner: Owner, parts: Parts, counts: number[], firsts: number[]) {
    this.#owner = owner;
    this.parts = parts;
    this.counts = counts;
    this.#firsts = firsts;
  }

  /** A branch with nothing but `part`, which has `count` members, and what was divided from that, if anything was. */
  static above(owner: Owner, part: Part, count: number, behind: Branch | null = null): Branch {
    const branch = new Branch(owner, partsOf(owner, [part]), [count], [0]);
    if (behind !== null) branch.#putDivided(0, behind);
    return branch;
  }

  get size(): number {
    let size = 0;
    for (const count of this.counts) size += count;
    return size;
  }

  visitParts(visit: PartVisitor): void {
    const { parts } = this;
    parts.visitParts(visit);
    // All parts of a branch have the same depth.
    if (!parts.isObject(0) || !(parts.get(0) instanceof Branch)) return;
    for (let at = 0; at < parts.length; at++) (parts.get(at) as Branch).visitParts(visit);
  }

  /** This branch, if `owner` may change it, or a copy that it may change. */
  ownedBy(owner: Owner): Branch {
    if (owner === this.#owner) return this;
    return new Branch(owner, this.parts.copy(owner), this.counts.slice(), this.#firsts.slice());
  }

  /** The part that has such a member, or would get it: the last one that does not begin behind it. `number`: that of `score`. */
  placeOf(number: number, score: string, name: string): number {
    const firsts = this.#firsts;
    let from = 0;
    let end = firsts.length;
    while (end - from > 1) {
      const middle = (from + end) >>> 1;
      const first = firsts[middle] as number;
      const isBehind =
        first === number ? compareFirst(this.#firstLeafOf(middle), score, name) > 0 : first > number;
      if (isBehind) end = middle;
      else from = middle;
    }
    return from;
  }

  /** Returns a branch to stand behind this one if it had to be divided. `isLast`: there is none behind it yet. */
  add(number: number, score: string, name: string, isLast: boolean): Branch | null {
    const at = this.placeOf(number, score, name);
    const part = this.parts.get(at);
    const isLastPart = isLast && at === this.parts.length - 1;
    const count = (this.counts[at] as number) + 1;
    this.counts[at] = count;
    if (part instanceof Branch) {
      const behind = this.#owned(at, part).add(number, score, name, isLastPart);
      if (behind !== null) this.#putDivided(at, behind);
    } else {
      const leaf = withMember(part, score, name);
      this.parts.set(at, leaf);
      if (count > LEAF_MEMBERS_MAX) this.#divideLeaf(at, leaf, isLastPart ? LEAF_MEMBERS_MAX : count >>> 1);
    }
    return this.#divide(isLastPart);
  }

  /** Adds a leaf behind all others. Returns what {@link Branch.add} does. */
  append(leaf: PackedTexts, count: number): Branch | null {
    const at = this.parts.length - 1;
    const last = this.parts.get(at);
    if (last instanceof Branch) {
      this.counts[at] = (this.counts[at] as number) + count;
      const behind = this.#owned(at, last).append(leaf, count);
      if (behind !== null) this.#putDivided(at, behind);
    } else {
      // Much faster than to put it behind the last one.
      this.parts.push(leaf);
      this.counts.push(count);
      this.#firsts.push(firstScore(leaf));
    }
    return this.#divide(true);
  }

  /** Returns the name as it was stored. */
  delete(number: number, score: string, name: string): string {
    const at = this.placeOf(number, score, name);
    const part = this.parts.get(at);
    this.counts[at] = (this.counts[at] as number) - 1;
    let stored: string;
    if (part instanceof Branch) {
      stored = this.#owned(at, part).delete(number, score, name);
    } else {
      const [leaf, storedName] = withoutMember(part, score, name);
      this.parts.set(at, leaf);
      stored = storedName;
    }
    if (this.counts[at] === 0 && this.parts.length > 1) this.#remove(at);
    else if (!this.#unite(at)) this.#unite(at - 1);
    return stored;
  }

  /** Puts a branch behind this one if there are too many parts. What lies before the end stays full: who adds there goes on there. */
  #divide(isAtEnd: boolean): Branch | null {
    if (this.parts.length <= BRANCH_PARTS_MAX) return null;
    const kept = isAtEnd ? BRANCH_PARTS_MAX : this.parts.length >>> 1;
    const moved = partsOf(this.#owner, this.parts.slice(kept));
    this.parts.remove(kept, this.parts.length);
    return new Branch(this.#owner, moved, this.counts.splice(kept), this.#firsts.splice(kept));
  }

  /** Puts `behind`, whose members are still counted at `at`, behind that. */
  #putDivided(at: number, behind: Branch): void {
    const { size } = behind;
    this.counts[at] = (this.counts[at] as number) - size;
    this.#put(at + 1, behind, size, behind.#firsts[0] as number);
  }

  /** Leaves `kept` members where they are, and puts the others into a leaf of their own. */
  #divideLeaf(at: number, leaf: PackedTexts, kept: number): void {
    const [left, right] = divided(leaf, kept);
    this.parts.set(at, left);
    const moved = (this.counts[at] as number) - kept;
    this.counts[at] = kept;
    this.#put(at + 1, right, moved, firstScore(right));
  }

  #put(at: number, part: Part, count: number, first: number): void {
    this.parts.insert(at, part);
    this.counts.splice(at, 0, count);
    this.#firsts.splice(at, 0, first);
  }

  #remove(at: number): void {
    this.parts.remove(at, at + 1);
    this.counts.splice(at, 1);
    this.#firsts.splice(at, 1);
  }

  /** Makes one part of two neighbours if it is at most half full. Returns whether it did. */
  #unite(at: number): boolean {
    if (at < 0 || at + 1 >= this.parts.length) return false;
    const count = (this.counts[at] as number) + (this.counts[at + 1] as number);
    // Reading a leaf copies it.
    if (!this.parts.isObject(at) && count > LEAF_MEMBERS_MAX / 2) return false;
    const left = this.parts.get(at);
    const right = this.parts.get(at + 1);
    if (left instanceof Branch) {
      const branch = right as Branch;
      if (left.parts.length + branch.parts.length > BRANCH_PARTS_MAX / 2) return false;
      const owned = this.#owned(at, left);
      for (const part of branch.parts.slice(0)) owned.parts.push(part);
      this.#owner.bytes -= branch.parts.sealedBytes;
      owned.counts.push(...branch.counts);
      owned.#firsts.push(this.#firsts[at + 1] as number, ...branch.#firsts.slice(1));
    } else {
      if (count > LEAF_MEMBERS_MAX / 2) return false;
      this.parts.set(at, united(left, right as PackedTexts));
    }
    this.counts[at] = count;
    this.#remove(at + 1);
    return true;
  }

  /** The branch at `at`, to be changed. */
  #owned(at: number, branch: Branch): Branch {
    const owned = branch.ownedBy(this.#owner);
    this.parts.set(at, owned);
    return owned;
  }

  #firstLeafOf(at: number): PackedTexts {
    let first = this.parts.get(at);
    while (first instanceof Branch) first = first.parts.get(0);
    return first;
  }
}

function partsOf(owner: Owner, parts: readonly Part[]): Parts {
  const array: Parts = new PageArray(owner);
  for (const part of parts) array.push(part);
  return array;
}

/** The score of a member, found by looking at all. */
export function scoreOfAny(part: Part, name: string): string | undefined {
  if (!(part instanceof Branch)) return scoreIn(part, name);
  for (const inner of part.parts.slice(0)) {
    const found = scoreOfAny(inner, name);
    if (found !== undefined) return found;
  }
  return undefined;
}

/** All leaves in order, in groups of some hundred. `count`: members of `part`. */
export function* leavesOf(part: Part, count: number): Generator<Leaves, void> {
  if (!(part instanceof Branch)) yield { parts: [part], counts: [count] };
  else if (!(part.parts.get(0) instanceof Branch))
    yield { parts: part.parts.slice(0) as PackedTexts[], counts: part.counts };
  else
    for (const [at, inner] of part.parts.slice(0).entries())
      yield* leavesOf(inner, part.counts[at] as number);
}

/** Visits the members from rank `from` up to and without `end`. */
export function visitPart(part: Part, from: number, end: number, visitor: MemberVisitor): void {
  if (!(part instanceof Branch)) {
    visitLeaf(part, from, end, visitor);
    return;
  }
  let first = 0;
  for (let at = 0; at < part.parts.length && first < end; at++) {
    const count = part.counts[at] as number;
    if (first + count > from) visitPart(part.parts.get(at), from - first, end - first, visitor);
    first += count;
  }
}
