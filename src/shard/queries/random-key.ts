import { answerRandomKey } from "./key-listing.ts";
import type { QuerySpec } from "../query-spec.ts";

/** Reply: a key, or null; `pick` is any integer >= 0 drawn by the asker. */
export interface RandomKeyQuery {
  readonly type: "random-key";
  readonly pick: number;
}

export const randomKeyQuery: QuerySpec<RandomKeyQuery> = {
  type: "random-key",
  tag: 12,
  uses: false,
  write: (writer, { pick }) => writer.varint(pick),
  read: (reader) => ({ type: "random-key", pick: reader.varint() }),
  carry: () => {},
  answer: ({ shard, cursors }, { pick }, nowMs) => answerRandomKey(shard, cursors, pick, nowMs),
};
