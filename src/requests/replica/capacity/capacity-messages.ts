/**
 * The calls by which nodes ask a shard's leader to keep their memory limits.
 */

import { VOLATILE_POLICIES, type VolatilePolicy } from "../../../foundation/base/eviction-policy.ts";
import { SHARDS_MAX, type ShardId } from "../../../foundation/base/ids.ts";
import { KEY_BYTES_MAX } from "../../../foundation/base/limits.ts";
import * as wire from "../../../foundation/encoding/wire.ts";
import { defineCall } from "../../../network/transport/call.ts";
import type { Holding } from "./capacity-limits.ts";
import { HINT_KEYS_MAX } from "./use-hints.ts";

export interface RoomRequest {
  /** What each shard may hold at most; Infinity where it does not matter. */
  readonly shrink: readonly (readonly [shard: ShardId, target: Holding])[];
  /** Shards that must not grow for now. */
  readonly hold: readonly ShardId[];
  /** Shards that may grow again, as far as the asker is concerned. */
  readonly release: readonly ShardId[];
  /** Writes wait while a shard holds more than this. @see growth-pace.ts */
  readonly pace: readonly (readonly [shard: ShardId, allowed: Holding])[];
  /** The asker's policy, if it is a volatile one. */
  readonly volatile?: VolatilePolicy;
}

export type UsedKeys = readonly (readonly [shard: ShardId, keys: readonly string[]])[];

const SHARDS = wire.list(wire.shardId, SHARDS_MAX);
const SIZES = wire.list(
  wire.mapped(
    wire.row({ shard: wire.shardId, bytes: wire.amount, entries: wire.amount }),
    ({ shard, ...size }) => [shard, size] as const,
    ([shard, size]) => ({ shard, ...size }),
  ),
  SHARDS_MAX,
);

/** Asks a leader to shrink, pace or hold the shards that are too large for the caller. */
export const MAKE_ROOM = defineCall("make-room", {
  request: wire.mapped(
    wire.record({
      shrink: SIZES,
      pace: wire.optional(SIZES),
      hold: SHARDS,
      release: SHARDS,
      volatile: wire.optional(wire.oneOf([...VOLATILE_POLICIES, null], null)),
    }),
    ({ pace = [], volatile, ...rest }): RoomRequest => ({ ...rest, pace, ...(volatile && { volatile }) }),
    ({ shrink, pace, ...rest }) => ({ shrink, ...(pace.length > 0 && { pace }), ...rest }),
  ),
  isRepeatable: true,
  timeoutMs: 1_000,
});

/** Tells a leader which keys were read from the replicas of the caller. */
export const KEYS_USED = defineCall("keys-used", {
  request: wire.list(
    wire.tuple(wire.shardId, wire.list(wire.stringUpTo(KEY_BYTES_MAX), HINT_KEYS_MAX)),
    SHARDS_MAX,
  ),
  timeoutMs: 1_000,
});
