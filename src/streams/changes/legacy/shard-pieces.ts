/** Encodes the snapshot of one shard as part of an RDB file, for clusters that have no change stream yet. */
import { libraryText } from "../../../storage/rdb/libraries-dump.ts";
import { PIECE_BYTES, RdbKeys } from "../../../storage/rdb/rdb-file.ts";
import type { ShardSnapshotSource } from "../../../storage/shard/snapshot/snapshot-source.ts";

interface DumpSetting {
  readonly tellsLibraries: boolean;
  /** Converts a machine time into milliseconds since 1970. */
  readonly wallMsOf: (machineMs: number) => number;
}

/**
 * Yields one shard's part of the file, in pieces that are quick to produce and may be empty. `snapshot` must deliver each
 * collection in one record.
 */
export function* shardPieces(snapshot: ShardSnapshotSource, setting: DumpSetting): Generator<string, void> {
  const keys = new RdbKeys(false);
  for (let chunk = snapshot.next(PIECE_BYTES); chunk !== null; chunk = snapshot.next(PIECE_BYTES)) {
    for (const record of chunk.records) {
      if (record.type === "library" && setting.tellsLibraries) yield keys.take() + libraryText(record.source);
      if (record.type !== "entry") continue;
      const { key, value, expiresAtMs, momentMs } = record;
      yield* keys.add(key, value, expiresAtMs === null ? null : (momentMs ?? setting.wallMsOf(expiresAtMs)));
    }
    yield keys.take();
  }
}
