import { readKeys, writeKeys } from "../../../foundation/base/field-codec.ts";
import { NO_EVENTS } from "../effects/key-events.ts";
import { BY_VALUE } from "../effects/replication.ts";
import { neverGrows } from "../growth.ts";
import type { LogOpSpec } from "../log-op-spec.ts";

/**
 * The only step of a `prepare` that locks keys before the transaction knows what it will do with them. A later `prepare` or `commit` of the
 * same transaction takes the locks over. Reply: null. Needs `STORED_SINCE.crossShardExecution`.
 */
export interface HoldOp {
  readonly type: "hold";
  /** The keys to lock. An empty list locks the whole shard. */
  readonly keys: readonly string[];
  /** Whether this shard decides the transaction, so its `commit` takes the locks over. */
  readonly isDeciding: boolean;
}

const HOLD = 112;

export const holdOp: LogOpSpec<HoldOp> = {
  type: "hold",
  tags: [HOLD],
  applied: "once",
  write(writer, { keys, isDeciding }) {
    writer.u8(HOLD);
    writeKeys(writer, keys);
    writer.bool(isDeciding);
  },
  read: (reader) => ({ type: "hold", keys: readKeys(reader), isDeciding: reader.bool() }),
  carry({ keys }, payload) {
    for (const key of keys) payload.key(key);
  },
  growth: neverGrows,
  notifies: NO_EVENTS,
  replicates: BY_VALUE,
  apply: () => null,
};
