import { readKeys, writeKeys } from "../../../foundation/base/field-codec.ts";
import { NO_EVENTS } from "../effects/key-events.ts";
import { BY_VALUE } from "../effects/replication.ts";
import { neverGrows } from "../growth.ts";
import type { LogOpSpec } from "../log-op-spec.ts";
import { NO_MARK } from "../transactions/absence-marks.ts";

/** Marks missing keys for WATCH. Reply: the mark of each key, or {@link NO_MARK} if it exists. */
export interface MarkAbsentOp {
  readonly type: "mark-absent";
  readonly keys: readonly string[];
}

const MARK_ABSENT = 190;

export const markAbsentOp: LogOpSpec<MarkAbsentOp> = {
  type: "mark-absent",
  tags: [MARK_ABSENT],
  applied: "once",
  changes: "no-key",
  write(writer, { keys }) {
    writer.u8(MARK_ABSENT);
    writeKeys(writer, keys);
  },
  read: (reader) => ({ type: "mark-absent", keys: readKeys(reader) }),
  carry({ keys }, payload) {
    for (const key of keys) payload.key(key);
  },
  growth: neverGrows,
  notifies: NO_EVENTS,
  replicates: BY_VALUE,
  apply({ keyspace, absences, revision }, { keys }) {
    const marks = keys.map((key) => (keyspace.has(key) ? NO_MARK : absences.renew(key, revision)));
    // A WATCH that displaced its own marks would abort on every retry.
    absences.trim(keys.length);
    return marks;
  },
};
