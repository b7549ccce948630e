import type { CommandSpec } from "../log-op-spec.ts";
import { readDatabase } from "../../base/field-codec.ts";
import { neverGrows } from "../growth.ts";
import { affordableOnce, STEPS_PER_LOOKUP } from "../metering/prices.ts";

/** Removes every key of one database from the shard. Reply: how many lived. Needs `SINCE.databases`. */
export interface ClearDatabaseCommand {
  readonly type: "clear-database";
  readonly database: number;
}

const CLEAR_DATABASE = 55;

export const clearDatabaseCommand: CommandSpec<ClearDatabaseCommand> = {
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
  price({ keyspace }, { database }) {
    const keys = keyspace.sizeOf(database);
    return keys === 0 || keys === keyspace.size ? 0 : affordableOnce(keyspace.size * STEPS_PER_LOOKUP);
  },
  apply(shard, { database }) {
    const { keyspace, machineTimeMs } = shard;
    const count = keyspace.countLiving(database, machineTimeMs);
    if (keyspace.sizeOf(database) > 0) shard.clearDatabase(database);
    return count;
  },
};
