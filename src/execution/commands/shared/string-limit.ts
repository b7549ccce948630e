/** The length to which a command may extend a string. */
import type { VersionGate } from "../../../foundation/base/cluster-version.ts";
import { STRING_BYTES_MAX, VALUE_BYTES_MAX } from "../../../foundation/base/limits.ts";
import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import { BIT_OFFSET_TOO_LARGE } from "../../../storage/shard/metering/limit-replies.ts";
import type { ErrorReply } from "../../../storage/shard/reply.ts";

export interface StringLimit {
  readonly bytesMax: number;
  /** The error for a bit beyond the limit, if it is not that of any invalid offset. It rolls a script back. */
  readonly offsetTooLarge?: ErrorReply;
}

const STRING_LIMIT: StringLimit = { bytesMax: STRING_BYTES_MAX };

/** `entry` is the log entry that runs the command, if any. */
export function stringLimitOf(entry?: VersionGate): StringLimit {
  if (entry === undefined || entry.allows(STORED_SINCE.longStrings)) return STRING_LIMIT;
  return entry.allows(STORED_SINCE.atomicLimits)
    ? { bytesMax: VALUE_BYTES_MAX, offsetTooLarge: BIT_OFFSET_TOO_LARGE }
    : { bytesMax: VALUE_BYTES_MAX };
}
