/** The log operations of a split; every export is one. All need `STORED_SINCE.shardSplits`, and none can be part of a transaction. */
import { halvingsIn, shardCountIn } from "../../../foundation/sharding/layout-version.ts";
import { NO_EVENTS } from "../effects/key-events.ts";
import { BY_VALUE } from "../effects/replication.ts";
import { neverGrows } from "../growth.ts";
import type { LogOpSpec } from "../log-op-spec.ts";
import { ANY_SHARD_COUNT } from "../sessions/session.ts";
import { readLayoutVersion, readSplitOrder, type SplitOrder, writeSplitOrder } from "./split-state.ts";

/**
 * Proposed only by the leader. The shard splits at the end of the first entry after which no transaction holds keys, usually this one.
 * Until then it prepares no further transaction. Reply: null.
 */
export interface SplitOp extends SplitOrder {
  readonly type: "split";
}

/**
 * Declares that the later commands of its session are routed by `layoutVersion`. Reply: this shard's layout version, or 0 if it
 * has never split or merged. A sender that knows of no merge gets only the number of shards.
 */
export interface FollowSplitOp {
  readonly type: "follow-split";
  readonly layoutVersion: number;
}

/**
 * Occurs only in stored logs, ahead of the commands of a client that could not follow splits. The shard then refuses only those commands
 * of session `id` whose keys have moved. Reply: null.
 */
export interface RelaySessionOp {
  readonly type: "relay-session";
  readonly id: number;
}

const SPLIT = 160;
const FOLLOW_SPLIT = 161;
const RELAY_SESSION = 163;

const KEYLESS = {
  carry: (): void => {},
  growth: neverGrows,
  ignoresKeyLocks: true,
  notifies: NO_EVENTS,
  replicates: BY_VALUE,
} as const;

export const splitOp: LogOpSpec<SplitOp> = {
  ...KEYLESS,
  type: "split",
  tags: [SPLIT],
  applied: "idempotent",
  write(writer, order) {
    writer.u8(SPLIT);
    writeSplitOrder(writer, order);
  },
  read: (reader) => ({ type: "split", ...readSplitOrder(reader) }),
  apply(shard, { placement, foundsChild }) {
    if (!shard.isResharding && placement.shardCount > shard.splitCount)
      shard.split = { ...shard.split, pending: { placement, foundsChild } };
    return null;
  },
};

export const followSplitOp: LogOpSpec<FollowSplitOp> = {
  ...KEYLESS,
  type: "follow-split",
  tags: [FOLLOW_SPLIT],
  applied: "once",
  write(writer, { layoutVersion }) {
    writer.u8(FOLLOW_SPLIT);
    writer.varint(layoutVersion);
  },
  read: (reader) => ({ type: "follow-split", layoutVersion: readLayoutVersion(reader) }),
  apply: (shard, { layoutVersion }) =>
    halvingsIn(layoutVersion) === 0 ? shardCountIn(shard.layoutVersion) : shard.layoutVersion,
};

export const relaySessionOp: LogOpSpec<RelaySessionOp> = {
  ...KEYLESS,
  type: "relay-session",
  tags: [RELAY_SESSION],
  applied: "idempotent",
  write(writer, { id }) {
    writer.u8(RELAY_SESSION);
    writer.varint(id);
  },
  read: (reader) => ({ type: "relay-session", id: reader.varint() }),
  apply(shard, { id }) {
    const session = shard.sessions.find(id);
    if (session !== undefined) session.layoutVersion = ANY_SHARD_COUNT;
    return null;
  },
};
