/** The length to which a command may extend a string. */
import type { VersionGate } from "../../../foundation/base/cluster-version.ts";
import { STRING_BYTES_MAX } from "../../../foundation/base/limits.ts";
import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import type { ErrorReply } from "../../../storage/shard/reply.ts";
import { shortStringLimit } from "../legacy/short-strings.ts";

export interface StringLimit {
  readonly bytesMax: number;
  /** The error for a bit beyond the limit, if it is not that of any invalid offset. It rolls a script back. */
  readonly offsetTooLarge?: ErrorReply;
}

const STRING_LIMIT: StringLimit = { bytesMax: STRING_BYTES_MAX };

export function stringLimitOf(gate: VersionGate): StringLimit {
  return gate.allows(STORED_SINCE.longStrings) ? STRING_LIMIT : shortStringLimit(gate);
}
