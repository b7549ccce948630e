/** Converts a commit of the change stream to the commands that a Redis replica receives. */

import { databaseOf } from "../../../foundation/base/databases.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import { dumpOfLibraries } from "../../../storage/rdb/libraries-dump.ts";
import type { ChangeRecord, ClearRecord } from "../../../storage/shard/changes/change-record.ts";
import { type Effect, onKey } from "../../../storage/shard/effects/effect.ts";
import { CLEARED_KEYS_MAX } from "../stream/change-recorder.ts";
import { SHARD_WITH_LIBRARIES } from "../stream/record-filter.ts";

/** Groups of commands that belong together. Throws `CREMA_WATCH_LAGGED` if Redis cannot repeat a record. */
export function redisCommandsOf(
  records: readonly ChangeRecord[],
  isOnlyShard: boolean,
): readonly (readonly Effect[])[] {
  const effects: Effect[] = [];
  for (let at = 0; at < records.length; at++) {
    const record = records[at] as ChangeRecord;
    for (const effect of effectsOf(record, isOnlyShard)) effects.push(effect);
    if (record.type === "redis") at += record.covers;
  }
  const isSweep = records.every((record) => record.type === "delete" && record.reason !== "deleted");
  return isSweep || effects.length === 0 ? effects.map((effect) => [effect]) : [effects];
}

function effectsOf(record: ChangeRecord, isOnlyShard: boolean): readonly Effect[] {
  switch (record.type) {
    case "redis":
      return record.commands;
    case "command":
      return record.commands.map((args) => ({ database: databaseOf(record.key), args }));
    case "set": {
      const { key, value, expiresAtMs } = record;
      if (typeof value !== "string")
        return [{ ...onKey("RESTORE", key, `${expiresAtMs}`, "REPLACE", "ABSTTL"), dumped: value }];
      return [
        expiresAtMs === 0 ? onKey("SET", key, value) : onKey("SET", key, value, "PXAT", `${expiresAtMs}`),
      ];
    }
    case "expire":
      return [
        record.expiresAtMs === 0
          ? onKey("PERSIST", record.key)
          : onKey("PEXPIREAT", record.key, `${record.expiresAtMs}`),
      ];
    case "delete":
      return [onKey("DEL", record.key)];
    case "clear":
      return flushOf(record, isOnlyShard);
    case "libraries":
      if (record.shard !== SHARD_WITH_LIBRARIES) return [];
      return [{ database: 0, args: ["FUNCTION", "RESTORE", dumpOfLibraries(record.sources), "FLUSH"] }];
    case "placement":
    case "split":
    case "merge":
      return [];
    case "more":
      throw new CremaError("CREMA_PROTOCOL", "a commit holds a part of a collection");
  }
}

/** Converts the flush of a shard. With several shards it deletes keys one by one, because those of other shards must survive. */
function flushOf({ database, keys }: ClearRecord, isOnlyShard: boolean): readonly Effect[] {
  if (isOnlyShard) return [{ database: database ?? 0, args: [database === null ? "FLUSHALL" : "FLUSHDB"] }];
  if (keys !== null) return keys.map((key) => onKey("DEL", key));
  throw new CremaError("CREMA_WATCH_LAGGED", `a shard with more than ${CLEARED_KEYS_MAX} keys was flushed`);
}
