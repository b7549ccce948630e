import type { CommandSpec } from "../log-op-spec.ts";
import { readKeys, writeKeys } from "../../base/field-codec.ts";
import { neverGrows } from "../growth.ts";

/** Removes keys. Reply: how many existed. */
export interface DeleteCommand {
  readonly type: "delete";
  readonly keys: readonly string[];
}

const DELETE = 3;

export const deleteCommand: CommandSpec<DeleteCommand> = {
  type: "delete",
  tags: [DELETE],
  applied: "once",
  write(writer, { keys }) {
    writer.u8(DELETE);
    writeKeys(writer, keys);
  },
  read: (reader) => ({ type: "delete", keys: readKeys(reader) }),
  carry({ keys }, payload) {
    for (const key of keys) payload.key(key);
  },
  growth: neverGrows,
  apply(shard, { keys }) {
    let removed = 0;
    for (const key of keys) {
      shard.dropGuard(key);
      const entry = shard.live(key);
      if (entry === undefined) continue;
      shard.remove(key, entry);
      removed++;
    }
    return removed;
  },
};
