/**
 * Sets that every member can change at any time. Whoever adds a member has a record of its own for it, and who removes it takes back exactly the records that
 * it knows: an addition at the same time wins.
 */
import { groupKey, partOfKey } from "../../keyspaces/crdt/group-key.ts";
import type { LwwRecord } from "../../keyspaces/crdt/lww-map.ts";
import type { PreparedWrite, Reservation } from "./prepared-write.ts";

/** Behind the name of a member stands who has added it. */
const WRITER_UNITS = 16;

/** The write that adds `members` to `set` in the collection `id`. */
export function inclusion(
  id: string,
  set: string,
  members: readonly string[],
  reserved: Reservation,
): PreparedWrite {
  const entries = members.map((member) => [groupKey(set, member + reserved.stamp.writer), ""] as const);
  return { ...reserved, id, entries };
}

export function membersOf(records: Iterable<readonly [key: string, record: LwwRecord]>): readonly string[] {
  const members = new Set<string>();
  for (const [key, { value }] of records) if (value !== null) members.add(memberOf(key));
  return [...members];
}

/** The member that the record `key` adds. */
export function memberOf(key: string): string {
  return partOfKey(key).slice(0, -WRITER_UNITS);
}
