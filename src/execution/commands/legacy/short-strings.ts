/** Below cluster version 5 a string has at most 16 MiB. From version 4, a bit beyond that counts as a limit. */
import type { VersionGate } from "../../../foundation/base/cluster-version.ts";
import { VALUE_BYTES_MAX } from "../../../foundation/base/limits.ts";
import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import { BIT_OFFSET_TOO_LARGE } from "../../../storage/shard/metering/limit-replies.ts";
import type { ErrorReply } from "../../../storage/shard/reply.ts";

export function shortStringLimit(gate: VersionGate): { bytesMax: number; offsetTooLarge?: ErrorReply } {
  return gate.allows(STORED_SINCE.atomicLimits)
    ? { bytesMax: VALUE_BYTES_MAX, offsetTooLarge: BIT_OFFSET_TOO_LARGE }
    : { bytesMax: VALUE_BYTES_MAX };
}
