/** Prepares writes on a member. Apart from its clock, nothing changes here. @see PreparedWrite */

import type { LwwRecord } from "../crdt/lww-map.ts";
import { compareStamps, type Stamp } from "../crdt/stamp.ts";
import { KINDS, SETTINGS_ID } from "../eventual/collection.ts";
import type { Replica } from "../eventual/replica.ts";
import { encodeSettings, type KeyspaceSettings } from "../eventual/settings.ts";
import type { PreparedWrite, Reservation } from "./prepared-write.ts";

/** Stamps for `keys` of the collection `id` that win against everything known here. `ttlMs` 0: the values do not expire. */
export function reserve(
  replica: Replica,
  id: string,
  keys: readonly string[],
  ttlMs: number,
  wallMs: number,
): Reservation {
  const collection = replica.collection(id);
  const stamp = replica.stampAfter(collection, undefined, wallMs);
  const exceptions = keys.flatMap((key, index): (readonly [number, Stamp])[] => {
    const known = collection.map.get(key);
    if (known === undefined || compareStamps(known.stamp, stamp) < 0) return [];
    return [[index, replica.stampAfter(collection, known, wallMs)]];
  });
  return { stamp, exceptions, expiresMs: expiryOf(ttlMs, wallMs) };
}

/** `LwwRecord.expiresMs` for a value that is written at `wallMs`. */
export function expiryOf(ttlMs: number, wallMs: number): number {
  return ttlMs === 0 ? 0 : Math.min(Math.ceil(wallMs + ttlMs), Number.MAX_SAFE_INTEGER);
}

/** Deletes exactly the writes that `records` are: a concurrent write of the same key wins. */
export function retraction(
  replica: Replica,
  id: string,
  records: readonly (readonly [key: string, record: LwwRecord])[],
  wallMs: number,
): PreparedWrite {
  const stamp = replica.clock.next(wallMs, null);
  const exceptions = records.map(([, record], index) => [index, record.stamp] as const);
  return { id, entries: records.map(([key]) => [key, null]), stamp, exceptions, expiresMs: stamp.ms };
}

/** Gives the keyspace `name` new settings; null drops it. */
export function settingsChange(
  replica: Replica,
  name: string,
  settings: KeyspaceSettings | null,
  wallMs: number,
): PreparedWrite {
  const nowMs = replica.clock.read(wallMs);
  const known = replica.keyspace(name);
  // A drop is later than everything known here, and earlier than what is written next.
  const erasedMs = Math.max(known.erasedMs, settings === null ? nowMs + 1 : 0);
  if (settings === null) replica.clock.raise(nowMs + 1);
  const expiredMs = replica.collection(KINDS.values + name).horizonMs(nowMs);
  const entries = [[name, encodeSettings({ settings, erasedMs, expiredMs })] as const];
  return { id: SETTINGS_ID, entries, ...reserve(replica, SETTINGS_ID, [name], 0, wallMs) };
}
