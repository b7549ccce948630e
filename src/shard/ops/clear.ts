import type { CommandSpec } from "../log-op-spec.ts";
import { neverGrows } from "../growth.ts";

/** Removes every key of the shard. Reply: how many there were. */
export interface ClearCommand {
  readonly type: "clear";
}

const CLEAR = 15;

export const clearCommand: CommandSpec<ClearCommand> = {
  type: "clear",
  tags: [CLEAR],
  applied: "once",
  write: (writer) => writer.u8(CLEAR),
  read: () => ({ type: "clear" }),
  carry: () => {},
  growth: neverGrows,
  apply(shard) {
    // Expired keys are removed first, in an order that is the same on every replica.
    const due = shard.keyspace.expiries.due(shard.machineTimeMs, shard.keyspace.size);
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
