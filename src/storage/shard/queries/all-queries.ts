/** All queries, one per line. `query-table.ts` derives the type `Query` and the look-ups from it. */

export { absenceMarksQuery } from "./absence-marks.ts";
export { callQuery } from "./call.ts";
export { copyPieceQuery } from "./copy-piece.ts";
export { expiryCountsQuery } from "./expiry-counts.ts";
export { foreignKeyQuery } from "./foreign-key.ts";
export { groupCountsQuery, jobHeldQuery } from "./jobs.ts";
export { copyKeysQuery, copySmallKeysQuery, heldListingQuery, tryCallsQuery } from "./key-copies.ts";
export { existsQuery, expiryQuery, ttlQuery, typeOfQuery } from "./key-info.ts";
export { keyRangeQuery } from "./key-range.ts";
export { keySampleQuery } from "./key-sample.ts";
export { keysUnderQuery } from "./keys-under.ts";
export { countQuery, keyCountsQuery, keysQuery, randomKeyQuery, scanQuery, statsQuery } from "./keyspace.ts";
export { lastChangeQuery } from "./last-change.ts";
export { lockHolderQuery } from "./lock-holder.ts";
export { holderNewsQuery, lockNewsQuery, waitNewsQuery } from "./long-polls.ts";
export { markedExistsQuery, markedGetManyQuery } from "./marked.ts";
export { objectQuery } from "./object.ts";
export { ofDatabaseQuery } from "./of-database.ts";
export { knownScriptsQuery, librariesQuery, scriptSourceQuery } from "./scripts.ts";
export { sessionOwnerQuery } from "./session-owner.ts";
export { stringPieceQuery } from "./string-piece.ts";
export {
  getManyQuery,
  getQuery,
  getRangeQuery,
  getVersionedQuery,
  getVersionedRangeQuery,
  lengthQuery,
} from "./strings.ts";
export { tagAgeQuery } from "./tag-age.ts";
export { uncountedQuery } from "./uncounted.ts";
export { versionsQuery } from "./versions.ts";
