import type { CommandSpec } from "../log-op-spec.ts";
import { readKey, writeKey } from "../../base/field-codec.ts";
import { neverGrows } from "../growth.ts";
import { NEVER_MS } from "../../store/keyspace.ts";

/** Removes the expiry. Reply: 1, or 0 when the key is absent or has none. */
export interface PersistCommand {
  readonly type: "persist";
  readonly key: string;
}

const PERSIST = 8;

export const persistCommand: CommandSpec<PersistCommand> = {
  type: "persist",
  tags: [PERSIST],
  applied: "once",
  write(writer, { key }) {
    writer.u8(PERSIST);
    writeKey(writer, key);
  },
  read: (reader) => ({ type: "persist", key: readKey(reader) }),
  carry: ({ key }, payload) => payload.key(key),
  growth: neverGrows,
  apply(shard, { key }) {
    const entry = shard.live(key);
    if (entry === undefined || shard.keyspace.expiryOf(entry) === NEVER_MS) return 0;
    shard.setExpiry(key, entry, NEVER_MS);
    shard.note(key, "persist");
    return 1;
  },
};
