/** Log operations that remove all keys of a shard or of one database. */

import { readDatabase } from "../../../foundation/base/field-codec.ts";
import { countLiving, endedHashes } from "../../store/keyspace.ts";
import { NO_EVENTS } from "../effects/key-events.ts";
import { BY_VALUE } from "../effects/replication.ts";
import { neverGrows } from "../growth.ts";
import type { LogOpSpec } from "../log-op-spec.ts";
import { affordableOnce, STEPS_PER_LOOKUP } from "../metering/prices.ts";
import { removedKeySteps } from "../scripts/undo-journal.ts";

/** Removes every key of the shard. Reply: how many there were. */
export interface ClearOp {
  readonly type: "clear";
}

const CLEAR = 15;

export const clearOp: LogOpSpec<ClearOp> = {
  type: "clear",
  tags: [CLEAR],
  applied: "once",
  write: (writer) => writer.u8(CLEAR),
  read: () => ({ type: "clear" }),
  carry: () => {},
  growth: neverGrows,
  notifies: NO_EVENTS,
  replicates: BY_VALUE,
  apply(shard) {
    // Expired keys are removed first, in an order that is the same on every replica.
    const due = shard.keyspace.dueExpiries(shard.machineTimeMs, shard.keyspace.size);
    due.sort((left, right) =>
      left.expiresAtMs !== right.expiresAtMs
        ? left.expiresAtMs - right.expiresAtMs
        : left.key < right.key
          ? -1
          : 1,
    );
    for (const { key } of due) shard.live(key);
    const count = shard.keyspace.size;
    if (count > 0) shard.clear();
    return count;
  },
};

/**
 * Removes every key of the shard, expired ones with the others: `clear` expires each of those by itself, which takes as long as there are
 * many. Reply: how many lived.
 */
export interface ClearAllOp {
  readonly type: "clear-all";
}

const CLEAR_ALL = 20;

export const clearAllOp: LogOpSpec<ClearAllOp> = {
  type: "clear-all",
  tags: [CLEAR_ALL],
  applied: "once",
  write: (writer) => writer.u8(CLEAR_ALL),
  read: () => ({ type: "clear-all" }),
  carry: () => {},
  growth: neverGrows,
  notifies: NO_EVENTS,
  replicates: BY_VALUE,
  apply(shard) {
    const { keyspace, machineTimeMs } = shard;
    const count =
      keyspace.size - keyspace.countDue(machineTimeMs) - endedHashes(keyspace, machineTimeMs).length;
    if (keyspace.size > 0) shard.clear();
    return count;
  },
};

/** Removes every key of one database from the shard. Reply: how many lived. */
export interface ClearDatabaseOp {
  readonly type: "clear-database";
  readonly database: number;
}

const CLEAR_DATABASE = 55;

export const clearDatabaseOp: LogOpSpec<ClearDatabaseOp> = {
  type: "clear-database",
  tags: [CLEAR_DATABASE],
  applied: "once",
  write(writer, { database }) {
    writer.u8(CLEAR_DATABASE);
    writer.u8(database);
  },
  read: (reader) => ({ type: "clear-database", database: readDatabase(reader) }),
  carry: () => {},
  growth: neverGrows,
  price(shard, { database }) {
    const { keyspace } = shard;
    const keys = keyspace.sizeOf(database);
    return keys === 0 || keys === keyspace.size
      ? 0
      : affordableOnce(keyspace.size * STEPS_PER_LOOKUP + removedKeySteps(shard));
  },
  notifies: NO_EVENTS,
  replicates: BY_VALUE,
  apply(shard, { database }) {
    const { keyspace, machineTimeMs } = shard;
    const count = countLiving(keyspace, database, machineTimeMs);
    if (keyspace.sizeOf(database) > 0) shard.clearDatabase(database);
    return count;
  },
};
