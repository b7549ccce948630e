/** Merges the records of a backup into the eventual keyspaces. Safe to repeat; a later write or deletion wins. */

import { CremaError } from "../../foundation/base/errors.ts";
import { isNewer, type LwwRecord } from "../../keyspaces/crdt/lww-map.ts";
import { type Collection, KINDS, SETTINGS_ID } from "../../keyspaces/eventual/collection.ts";
import { type KeyedRecord, recordBytes } from "../../keyspaces/eventual/replica.ts";
import type { BackupNode } from "./cut.ts";
import type { Usages } from "./restore/capacity-plan.ts";

export interface RestoringNode extends BackupNode {
  readonly capacity: { hasMemoryFor(bytes: number): boolean };
  /** Returns the usage and limits of this node and of the members that respond. */
  usages(): Promise<Usages>;
}

const RECORDS_AT_ONCE = 256;

/** Resolves when a majority of each record's owners has it. */
export async function restoreEventual(node: RestoringNode, records: readonly KeyedRecord[]): Promise<void> {
  for (let at = 0; at < records.length; at += RECORDS_AT_ONCE)
    await Promise.all(records.slice(at, at + RECORDS_AT_ONCE).map((keyed) => restoreRecord(node, keyed)));
}

async function restoreRecord(node: RestoringNode, { id, key, record }: KeyedRecord): Promise<void> {
  const { eventual, clock, capacity, options } = node;
  const { replica } = eventual;
  const collection = replica.collection(id);
  if (id !== SETTINGS_ID && !collection.isLiving(record, clock.wallMs())) return;
  const oldestMs = Math.floor(clock.wallMs() - replica.tombstonesKeptMs / 2);
  const isOld = id !== SETTINGS_ID && record.stamp.ms < oldestMs;
  const demand = { consistency: "quorum", timeoutMs: options.requestTimeoutMs } as const;
  const group = collection.groupOf(key);
  // An old record gets a later stamp below, which must not undo a change that only other holders know.
  if (isOld) {
    const current = await eventual.readRecord(id, key, demand);
    if (current !== undefined && !isNewer(record, current))
      return await eventual.spread({ id, key, record: current }, group, demand);
  }
  if (!capacity.hasMemoryFor(recordBytes(key, record.value ?? "")))
    throw new CremaError("CREMA_CAPACITY", "the eventual keyspaces do not fit into this node's memory");
  const known = collection.map.get(key);
  const own = known !== undefined && id !== SETTINGS_ID && !isNewer(record, known) ? known : null;
  const keyed = { id, key, record: own ?? (isOld ? withStampAt(collection, record, oldestMs) : record) };
  replica.merge(keyed, clock.wallMs());
  await eventual.spread(keyed, group, demand);
}

/** Moves a record's stamp to `ms` and keeps its expiry. Replicas treat an unknown record older than their tombstones as deleted. */
function withStampAt({ id, settings }: Collection, record: LwwRecord, ms: number): LwwRecord {
  const ttlMs = id.startsWith(KINDS.counters) ? 0 : settings.ttlMs;
  const ends = [record.expiresMs, ttlMs === 0 ? 0 : record.stamp.ms + ttlMs].filter((end) => end !== 0);
  return { ...record, stamp: { ...record.stamp, ms }, expiresMs: ends.length === 0 ? 0 : Math.min(...ends) };
}
