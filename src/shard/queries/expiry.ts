import { NO_MOMENT } from "../../store/clock-marks.ts";
import { ExpiredFirst } from "../expired-first.ts";
import { readKey, writeKey } from "../../base/field-codec.ts";
import { peek, remainingMs } from "../key-lookup.ts";
import type { QuerySpec } from "../query-spec.ts";

/**
 * Reply: [when the key expires in milliseconds since 1970]; or what `ttl` answers, if that is not known or there is no expiry.
 * Needs `SINCE.wallClockExpiry`.
 */
export interface ExpiryQuery {
  readonly type: "expiry";
  readonly key: string;
}

export const expiryQuery: QuerySpec<ExpiryQuery> = {
  type: "expiry",
  tag: 90,
  uses: false,
  write: (writer, { key }) => writeKey(writer, key),
  read: (reader) => ({ type: "expiry", key: readKey(reader) }),
  carry: ({ key }, payload) => payload.key(key),
  answer({ shard }, { key }, nowMs) {
    const entry = peek(shard, key, nowMs);
    if (entry === undefined) return -2;
    if (entry instanceof ExpiredFirst) return entry;
    const momentMs = shard.keyspace.momentOf(entry);
    return momentMs === NO_MOMENT ? remainingMs(shard, entry, nowMs) : [momentMs];
  },
};
