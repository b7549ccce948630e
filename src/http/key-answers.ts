/**
 * What `GET /keys` and `GET /keys/<key>` answer, for the dashboard. No imports: a browser's program takes these words, too.
 */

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
  /** Share of the shards that were looked through, 0 .. 1. */
  readonly searched: number;
}

export interface KeyValue {
  readonly key: string;
  readonly type: string;
  readonly ttlMs: number | null;
  /** Bytes of a string, members of anything else. */
  readonly size: number;
  /** The beginning of a string. */
  readonly text: string | null;
  /** The first members of a collection: fields and values, members and scores, ids and fields of entries. */
  readonly members: readonly (readonly string[])[];
  /** Whether there is more than is shown. */
  readonly isShortened: boolean;
}
