import { readKeys, writeKeys } from "../../../foundation/base/field-codec.ts";
import type { QuerySpec } from "../query-spec.ts";

/** Reply: the current mark of each of `keys`, as `mark-absent` returns them. */
export interface AbsenceMarksQuery {
  readonly type: "absence-marks";
  readonly keys: readonly string[];
}

export const absenceMarksQuery: QuerySpec<AbsenceMarksQuery> = {
  type: "absence-marks",
  tag: 190,
  uses: false,
  // A cross-shard trial asks while it holds these keys. Its commit checks the marks again.
  ignoresKeyLocks: true,
  write: (writer, { keys }) => writeKeys(writer, keys),
  read: (reader) => ({ type: "absence-marks", keys: readKeys(reader) }),
  carry({ keys }, payload) {
    for (const key of keys) payload.key(key);
  },
  answer: ({ shard }, { keys }) => keys.map((key) => shard.absences.get(key)),
};
