/** Release 0.2.0 deleted a single write without recording when. Its data directories may hold such tombstones. */
import type { LwwRecord } from "../../crdt/lww-map.ts";
import { compareStamps } from "../../crdt/stamp.ts";

/** Dates an undated tombstone at `wallMs`, so that it is not purged before every replica has it. Returns other tombstones unchanged. */
export function dated(tombstone: LwwRecord, known: LwwRecord | undefined, wallMs: number): LwwRecord {
  if (tombstone.expiresMs !== 0 || known?.expiresMs !== 0) return tombstone;
  return compareStamps(known.stamp, tombstone.stamp) === 0
    ? { ...tombstone, expiresMs: Math.ceil(wallMs) }
    : tombstone;
}
