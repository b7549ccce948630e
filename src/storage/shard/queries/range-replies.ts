/** The replies to a `key-range` query. A client reads them without loading the storage engine. */
// @public

/** The replies of a replica that cannot use its index. */
export const RANGE_DELAY = Object.freeze({
  /** The index has advanced by one step. */
  building: 0,
  /** The index does not fit into the memory limit. */
  unaffordable: 1,
  /** The query has waited for a transaction on the whole shard. It then runs on all replicas, which differ in their indexes. */
  logged: 2,
});

/** The version of a key that may not exist, or whose value is left out. */
export const UNSURE = 0;

/** `end` is the last key that was looked at, or null at the end of the range. Without `entries` there are no values. A collection has null. */
export type RangeReply = readonly [
  revision: number,
  end: string | null,
  keys: readonly string[],
  versions: readonly number[],
  values: readonly (string | null)[],
];

/** The count leaves out the unsure keys. */
export type CountReply = readonly [count: number, unsure: readonly string[]];
