import { readKeys, writeKeys } from "../../../foundation/base/field-codec.ts";
import { ExpiredFirst } from "../expired-first.ts";
import type { Asked, QuerySpec } from "../query-spec.ts";
import type { Reply } from "../reply.ts";
import { existsQuery } from "./key-info.ts";
import { getManyQuery } from "./strings.ts";

/**
 * A question about `keys` for who asks several shards at one moment. Reply: the entry that was applied last; the same again, as a filler;
 * and the answer. Outside a log entry, the reply of `last-change` follows.
 * @see src/requests/routing/transactions/cross-shard-read.ts
 */
export interface MarkedQuery<Type extends string> {
  readonly type: Type;
  readonly keys: readonly string[];
}

/** As `get-many`. */
export const markedGetManyQuery = markedSpec("marked-get-many", 31, (asked, keys, nowMs) =>
  getManyQuery.answer(asked, { type: "get-many", keys }, nowMs),
);

/** As `exists`. */
export const markedExistsQuery = markedSpec("marked-exists", 32, (asked, keys, nowMs) =>
  existsQuery.answer(asked, { type: "exists", keys }, nowMs),
);

function markedSpec<Type extends string>(
  type: Type,
  tag: number,
  answer: (asked: Asked, keys: readonly string[], nowMs: number | null) => Reply | ExpiredFirst,
): QuerySpec<MarkedQuery<Type>> {
  return {
    type,
    tag,
    uses: true,
    write: (writer, { keys }) => writeKeys(writer, keys),
    read: (reader) => ({ type, keys: readKeys(reader) }),
    carry({ keys }, payload) {
      for (const key of keys) payload.key(key);
    },
    answer(asked, { keys }, nowMs) {
      const found = answer(asked, keys, nowMs);
      if (found instanceof ExpiredFirst) return found;
      const { shard } = asked;
      const { appliedIndex, revision, lastChanges } = shard;
      // Replicas that began with a snapshot know less of the past, and must answer as the others do.
      if (!asked.isAlone) return [appliedIndex, appliedIndex, found];
      return [appliedIndex, appliedIndex, found, revision, lastChanges.of(shard, keys)];
    },
  };
}
