import { TAG_MARK_MS } from "../../../foundation/base/computed-keys.ts";
import { readKey, writeKey } from "../../../foundation/base/field-codec.ts";
import { askedAtMs } from "../key-lookup.ts";
import type { QuerySpec } from "../query-spec.ts";

/**
 * Reply: for how many milliseconds of machine time the tag with the mark `key` has not been invalidated. Machine time is rounded down, so the
 * real time may be almost a millisecond shorter. Unlike the mark's time-to-live, the reply also holds after the mark was evicted.
 * Needs `STORED_SINCE.loadGuards`.
 */
export interface TagAgeQuery {
  readonly type: "tag-age";
  readonly key: string;
}

export const tagAgeQuery: QuerySpec<TagAgeQuery> = {
  type: "tag-age",
  tag: 100,
  uses: false,
  write: (writer, { key }) => writeKey(writer, key),
  read: (reader) => ({ type: "tag-age", key: readKey(reader) }),
  carry: ({ key }, payload) => payload.key(key),
  answer({ shard, isAlone }, { key }, nowMs) {
    // Replicas know of different evicted marks, and a transaction's step must get the same reply on all of them.
    if (!isAlone) return 0;
    const entry = shard.keyspace.get(key);
    const setAtMs =
      entry === undefined ? shard.marksCompleteSinceMs : shard.keyspace.expiryOf(entry) - TAG_MARK_MS;
    return Math.max(0, Math.min(TAG_MARK_MS, Math.floor(askedAtMs(shard, nowMs) - setAtMs)));
  },
};
