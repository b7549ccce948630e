/**
 * The expiry times of the fields of one hash. As with keys, a field has a deadline in machine time, which decides, and a time since 1970, which is
 * reported. Deadlines are stored with the shard's epoch added, so that both are usually one number.
 * @see docs/decisions/0007-machine-time.md
 */
import type { PartVisitor } from "../memory-parts.ts";
import type { TextHash } from "../text-hash.ts";
import { SortedSet } from "./sorted-set.ts";
import { type TableShape, TextTable } from "./text-table.ts";

const SKEWS: TableShape = { width: 2, smallMembersMax: 16, smallBytesMax: 64 };
/** Accounted bytes follow from the contents alone, because the layout differs on a replica that was restored from a snapshot. */
const BASE_BYTES = 300;
const FIELD_BYTES = 32;
const SKEW_BYTES = 10;

export class FieldExpiries {
  /** Milliseconds since 1970 at machine time 0. It stays when the shard's wall clock changes. */
  epochMs: number;
  /** Whether more parts of the hash are to come. Until then no field expires, so that each part finds the fields of earlier ones. */
  isPartial = false;
  readonly #seed: number;
  /** Deadlines plus {@link FieldExpiries.epochMs}. */
  #ends: SortedSet;
  /** Reported time minus end, for fields that got their expiry under another epoch. */
  #skews: TextTable | null = null;
  #bytes = BASE_BYTES;
  /** The cached minimum of `#ends`, or null if it was not looked up since the last change. */
  #firstEndMs: number | null = null;

  constructor(seed: number, epochMs: number) {
    this.#seed = seed;
    this.#ends = new SortedSet(seed);
    this.epochMs = epochMs;
  }

  get size(): number {
    return this.#ends.size;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** The earliest deadline; infinite if there is none. */
  get nextMs(): number {
    if (this.isPartial || this.size === 0) return Number.POSITIVE_INFINITY;
    if (this.#firstEndMs === null)
      this.#ends.visit(0, 1, (_, endMs) => {
        this.#firstEndMs = endMs;
      });
    return (this.#firstEndMs as number) - this.epochMs;
  }

  deadlineOf(field: string): number | undefined {
    const endMs = this.#ends.get(field);
    return endMs === undefined ? undefined : endMs - this.epochMs;
  }

  momentOf(field: string): number | undefined {
    const endMs = this.#ends.get(field);
    return endMs === undefined ? undefined : endMs + Number(this.#skews?.get(field) ?? 0);
  }

  set(field: string, deadlineMs: number, momentMs: number): void {
    const endMs = deadlineMs + this.epochMs;
    if (this.#ends.set(field, endMs)) this.#bytes += 2 * field.length + FIELD_BYTES;
    this.#firstEndMs = null;
    if (momentMs === endMs) {
      this.#deleteSkew(field);
      return;
    }
    this.#skews ??= new TextTable(SKEWS, this.#seed);
    if (this.#skews.set(field, String(momentMs - endMs))) this.#bytes += field.length + SKEW_BYTES;
  }

  /** Removes the expiry of `field`, and returns whether it had one. */
  delete(field: string): boolean {
    if (!this.#ends.delete(field)) return false;
    this.#bytes -= 2 * field.length + FIELD_BYTES;
    this.#firstEndMs = null;
    this.#deleteSkew(field);
    return true;
  }

  /** Returns how many fields have expired at machine time `nowMs`. */
  countDue(nowMs: number): number {
    return this.nextMs > nowMs ? 0 : this.#ends.countBelow(nowMs + this.epochMs, true);
  }

  /** Visits the `count` fields that expire first, by deadline and then by name. */
  visitFirst(count: number, visit: (field: string) => void): void {
    this.#ends.visit(0, count, visit);
  }

  /** Derives all deadlines from the reported times, for a shard whose epoch is `epochMs`. */
  rebase(epochMs: number): void {
    this.epochMs = epochMs;
    const skewed: string[] = [];
    this.#skews?.collect(skewed, "names");
    for (const field of skewed) {
      const momentMs = this.momentOf(field) as number;
      this.set(field, momentMs - epochMs, momentMs);
    }
  }

  visitParts(visit: PartVisitor): void {
    this.#ends.visitParts(visit);
    this.#skews?.visitParts(visit);
  }

  copy(): FieldExpiries {
    const copy = new FieldExpiries(this.#seed, this.epochMs);
    copy.isPartial = this.isPartial;
    copy.#ends = this.#ends.copy();
    copy.#skews = this.#skews?.copy() ?? null;
    copy.#bytes = this.#bytes;
    return copy;
  }

  digest(hash: TextHash): void {
    hash.number(this.epochMs);
    hash.number(Number(this.isPartial));
    this.#ends.visit(0, this.size, (field, endMs) => {
      hash.text(field);
      hash.number(endMs);
      hash.text(this.#skews?.get(field) ?? "");
    });
  }

  #deleteSkew(field: string): void {
    if (this.#skews?.delete(field) === true) this.#bytes -= field.length + SKEW_BYTES;
  }
}
