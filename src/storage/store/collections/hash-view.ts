/** A hash without the fields that have expired and are not removed yet. Making a view takes constant time, however many these are. */
import type { ValueWriter } from "../../../foundation/base/field-codec.ts";
import type { Random } from "../../../foundation/base/random.ts";
import { finish, PIECE_MEMBERS, type Work } from "../work.ts";
import { Hash } from "./hash.ts";
import type { MemberPart } from "./member-page.ts";

const DELETION_LOOKUPS = 4;

/** Returns `value` as a read sees it at machine time `nowMs`. The result is read-only, and is valid until `value` changes. */
export function visibleAt<Value>(value: Value, nowMs: number): Value | Hash {
  return value instanceof Hash && value.nextExpiryMs <= nowMs ? new HashView(value, nowMs) : value;
}

/** Returns `hash`, or a copy of it from which {@link Hash.draw} needs few attempts. */
export function* drawable(hash: Hash): Work<Hash> {
  return hash instanceof HashView && hash.hiddenCount > hash.size ? yield* hash.copying() : hash;
}

/** Returns the bytes of the field names that reads of `value` have looked up since the last call. Only a view does that. */
export function takeCheckedBytes(value: unknown): number {
  if (!(value instanceof HashView)) return 0;
  const bytes = value.checkedBytes;
  value.checkedBytes = 0;
  return bytes;
}

class HashView extends Hash {
  checkedBytes = 0;
  readonly #stored: Hash;
  readonly #nowMs: number;
  readonly #hiddenCount: number;

  constructor(stored: Hash, nowMs: number) {
    super(stored.seed);
    this.#stored = stored;
    this.#nowMs = nowMs;
    this.#hiddenCount = stored.countDue(nowMs);
  }

  override get size(): number {
    return this.#stored.size - this.#hiddenCount;
  }

  override get hiddenCount(): number {
    return this.#hiddenCount;
  }

  override get isSmall(): boolean {
    return this.#stored.isSmall;
  }

  override get plainPage(): null {
    return null;
  }

  override get bytes(): number {
    return this.#stored.bytes;
  }

  override get hasExpiries(): boolean {
    return this.#stored.countDue(Number.MAX_SAFE_INTEGER) > this.#hiddenCount;
  }

  override has(field: string): boolean {
    return this.#shows(field) && this.#stored.has(field);
  }

  override get(field: string): string | undefined {
    return this.#shows(field) ? this.#stored.get(field) : undefined;
  }

  override momentOf(field: string): number | undefined {
    return this.#shows(field) ? this.#stored.momentOf(field) : undefined;
  }

  override deadlineOf(field: string): number | undefined {
    return this.#shows(field) ? this.#stored.deadlineOf(field) : undefined;
  }

  override collect(into: string[], part: MemberPart): void {
    for (const pairs of this.#stored.inPieces()) this.#addShown(pairs, into, part);
  }

  override *collecting(part: MemberPart): Work<string[]> {
    const texts: string[] = [];
    for (const pairs of this.#stored.inPieces()) {
      this.#addShown(pairs, texts, part);
      yield;
    }
    return texts;
  }

  override *inPieces(): Generator<readonly string[], void> {
    for (const pairs of this.#stored.inPieces()) yield this.#addShown(pairs, [], "both");
  }

  override draw(random: Random): readonly string[] {
    for (;;) {
      const pair = this.#stored.draw(random);
      if (this.#shows(pair[0] as string)) return pair;
    }
  }

  override scan(cursor: number, count: number, into: string[]): number {
    const pairs: string[] = [];
    const next = this.#stored.scan(cursor, count, pairs);
    this.#addShown(pairs, into, "both");
    return next;
  }

  /** Returns an independent copy of the hash, without the expired fields. */
  *copying(): Work<Hash> {
    const copy = this.#stored.copy();
    while (copy.nextExpiryMs <= this.#nowMs) {
      for (const field of copy.dueFields(this.#nowMs, PIECE_MEMBERS / 4)) {
        this.checkedBytes += DELETION_LOOKUPS * field.length;
        copy.delete(field);
      }
      yield;
    }
    return copy;
  }

  override copy(): Hash {
    return finish(this.copying());
  }

  override split(bytesMax: number): Generator<Hash, void> {
    return this.copy().split(bytesMax);
  }

  override write(writer: ValueWriter): void {
    this.copy().write(writer);
  }

  #shows(field: string): boolean {
    this.checkedBytes += field.length;
    return !this.#stored.isDue(field, this.#nowMs);
  }

  #addShown(pairs: readonly string[], into: string[], part: MemberPart): string[] {
    for (let at = 0; at < pairs.length; at += 2) {
      const field = pairs[at] as string;
      if (!this.#shows(field)) continue;
      if (part !== "values") into.push(field);
      if (part !== "names") into.push(pairs[at + 1] as string);
    }
    return into;
  }
}
