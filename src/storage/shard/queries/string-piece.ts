/** Fetches the bytes behind a reference to a long string. */
import { readKey, writeKey } from "../../../foundation/base/field-codec.ts";
import type { StringRange } from "../long-strings/references.ts";
import type { QuerySpec } from "../query-spec.ts";

const PIECE_BYTES = 1024 * 1024;

/**
 * Requests the next piece of a long string. The range is the part that the reader still lacks. The reply is the beginning of that
 * range, or null if the replica does not have that version. The query needs `STORED_SINCE.wholeLongStrings`.
 */
export interface StringPieceQuery extends StringRange {
  readonly type: "string-piece";
}

export const stringPieceQuery: QuerySpec<StringPieceQuery> = {
  type: "string-piece",
  tag: 196,
  uses: false,
  ignoresKeyLocks: true,
  write(writer, { key, version, start, length }) {
    writeKey(writer, key);
    for (const number of [version, start, length]) writer.varint(number);
  },
  read: (reader) => ({
    type: "string-piece",
    key: readKey(reader),
    version: reader.varint(),
    start: reader.varint(),
    length: reader.varint(),
  }),
  carry: ({ key }, payload) => payload.key(key),
  answer({ shard, isAlone }, range) {
    // Replicas have different pins, so a log entry must not see them.
    const whole = isAlone === true ? shard.pinned.find(range) : undefined;
    if (whole === undefined) return null;
    if (range.length <= PIECE_BYTES) shard.pinned.release(range);
    return whole.slice(range.start, range.start + Math.min(range.length, PIECE_BYTES));
  },
};
