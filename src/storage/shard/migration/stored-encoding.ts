import type { StoredValue } from "../../store/value-table.ts";
import { hashKind } from "../../store/values/hash.ts";
import { listKind } from "../../store/values/list.ts";
import { setKind } from "../../store/values/set.ts";
import { sortedSetKind } from "../../store/values/sorted-set.ts";
import { ENCODING_LIMITS, encodingOf } from "../queries/value-encoding.ts";

/**
 * The encoding as release 0.2.0 reports it with default settings: from the stored form, so a collection that has shrunk may still
 * count as large. A script can store the reply, so log entries of cluster version 2 must get this one.
 */
export function storedEncodingOf(value: StoredValue): string {
  if (hashKind.is(value)) return value.isSmall ? "listpack" : "hashtable";
  if (sortedSetKind.is(value)) return value.isSmall ? "listpack" : "skiplist";
  if (listKind.is(value)) return value.isLong ? "quicklist" : "listpack";
  const encoding = encodingOf(value, ENCODING_LIMITS);
  return encoding === "listpack" && isLargeSet(value) ? "hashtable" : encoding;
}

function isLargeSet(value: StoredValue): boolean {
  return setKind.is(value) && !value.isSmall;
}
