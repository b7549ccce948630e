/**
 * How many of a stream's entries a group has read, and how many are left. Exact as long as nothing was removed from
 * between the entries in question; where it was, nobody can tell, and Redis' clients are told so.
 */
import type { Stream } from "./stream.ts";
import { incremented, type StreamGroup } from "./stream-groups.ts";
import { FIRST_ID, type StreamId } from "./stream-id.ts";

/** The group gets the entry `id` now. */
export function advance(stream: Stream, group: StreamGroup, id: StreamId): void {
  group.entriesRead = isExact(stream, group) ? incremented(group.entriesRead) : entriesUpTo(stream, id);
  group.lastId = id;
}

/** How many entries the group has yet to get; null: nobody can tell. */
export function lagOf(stream: Stream, group: StreamGroup): number | null {
  const { entriesAdded, length, firstId, maxDeletedId } = stream;
  if (entriesAdded === 0 || length === 0) return 0;
  if (group.lastId < firstId && maxDeletedId < firstId) return length;
  const read = isExact(stream, group) ? group.entriesRead : entriesUpTo(stream, group.lastId);
  return read === null ? null : entriesAdded - read;
}

/** Whether the group's count goes on one by one. */
function isExact(stream: Stream, group: StreamGroup): group is StreamGroup & { entriesRead: number } {
  const { lastId, entriesRead } = group;
  return entriesRead !== null && lastId >= stream.firstId && !hasGapFrom(stream, lastId);
}

/** Whether an entry may be missing between `id` and the end. */
function hasGapFrom({ length, maxDeletedId }: Stream, id: StreamId): boolean {
  return length > 0 && maxDeletedId !== FIRST_ID && id <= maxDeletedId;
}

/** How many entries were added up to `id`; null: nobody can tell. */
export function entriesUpTo(stream: Stream, id: StreamId): number | null {
  const { entriesAdded, length, lastId, maxDeletedId, firstId } = stream;
  if (entriesAdded === 0) return 0;
  if ((length === 0 && id < lastId) || id === lastId) return entriesAdded;
  if (id > lastId || id > firstId) return null;
  if (maxDeletedId !== FIRST_ID && maxDeletedId >= firstId) return null;
  return entriesAdded - length + (id === firstId ? 1 : 0);
}
