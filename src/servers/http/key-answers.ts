/**
 * What `GET /keys`, `GET /keys/<key>`, `GET /databases` and `GET /memory` answer, for the dashboard. No imports: a browser's program takes these words, too.
 */
// @public

export interface ListedKey {
  /** Bytes that are no UTF-8 are shown as `\xff`. */
  readonly key: string;
  /** Whether `GET /keys/<key>` can name it: it is UTF-8. */
  readonly hasName: boolean;
  /** As TYPE says; null for whoever may not know. */
  readonly type: string | null;
  /** null: it stays, or its user may not know. */
  readonly ttlMs: number | null;
}

export interface KeyList {
  readonly keys: readonly ListedKey[];
  /** Where to go on; null at the end. */
  readonly cursor: string | null;
  /** Share of the shards that were looked through, 0 .. 1. Null if all shards are read together, in the order of their keys, and more follow. */
  readonly searched: number | null;
}

export interface KeyValue {
  readonly key: string;
  readonly type: string;
  readonly ttlMs: number | null;
  /** Bytes of a string, members of anything else. */
  readonly size: number;
  /** The beginning of a string. */
  readonly text: string | null;
  /** Present if the string is a value that the typed API has packed. `text` then shows it as a program would write it. */
  readonly isPacked?: true;
  /** One page of the members of a collection: fields and values, members and scores, ids and fields of entries. */
  readonly members: readonly (readonly string[])[];
  /** For `?cursor=`, which returns the next page of a collection; null on the last. */
  readonly cursor?: string | null;
  /** The index of the first of `members` in a list or a sorted set. */
  readonly firstIndex?: number;
  /** The time to live of each of `members`, or null. Present if a field on this page expires. */
  readonly memberTtlsMs?: readonly (number | null)[];
  /** Whether there is more than is shown. */
  readonly isShortened: boolean;
  /** For `If-Match`. It is read before the value, so it never is newer than what is shown. */
  readonly version: number;
  /** Why the user cannot edit or delete the key; null: they can. */
  readonly editRefusal: string | null;
  readonly deleteRefusal: string | null;
  /** For each of `members`: whether it is shown as it is stored, so that it can be edited. */
  readonly editable: readonly boolean[];
}

/** The databases that the user may select. `keys` is null unless the user may read all keys or run `DBSIZE`. */
export type DatabaseList = readonly { readonly database: number; readonly keys: number | null }[];

export interface PrefixUse {
  readonly prefix: string;
  readonly keys: number;
  /** Of one replica, as the memory limit counts them. */
  readonly bytes: number;
}

/** The keys under the requested prefix that the user may read. */
export interface MemoryUse extends Omit<PrefixUse, "prefix"> {
  /** The largest longer prefixes, in descending order. */
  readonly prefixes: readonly PrefixUse[];
  /** Whether the numbers are estimates from `sampledKeys` keys. */
  readonly isSample: boolean;
  readonly sampledKeys: number;
}
