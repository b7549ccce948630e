import type { QuerySpec } from "../query-spec.ts";

/** Reply: the node id and the boot nonce of the process that opened session `id`; null if it is unknown. */
export interface SessionOwnerQuery {
  readonly type: "session-owner";
  readonly id: number;
}

export const sessionOwnerQuery: QuerySpec<SessionOwnerQuery> = {
  type: "session-owner",
  tag: 153,
  uses: false,
  readsNoKey: true,
  write: (writer, { id }) => writer.varint(id),
  read: (reader) => ({ type: "session-owner", id: reader.varint() }),
  carry: () => {},
  answer({ shard }, { id }) {
    const session = shard.sessions.find(id);
    return session === undefined ? null : [session.node, session.boot];
  },
};
