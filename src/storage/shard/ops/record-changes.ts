import { NO_EVENTS } from "../effects/key-events.ts";
import { BY_VALUE } from "../effects/replication.ts";
import { neverGrows } from "../growth.ts";
import type { LogOpSpec } from "../log-op-spec.ts";

/** Makes all replicas record their changes for the change stream, for at least `forMs` of machine time. Reply: null. */
export interface RecordChangesOp {
  readonly type: "record-changes";
  readonly forMs: number;
}

const RECORD_CHANGES = 100;

export const recordChangesOp: LogOpSpec<RecordChangesOp> = {
  type: "record-changes",
  tags: [RECORD_CHANGES],
  applied: "idempotent",
  write(writer, { forMs }) {
    writer.u8(RECORD_CHANGES);
    writer.varint(forMs);
  },
  read: (reader) => ({ type: "record-changes", forMs: reader.varint() }),
  carry: () => {},
  growth: neverGrows,
  notifies: NO_EVENTS,
  replicates: BY_VALUE,
  apply(shard, { forMs }) {
    shard.recordsUntilMs = Math.max(shard.recordsUntilMs, shard.machineTimeMs + forMs);
    return null;
  },
};
