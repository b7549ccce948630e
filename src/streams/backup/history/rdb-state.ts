/** The state at a restore point as an RDB file, in pieces. */

import type { ShardId } from "../../../foundation/base/ids.ts";
import type { HashModulo } from "../../../foundation/sharding/shard-map.ts";
import { Crc64 } from "../../../storage/rdb/crc64.ts";
import { libraryText } from "../../../storage/rdb/libraries-dump.ts";
import { RDB_EOF, RDB_HEADER, RdbKeys } from "../../../storage/rdb/rdb-file.ts";
import { restoring } from "../../../storage/shard/ops/restore.ts";
import { type Collection, collectionKindOf } from "../../../storage/store/value-table.ts";
import { finish } from "../../../storage/store/work.ts";
import type { BackupEntry } from "../format/backup-codec.ts";
import type { History, RestorePoint } from "./restore-point.ts";
import { restoredState } from "./restored-state.ts";

export async function* rdbState(
  history: History,
  point: RestorePoint,
  hashModulo: HashModulo,
): AsyncGenerator<string, void> {
  const checksum = new Crc64();
  const summed = (text: string): string => {
    checksum.add(text);
    return text;
  };
  const keys = new RdbKeys(true);
  /** The last collection of each shard, of which more may follow. `from` is set once the value is a copy. */
  const open = new Map<ShardId, BackupEntry>();
  function* add(entry: BackupEntry | undefined): Generator<string, void> {
    if (entry === undefined) return;
    const expiresAtMs = entry.remainingMs === null ? null : Math.round(point.asOfMs + entry.remainingMs);
    for (const text of keys.add(entry.key, entry.value, expiresAtMs)) yield summed(text);
  }

  yield summed(RDB_HEADER);
  for await (const piece of restoredState(history, point, hashModulo)) {
    if (piece.type === "libraries") yield summed(piece.sources.map(libraryText).join(""));
    if (piece.type !== "keys") continue;
    for (const entry of piece.entries) {
      if (typeof entry.value === "string") {
        yield* add(entry);
        continue;
      }
      const { shard } = piece;
      const before = open.get(shard);
      if (entry.from === undefined || before === undefined) {
        yield* add(before);
        open.set(shard, entry);
        continue;
      }
      const first = before.value as Collection;
      const value = before.from === undefined ? finish(restoring(first, 0)) : first;
      finish(collectionKindOf(value).merge(value, entry.value));
      open.set(shard, { ...entry, value });
    }
    yield summed(keys.take());
  }
  for (const entry of open.values()) yield* add(entry);
  yield summed(keys.take() + RDB_EOF) + checksum.text;
}
