/**
 * Writes the RDB file that Redis loads and sends to its replicas, in the format of Redis 7.0: a header, function
 * libraries and keys in any order, and an end marker with a checksum. Values are encoded as in a DUMP payload.
 */
import { databaseOf, keyOf } from "../../base/databases.ts";
import type { SnapshotEntry } from "../snapshot/snapshot-record.ts";
import type { ShardSnapshotSource } from "../snapshot/snapshot-source.ts";
import { kindText, valuePieces } from "./dump-payload.ts";
import { libraryText } from "./libraries-dump.ts";
import { bytesOfNumber } from "./little-endian.ts";
import { lengthText, stringText } from "./rdb-encoding.ts";

export const RDB_HEADER = "REDIS0010";
/** The checksum follows, of everything up to it. */
export const RDB_EOF = "\xff";

const EXPIRES_AT = "\xfc";
const IN_DATABASE = "\xfe";

/** Of keys that are handed out together: a fraction of a millisecond. */
const PIECE_BYTES = 32 * 1024;

export interface DumpSetting {
  readonly tellsLibraries: boolean;
  /** A machine time in milliseconds since 1970. */
  readonly wallMsOf: (machineMs: number) => number;
}

/** What the file has of one shard, in pieces that take little time each and may be empty. `snapshot` tells collections whole. */
export function* shardPieces(snapshot: ShardSnapshotSource, setting: DumpSetting): Generator<string, void> {
  let database = -1;
  for (let chunk = snapshot.next(PIECE_BYTES); chunk !== null; chunk = snapshot.next(PIECE_BYTES)) {
    let text = "";
    for (const record of chunk.records) {
      if (record.type === "library" && setting.tellsLibraries) text += libraryText(record.source);
      if (record.type !== "entry") continue;
      if (databaseOf(record.key) !== database) {
        database = databaseOf(record.key);
        text += IN_DATABASE + lengthText(database);
      }
      text += keyText(record, setting);
      for (const piece of valuePieces(record.value)) {
        text += piece;
        if (piece !== "" && text.length < PIECE_BYTES) continue;
        yield text;
        text = "";
      }
    }
    yield text;
  }
}

/** A key whose time is over is told, too: the effects of commands that come later may count on it. */
function keyText({ key, value, expiresAtMs, momentMs }: SnapshotEntry, { wallMsOf }: DumpSetting): string {
  const expiry = expiresAtMs === null ? "" : EXPIRES_AT + bytesOfNumber(momentMs ?? wallMsOf(expiresAtMs), 8);
  return expiry + kindText(value) + stringText(keyOf(key));
}
