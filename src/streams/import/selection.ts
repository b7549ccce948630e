/** Which keys of the source an import wants, and which of their names Crema can store. */
import { DATABASES, databaseOf, fitsKeyLimit, nameIn } from "../../foundation/base/databases.ts";
import { isCheckpointKey } from "../../foundation/base/import-keys.ts";
import type { KeyRecord } from "../../storage/rdb/rdb-records.ts";

/** A key, in the form that checkpoints store. */
export type Key = readonly [database: number, name: string];

/** `--db` and `--prefix`. */
export interface KeyFilter {
  /** The selected databases in ascending order, or null for all. */
  readonly databases: readonly number[] | null;
  /** The prefix of the selected keys, as a binary string. */
  readonly prefix: string;
}

/** The filter of an import without `--db` and `--prefix`. */
export const ALL_KEYS: KeyFilter = { databases: null, prefix: "" };

/** A filter, together with the target's limits on key names. */
export class Selection {
  readonly filter: KeyFilter;
  readonly #allowsEmptyName: boolean;

  constructor(filter: KeyFilter, allowsEmptyName: boolean) {
    this.filter = filter;
    this.#allowsEmptyName = allowsEmptyName;
  }

  /** The options with which SCAN returns only keys with the prefix. */
  get scanOptions(): readonly string[] {
    const { prefix } = this.filter;
    return prefix === "" ? [] : ["MATCH", `${prefix.replace(/[\\*?[\]]/g, "\\$&")}*`];
  }

  includesDatabase(database: number): boolean {
    return this.filter.databases?.includes(database) ?? true;
  }

  includes([database, name]: Key): boolean {
    return this.includesDatabase(database) && name.startsWith(this.filter.prefix);
  }

  /** Why Crema cannot store a key of this name; null if it can. */
  unsupportedName([database, name]: Key): string | null {
    if (database >= DATABASES) return `a database above ${DATABASES - 1}`;
    // SWAPDB could move a key of any database onto a checkpoint.
    const isReserved = databaseOf(name) !== 0 || isCheckpointKey(name);
    if ((name === "" && !this.#allowsEmptyName) || isReserved || !fitsKeyLimit(nameIn(database, name)))
      return "a key name that is empty, too long or reserved";
    return null;
  }

  /** Returns the record to import, or null to skip it. The parts of a key with an unsupported name become one unsupported part. */
  select(record: KeyRecord): KeyRecord | null {
    const key = [record.key.database, record.key.name] as const;
    if (!this.includes(key)) return null;
    const reason = this.unsupportedName(key);
    if (reason === null) return record;
    return record.isLast ? { ...record, isFirst: true, part: { type: "unsupported", reason } } : null;
  }
}
