/**
 * Members in the order of their scores, and of their names where scores are equal. It tells how many members come
 * before a place, and who stands at a rank, in logarithmic time.
 *
 * It is a B+ tree of {@link Branch}es above short leaves. Leaves never change, and a branch only by the order that it was
 * made for, so a copy shares all of them. What it answers does not depend on how the tree has grown, so replicas need not
 * have equal ones.
 */
import type { PartVisitor } from "../memory-parts.ts";
import { finish, PIECE_MEMBERS, type Work } from "../work.ts";
import {
  Branch,
  LEAF_MEMBERS_MAX,
  type Leaves,
  leavesOf,
  Owner,
  type Part,
  scoreOfAny,
  visitPart,
} from "./order-branch.ts";
import {
  countBefore,
  leafOf,
  type MemberVisitor,
  storedName,
  withMember,
  withoutMember,
} from "./order-leaf.ts";
import { NO_TEXTS, type PackedTexts } from "./packed-texts.ts";
import { scoreOf } from "./score-text.ts";

/** A leaf that is all there is may have more members: so a small set takes less memory. */
const ONLY_LEAF_MEMBERS_MAX = 128;

export class MemberOrder {
  #root: Part = NO_TEXTS;
  #size = 0;
  /** null: it has never had a branch. Most sets are small. */
  #owner: Owner | null = null;

  /** The order of `size` members whose only leaf this is. */
  static of(leaf: string, size: number): MemberOrder {
    const order = new MemberOrder();
    order.#root = leaf;
    order.#size = size;
    return order;
  }

  /** Its only leaf, if it consists of nothing else. */
  get leaf(): string | null {
    return typeof this.#root === "string" ? this.#root : null;
  }

  get size(): number {
    return this.#size;
  }

  visitParts(visit: PartVisitor): void {
    if (this.#root instanceof Branch) this.#root.visitParts(visit);
  }

  /** Bytes of the leaves that lie outside the heap. */
  get sealedBytes(): number {
    return this.#owner?.bytes ?? 0;
  }

  /** Gives an empty order these members, which are in order. */
  *fill(names: readonly string[], scores: readonly string[]): Work<void> {
    for (let from = 0; from < names.length; from += LEAF_MEMBERS_MAX) {
      const end = Math.min(from + LEAF_MEMBERS_MAX, names.length);
      const texts: string[] = [];
      for (let at = from; at < end; at++) texts.push(scores[at] as string, names[at] as string);
      this.append(leafOf(texts), end - from);
      if (from % PIECE_MEMBERS < LEAF_MEMBERS_MAX) yield;
    }
  }

  /** Adds a member that is not there. */
  add(score: string, name: string): void {
    this.#size++;
    if (this.#root instanceof Branch) {
      const root = this.#root.ownedBy(this.#mark());
      this.#setRoot(root, root.add(scoreOf(score), score, name, true));
      return;
    }
    this.#root = withMember(this.#root, score, name);
    if (this.#size > ONLY_LEAF_MEMBERS_MAX) this.#divide();
  }

  /** Adds the `count` members of a leaf, which come behind all others. */
  append(leaf: PackedTexts, count: number): void {
    const before = this.#size;
    this.#size += count;
    if (before === 0) {
      this.#root = leaf;
      return;
    }
    const root =
      this.#root instanceof Branch
        ? this.#root.ownedBy(this.#mark())
        : Branch.above(this.#mark(), this.#root, before);
    this.#setRoot(root, root.append(leaf, count));
  }

  /** Removes a member that is there. Returns its name as it was stored: a long one is a text that others share. */
  delete(score: string, name: string): string {
    this.#size--;
    if (!(this.#root instanceof Branch)) {
      const [leaf, stored] = withoutMember(this.#root, score, name);
      this.#root = leaf;
      return stored;
    }
    const root = this.#root.ownedBy(this.#mark());
    this.#root = root;
    const stored = root.delete(scoreOf(score), score, name);
    while (this.#root instanceof Branch && this.#root.parts.length === 1) {
      this.#mark().bytes -= this.#root.parts.sealedBytes;
      this.#root = this.#root.parts.get(0);
    }
    return stored;
  }

  /** The name of a member that is there, as {@link MemberOrder.delete} returns it. */
  storedName(score: string, name: string): string {
    const number = scoreOf(score);
    let part = this.#root;
    while (part instanceof Branch) part = part.parts.get(part.placeOf(number, score, name));
    return storedName(part, score, name);
  }

  /** How many members come before one with this score and name, whether or not there is one. */
  countBefore(score: string, name: string): number {
    const number = scoreOf(score);
    let before = 0;
    let part = this.#root;
    while (part instanceof Branch) {
      const at = part.placeOf(number, score, name);
      for (let left = 0; left < at; left++) before += part.counts[left] as number;
      part = part.parts.get(at);
    }
    return before + countBefore(part, score, name);
  }

  /** The score of a member, found by looking at all. */
  scoreOf(name: string): string | undefined {
    return scoreOfAny(this.#root, name);
  }

  /** Visits the members from rank `from` up to and without `end`. */
  visit(from: number, end: number, visitor: MemberVisitor): void {
    visitPart(this.#root, from, end, visitor);
  }

  /** What {@link MemberOrder.append} makes the same order of. */
  leaves(): Iterable<Leaves> {
    return leavesOf(this.#root, this.#size);
  }

  /** The order as it is now, in no time. Whoever of both changes a branch next makes one of its own. */
  copy(): MemberOrder {
    const copy = new MemberOrder();
    copy.#root = this.#root;
    copy.#size = this.#size;
    if (this.#owner === null) return copy;
    copy.#owner = new Owner(this.#owner.bytes);
    this.#owner = new Owner(this.#owner.bytes);
    return copy;
  }

  /** `behind`: what was divided from `root`, if anything was. */
  #setRoot(root: Branch, behind: Branch | null): void {
    this.#root = behind === null ? root : Branch.above(this.#mark(), root, this.#size, behind);
  }

  /** Makes many leaves of the only one. */
  #divide(): void {
    const names: string[] = [];
    const scores: string[] = [];
    this.visit(0, this.#size, (name, score) => {
      names.push(name);
      scores.push(score);
    });
    this.#size = 0;
    finish(this.fill(names, scores));
  }

  #mark(): Owner {
    this.#owner ??= new Owner(0);
    return this.#owner;
  }
}
