import type { CommandSpec } from "../log-op-spec.ts";
import { readKey, writeKey } from "../../base/field-codec.ts";
import { neverGrows } from "../growth.ts";

/** Removes `key` if its version is `expectedVersion`. Reply: 1 or 0. */
export interface DeleteIfVersionCommand {
  readonly type: "delete-if-version";
  readonly key: string;
  readonly expectedVersion: number;
}

const DELETE_IF_VERSION = 4;

export const deleteIfVersionCommand: CommandSpec<DeleteIfVersionCommand> = {
  type: "delete-if-version",
  tags: [DELETE_IF_VERSION],
  applied: "once",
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
  apply(shard, { key, expectedVersion }) {
    const entry = shard.live(key);
    if (entry === undefined || entry.version !== expectedVersion) return 0;
    shard.remove(key, entry);
    return 1;
  },
};
