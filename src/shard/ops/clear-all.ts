import type { CommandSpec } from "../log-op-spec.ts";
import { neverGrows } from "../growth.ts";

/**
 * Removes every key of the shard, expired ones with the others: `clear` expires each of those by itself, which takes as long as there are
 * many. Reply: how many lived. Needs `SINCE.clearAll`.
 */
export interface ClearAllCommand {
  readonly type: "clear-all";
}

const CLEAR_ALL = 20;

export const clearAllCommand: CommandSpec<ClearAllCommand> = {
  type: "clear-all",
  tags: [CLEAR_ALL],
  applied: "once",
  write: (writer) => writer.u8(CLEAR_ALL),
  read: () => ({ type: "clear-all" }),
  carry: () => {},
  growth: neverGrows,
  apply(shard) {
    const { keyspace, machineTimeMs } = shard;
    const count = keyspace.size - keyspace.expiries.countDue(machineTimeMs);
    if (keyspace.size > 0) shard.clear();
    return count;
  },
};
