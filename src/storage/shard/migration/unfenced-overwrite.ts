/** Before `STORED_SINCE.fencedOverwrites`, an unconditional SET that fits into the record of its key passes a closed fence. */

import { mayUseBytes } from "../open-key.ts";
import type { EncodedWrite } from "../ops/encoded-write.ts";
import type { ShardState } from "../shard-state.ts";

/**
 * Whether older replicas apply `set`, whose record is selected. Only writing the value shows whether it fits, so the caller must apply
 * the SET if this returns true.
 */
export function overwritesUnfenced(shard: ShardState, set: EncodedWrite): boolean {
  const record = shard.keyspace.byBytes;
  return (
    set.type === "set" &&
    set.condition === "always" &&
    shard.claimed.count === 0 &&
    mayUseBytes(shard, set) &&
    record.expiresAtMs > shard.machineTimeMs &&
    record.overwrite(set.view as DataView, set.valueStart, set.valueBytes, shard.revision + 1)
  );
}
