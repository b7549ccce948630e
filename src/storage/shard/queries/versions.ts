import { readKeys, writeKeys } from "../../../foundation/base/field-codec.ts";
import { ExpiredFirst } from "../expired-first.ts";
import { peekMany, watchedExpiryOf } from "../key-lookup.ts";
import type { QuerySpec } from "../query-spec.ts";

/**
 * Reply: the version of each of `keys`, for the conditions of a transaction; 0 for one that is absent. With `withExpiry` each is followed by when it
 * expires, as {@link watchedExpiryOf} tells.
 */
export interface VersionsQuery {
  readonly type: "versions";
  readonly keys: readonly string[];
  readonly withExpiry?: true;
}

export const versionsQuery: QuerySpec<VersionsQuery> = {
  type: "versions",
  tag: 21,
  uses: false,
  write(writer, { keys, withExpiry }) {
    writeKeys(writer, keys);
    writer.bool(withExpiry === true);
  },
  read(reader) {
    const keys = readKeys(reader);
    return reader.bool() ? { type: "versions", keys, withExpiry: true } : { type: "versions", keys };
  },
  carry({ keys }, payload) {
    for (const key of keys) payload.key(key);
  },
  answer({ shard }, { keys, withExpiry }, nowMs) {
    const entries = peekMany(shard, keys, nowMs);
    if (entries instanceof ExpiredFirst) return entries;
    if (withExpiry)
      return entries.flatMap((entry) => [entry?.version ?? 0, watchedExpiryOf(shard.keyspace, entry)]);
    return entries.map((entry) => entry?.version ?? 0);
  },
};
