import type { CommandSpec } from "../log-op-spec.ts";
import { readKey, writeKey } from "../../base/field-codec.ts";
import { neverGrows } from "../growth.ts";
import { FAULTS } from "../reply.ts";

/** Removes `key`. Reply: the value it had, null, or a fault. */
export interface GetDeleteCommand {
  readonly type: "get-delete";
  readonly key: string;
}

const GET_DELETE = 5;

export const getDeleteCommand: CommandSpec<GetDeleteCommand> = {
  type: "get-delete",
  tags: [GET_DELETE],
  applied: "once",
  write(writer, { key }) {
    writer.u8(GET_DELETE);
    writeKey(writer, key);
  },
  read: (reader) => ({ type: "get-delete", key: readKey(reader) }),
  carry: ({ key }, payload) => payload.key(key),
  growth: neverGrows,
  apply(shard, { key }) {
    shard.dropGuard(key);
    const entry = shard.live(key);
    if (entry === undefined) return null;
    const { value } = entry;
    if (typeof value !== "string") return FAULTS["wrong-type"];
    shard.remove(key, entry);
    return value;
  },
};
