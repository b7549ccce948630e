/**
 * Marks on the missing keys that clients watch. A missing key has no version, so a transaction could not tell whether it was created
 * and removed again. WATCH therefore leaves a mark, creating the key ends it, and EXEC requires that the same mark is still there.
 *
 * Marks are replicated state. Dropping one is always safe, because it can only abort a transaction.
 * @see docs/decisions/0033-transactions.md#watching-missing-keys
 */
import {
  type FieldReader,
  type FieldWriter,
  readKey,
  writeKey,
} from "../../../foundation/base/field-codec.ts";

/** The mark of a key that has none. */
export const NO_MARK = 0;
/** Above this size a shard drops the marks that were renewed longest ago. Replicas must agree on both numbers. */
export const MARKS_BYTES_MAX = 2 * 1024 * 1024;
const MARK_BYTES = 64;

/** One mark, in a snapshot or in the copy of a merging shard. */
export interface AbsenceRecord {
  readonly type: "absence";
  readonly key: string;
  readonly mark: number;
}

export class AbsenceMarks {
  /** The marks in the order of their last renewal. */
  readonly #marks = new Map<string, number>();
  #bytes = 0;

  constructor(records: readonly AbsenceRecord[] = []) {
    for (const { key, mark } of records) this.set(key, mark);
  }

  get(key: string): number {
    return this.#marks.get(key) ?? NO_MARK;
  }

  set(key: string, mark: number): void {
    this.end(key);
    this.#marks.set(key, mark);
    this.#bytes += MARK_BYTES + key.length;
  }

  /**
   * Marks the missing `key`, or renews its mark, and returns the mark. A new mark is the shard's next revision. Creating the key takes
   * that revision or a later one, so a mark that has been ended never recurs.
   */
  renew(key: string, revision: number): number {
    const mark = this.#marks.get(key) ?? revision + 1;
    this.set(key, mark);
    return mark;
  }

  /** Ends the mark of `key`, and returns whether it had one. Every creation of a key must call this. */
  end(key: string): boolean {
    if (this.#bytes === 0 || !this.#marks.delete(key)) return false;
    this.#bytes -= MARK_BYTES + key.length;
    return true;
  }

  /** Drops marks down to {@link MARKS_BYTES_MAX}, but keeps the newest `kept` of them. */
  trim(kept = 0): void {
    if (this.#bytes <= MARKS_BYTES_MAX) return;
    // Each new iterator first skips the deleted entries of the map, so marks are dropped in bulk.
    for (const key of this.#marks.keys()) {
      if (this.#bytes <= MARKS_BYTES_MAX * (15 / 16) || this.#marks.size <= kept) return;
      this.end(key);
    }
  }

  /** Removes and returns the marks of the keys that leave the shard. A mark that stayed would miss their creation elsewhere. */
  takeLeaving(leaves: (key: string) => boolean): AbsenceRecord[] {
    const leaving = this.records().filter(({ key }) => leaves(key));
    for (const { key } of leaving) this.end(key);
    return leaving;
  }

  records(): AbsenceRecord[] {
    return Array.from(this.#marks, ([key, mark]) => ({ type: "absence", key, mark }));
  }
}

export function writeAbsenceRecord(writer: FieldWriter, { key, mark }: AbsenceRecord): void {
  writeKey(writer, key);
  writer.varint(mark);
}

export function readAbsenceRecord(reader: FieldReader): AbsenceRecord {
  return { type: "absence", key: readKey(reader), mark: reader.varint() };
}
