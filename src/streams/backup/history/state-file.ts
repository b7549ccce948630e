/** The state at a restore point as a backup file. @see backup/format/backup-codec.ts */

import { shardId } from "../../../foundation/base/ids.ts";
import type { HashModulo } from "../../../foundation/sharding/shard-map.ts";
import {
  BackupEntriesWriter,
  BLOCK_BYTES_AIM,
  backupEntryBytes,
  encodeBackupBegin,
  encodeBackupBlock,
  encodeBackupEnd,
  encodeBackupHeader,
  encodeBackupShardEnd,
} from "../format/backup-codec.ts";
import { packLibraries } from "../format/backup-libraries.ts";
import { encodeItem } from "./history-item.ts";
import type { History, RestorePoint } from "./restore-point.ts";
import { restoredState } from "./restored-state.ts";

/** Yields the file part by part. `totals` counts its keys, and their bytes with their values. */
export async function* stateFile(
  history: History,
  point: RestorePoint,
  hashModulo: HashModulo,
  totals = { entries: 0, bytes: 0 },
): AsyncGenerator<Uint8Array, void> {
  const { clusterId, shardCount, revision, asOfMs } = point;
  const shard = shardId(0);
  const writer = new BackupEntriesWriter();
  let blocks = 0;
  let lastKey: string | null = null;
  const place = () => ({ shard, sequence: blocks++, entries: writer.count });
  const pack = () => encodeBackupBlock({ ...place(), continues: writer.continues, packed: writer.pack() });

  const begin = { clusterId, appliedIndex: 0, revision, takenAtMs: asOfMs };
  const hasExtras = point.hasEventual || point.settings.some(({ kind }) => kind !== "restore");
  yield encodeBackupHeader({ clusterId, shardCount, createdAtMs: asOfMs, hasExtras });
  yield encodeBackupBegin({ ...begin, shard });
  for await (const piece of restoredState(history, point, hashModulo)) {
    if (piece.type !== "keys") {
      if (!writer.isEmpty) yield pack();
      yield piece.type === "libraries"
        ? encodeBackupBlock({ ...place(), holdsLibraries: true, packed: packLibraries(piece.sources) })
        : encodeBackupBlock({ ...place(), extra: piece.type, packed: encodeItem(piece) });
      continue;
    }
    for (const entry of piece.entries) {
      // Only a block that begins with further members waits for the blocks before it.
      if (entry.from !== undefined && entry.key !== lastKey && !writer.isEmpty) yield pack();
      writer.add(entry);
      lastKey = entry.key;
      totals.bytes += backupEntryBytes(entry);
      if (entry.from === undefined) totals.entries++;
      if (writer.bytes >= BLOCK_BYTES_AIM) yield pack();
    }
  }
  if (!writer.isEmpty) yield pack();
  yield encodeBackupShardEnd({ shard, blocks, ...totals });
  for (let empty = 1; empty < shardCount; empty++) {
    yield encodeBackupBegin({ ...begin, shard: shardId(empty) });
    yield encodeBackupShardEnd({ shard: shardId(empty), blocks: 0, entries: 0, bytes: 0 });
  }
  yield encodeBackupEnd({ shards: shardCount, ...totals });
}
