/** Prepares writes on a member. Apart from its clock, nothing changes here. @see PreparedWrite */

import { type HybridTime, laterTime, TIME_ZERO } from "../../keyspaces/crdt/hybrid-clock.ts";
import type { LwwRecord } from "../../keyspaces/crdt/lww-map.ts";
import type { Stamp } from "../../keyspaces/crdt/stamp.ts";
import { KINDS, SETTINGS_ID } from "../../keyspaces/eventual/collection.ts";
import type { Replica } from "../../keyspaces/eventual/replica.ts";
import { encodeSettings, type KeyspaceSettings } from "../../keyspaces/eventual/settings.ts";
import type { Findings } from "../../keyspaces/eventual/stamp-inquiries.ts";
import type { PreparedWrite, Reservation } from "./prepared-write.ts";

/** The group that an inquiry names for an addition to a set. Any holder will do, because only a drop or a purge can beat an addition. */
export const ANY_GROUP = "";

/** Reserves stamps for `keys` that exceed this replica's records and `findings`. With `ttlMs` 0, the values do not expire. */
export function reserve(
  replica: Replica,
  id: string,
  keys: readonly string[],
  ttlMs: number,
  wallMs: number,
  findings: Pick<Findings, "above">,
): Reservation {
  const collection = replica.collection(id);
  const above = keys.map((key) => findings.above(key));
  // Once the clock has followed these times, only keys from a clock that is far ahead need a stamp of their own.
  for (const time of above) if (time !== null) replica.clock.observe(time, wallMs);
  const stamp = replica.stampAfter(
    collection,
    undefined,
    wallMs,
    keys.length === 0 ? findings.above(ANY_GROUP) : null,
  );
  const exceptions = keys.flatMap((key, index): (readonly [number, Stamp])[] => {
    const known = collection.map.get(key);
    const held = laterTime(known?.stamp ?? TIME_ZERO, above[index] ?? TIME_ZERO);
    if (laterTime(held, stamp) === stamp) return [];
    return [[index, replica.stampAfter(collection, known, wallMs, held)]];
  });
  return { stamp, exceptions, expiresMs: expiryOf(ttlMs, wallMs) };
}

/** Returns `LwwRecord.expiresMs` for a value that is written at `wallMs`. */
export function expiryOf(ttlMs: number, wallMs: number): number {
  return ttlMs === 0 ? 0 : Math.min(Math.ceil(wallMs + ttlMs), Number.MAX_SAFE_INTEGER);
}

/** Prepares the deletion of exactly these `records`, so that a concurrent write of the same key wins. */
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

/** Gives the keyspace `name` new settings; null drops it. The change wins against settings up to `above`, and a drop covers records up to `latestMs`. */
export function settingsChange(
  replica: Replica,
  name: string,
  settings: KeyspaceSettings | null,
  wallMs: number,
  above: HybridTime | null,
  latestMs: number,
): PreparedWrite {
  const nowMs = replica.clock.read(wallMs);
  const known = replica.keyspace(name);
  // A drop is later than everything known here, and earlier than what is written next.
  const erasedMs = Math.max(known.erasedMs, settings === null ? Math.max(nowMs, latestMs) + 1 : 0);
  if (settings === null) replica.clock.raise(nowMs + 1);
  const expiredMs = replica.collection(KINDS.values + name).horizonMs(nowMs);
  const entries = [[name, encodeSettings({ settings, erasedMs, expiredMs })] as const];
  return {
    id: SETTINGS_ID,
    entries,
    ...reserve(replica, SETTINGS_ID, [name], 0, wallMs, { above: () => above }),
  };
}
