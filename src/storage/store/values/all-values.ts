/**
 * All kinds of values, one per line, the commonest first. `value-table.ts` derives the type `StoredValue` and
 * the look-ups from it.
 */

export { hashKind } from "./hash.ts";
export { listKind } from "./list.ts";
export { pagedStringKind } from "./paged-string.ts";
export { setKind } from "./set.ts";
export { sortedSetKind } from "./sorted-set.ts";
export { streamKind } from "./stream.ts";
export { stringKind } from "./string.ts";
