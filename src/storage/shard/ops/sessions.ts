/** Log operations that open and close the sessions that make writes exactly-once. */

import type { BootNonce, NodeId } from "../../../foundation/base/ids.ts";
import { NO_EVENTS } from "../effects/key-events.ts";
import { BY_VALUE } from "../effects/replication.ts";
import { neverGrows } from "../growth.ts";
import type { LogOpSpec } from "../log-op-spec.ts";
import { followLayout } from "../sessions/session-layout.ts";

/**
 * Opens a session for one life of one node. Reply: the session id, which is the revision-independent index of the entry.
 * Commands under an unknown session are refused with the fault `session-expired`, so a forgotten session can never
 * apply anything twice. @see Raft dissertation §6.3
 */
export interface OpenSessionOp {
  readonly type: "open-session";
  readonly node: NodeId;
  readonly boot: BootNonce;
  /** By which the sender routes. Only in a cluster that has split or merged, which needs `STORED_SINCE.shardSplits`. */
  readonly layoutVersion?: number;
}

const OPEN_SESSION = 17;
const OPEN_SPLIT_SESSION = 162;

export const openSessionOp: LogOpSpec<OpenSessionOp> = {
  type: "open-session",
  tags: [OPEN_SESSION, OPEN_SPLIT_SESSION],
  applied: "idempotent",
  write(writer, { node, boot, layoutVersion }) {
    writer.u8(layoutVersion === undefined ? OPEN_SESSION : OPEN_SPLIT_SESSION);
    writer.hex64(node);
    writer.hex64(boot);
    if (layoutVersion !== undefined) writer.varint(layoutVersion);
  },
  read(reader, tag) {
    const op = { type: "open-session", node: reader.nodeId(), boot: reader.bootNonce() } as const;
    return tag === OPEN_SESSION ? op : { ...op, layoutVersion: reader.varint() };
  },
  carry: () => {},
  growth: neverGrows,
  notifies: NO_EVENTS,
  replicates: BY_VALUE,
  apply(shard, { node, boot, layoutVersion = 0 }, index) {
    const session = shard.sessions.open(node, boot, index, shard.limitScale);
    followLayout(shard, session, layoutVersion);
    return session.id;
  },
};

/**
 * Forgets a session whose owner will never use it again. Reply: 1, or 0 when it is not known any more.
 */
export interface CloseSessionOp {
  readonly type: "close-session";
  readonly id: number;
}

const CLOSE_SESSION = 21;

export const closeSessionOp: LogOpSpec<CloseSessionOp> = {
  type: "close-session",
  tags: [CLOSE_SESSION],
  applied: "idempotent",
  write(writer, { id }) {
    writer.u8(CLOSE_SESSION);
    writer.varint(id);
  },
  read: (reader) => ({ type: "close-session", id: reader.varint() }),
  carry: () => {},
  growth: neverGrows,
  notifies: NO_EVENTS,
  replicates: BY_VALUE,
  apply: (shard, { id }) => (shard.sessions.close(id) ? 1 : 0),
};
