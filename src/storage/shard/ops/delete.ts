/** Log operations that delete keys by name. */

import type { ArgumentBytes, SpanWriter } from "../../../foundation/base/argument-bytes.ts";
import { readKey, readKeys, writeKey, writeKeys } from "../../../foundation/base/field-codec.ts";
import { events } from "../effects/key-events.ts";
import { BY_VALUE } from "../effects/replication.ts";
import { neverGrows } from "../growth.ts";
import type { LogOpSpec } from "../log-op-spec.ts";
import { isUnreadable, stringReply } from "../string-values.ts";

/** Removes keys. Reply: how many existed. */
export interface DeleteOp {
  readonly type: "delete";
  readonly keys: readonly string[];
}

const DELETE = 3;

export const deleteOp: LogOpSpec<DeleteOp> = {
  type: "delete",
  tags: [DELETE],
  applied: "once",
  changes: "named-keys",
  write(writer, { keys }) {
    writer.u8(DELETE);
    writeKeys(writer, keys);
  },
  read: (reader) => ({ type: "delete", keys: readKeys(reader) }),
  carry({ keys }, payload) {
    for (const key of keys) payload.key(key);
  },
  growth: neverGrows,
  isPredictable: () => true,
  notifies: events("generic", "del"),
  replicates: BY_VALUE,
  apply(shard, { keys }) {
    let removed = 0;
    for (const key of keys) {
      shard.dropGuard(key);
      shard.forgetMark(key);
      const entry = shard.live(key);
      if (entry === undefined) continue;
      shard.remove(key, entry);
      removed++;
    }
    return removed;
  },
};

/** As `deleteOp.write` for the key in argument 1. */
export function encodeDelete(to: SpanWriter, args: ArgumentBytes): void {
  to.u8(DELETE);
  to.varint(1);
  args.write(1, to);
}

/** Removes `key` if its version is `expectedVersion`. Reply: 1 or 0. */
export interface DeleteIfVersionOp {
  readonly type: "delete-if-version";
  readonly key: string;
  readonly expectedVersion: number;
}

const DELETE_IF_VERSION = 4;

export const deleteIfVersionOp: LogOpSpec<DeleteIfVersionOp> = {
  type: "delete-if-version",
  tags: [DELETE_IF_VERSION],
  applied: "once",
  changes: "named-keys",
  write(writer, { key, expectedVersion }) {
    writer.u8(DELETE_IF_VERSION);
    writeKey(writer, key);
    writer.varint(expectedVersion);
  },
  read: (reader) => ({
    type: "delete-if-version",
    key: readKey(reader),
    expectedVersion: reader.varint(),
  }),
  carry: ({ key }, payload) => payload.key(key),
  growth: neverGrows,
  notifies: events("generic", "del"),
  replicates: BY_VALUE,
  apply(shard, { key, expectedVersion }) {
    const entry = shard.live(key);
    if (entry === undefined || entry.version !== expectedVersion) return 0;
    shard.remove(key, entry);
    return 1;
  },
};

/** Removes `key`. Reply: the value it had, null, or a fault. */
export interface GetDeleteOp {
  readonly type: "get-delete";
  readonly key: string;
}

const GET_DELETE = 5;

export const getDeleteOp: LogOpSpec<GetDeleteOp> = {
  type: "get-delete",
  tags: [GET_DELETE],
  applied: "once",
  changes: "named-keys",
  write(writer, { key }) {
    writer.u8(GET_DELETE);
    writeKey(writer, key);
  },
  read: (reader) => ({ type: "get-delete", key: readKey(reader) }),
  carry: ({ key }, payload) => payload.key(key),
  growth: neverGrows,
  isPredictable: () => true,
  notifies: events("generic", "del"),
  replicates: BY_VALUE,
  apply(shard, { key }) {
    shard.dropGuard(key);
    const entry = shard.live(key);
    if (entry === undefined) return null;
    const value = stringReply(shard, key, entry);
    if (isUnreadable(value)) return value;
    shard.remove(key, entry);
    return value;
  },
};
