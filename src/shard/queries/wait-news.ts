import type { QuerySpec } from "../query-spec.ts";
import type { NewsWanted } from "../blocking/wait-line.ts";

/**
 * Which waiting calls of a node should be ended, because they have their answers, or because the shard does not know them. Reply: their tickets. The
 * leader holds the question until there are some, for a while. Needs `SINCE.blocking`.
 */
export interface WaitNewsQuery extends NewsWanted {
  readonly type: "wait-news";
}

export const waitNewsQuery: QuerySpec<WaitNewsQuery> = {
  type: "wait-news",
  tag: 30,
  uses: false,
  write(writer, { owner, oldest, ending }) {
    writer.hex64(owner);
    writer.varint(oldest);
    writer.varint(ending.length);
    for (const ticket of ending) writer.varint(ticket);
  },
  read(reader) {
    const owner = reader.bootNonce();
    const oldest = reader.varint();
    const ending: number[] = [];
    for (let left = reader.count(1); left > 0; left--) ending.push(reader.varint());
    return { type: "wait-news", owner, oldest, ending };
  },
  carry: () => {},
  answer: ({ shard }, query) => shard.waits.news(query),
};
