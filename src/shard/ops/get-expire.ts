import type { CommandSpec } from "../log-op-spec.ts";
import { type WithMoment, withMoment } from "../expiry-moment.ts";
import { readKey, writeKey } from "../../base/field-codec.ts";
import { neverGrows } from "../growth.ts";
import { NEVER_MS } from "../../store/keyspace.ts";
import { FAULTS } from "../reply.ts";
import { KEEP_TTL, NO_TTL } from "../time-to-live.ts";

/** Sets or removes the expiry of `key` and reads it. Reply: the value, or null when absent. `ttlMs` as in `set`; < -1 never sent. */
export interface GetExpireCommand extends WithMoment {
  readonly type: "get-expire";
  readonly key: string;
  readonly ttlMs: number;
}

const GET_EXPIRE = 6;
const GET_EXPIRE_WITH_MOMENT = 92;

export const getExpireCommand: CommandSpec<GetExpireCommand> = withMoment<GetExpireCommand>(
  GET_EXPIRE_WITH_MOMENT,
  {
    type: "get-expire",
    tags: [GET_EXPIRE],
    applied: "once",
    write(writer, { key, ttlMs }) {
      writer.u8(GET_EXPIRE);
      writeKey(writer, key);
      writer.signed(ttlMs);
    },
    read: (reader) => ({ type: "get-expire", key: readKey(reader), ttlMs: reader.signed() }),
    carry: ({ key }, payload) => payload.key(key),
    growth: neverGrows,
    apply(shard, { key, ttlMs, momentMs }) {
      const entry = shard.live(key);
      if (entry === undefined) return null;
      const { value } = entry;
      if (typeof value !== "string") return FAULTS["wrong-type"];
      if (ttlMs === KEEP_TTL) return value;
      const had = shard.keyspace.expiryOf(entry) !== NEVER_MS;
      shard.setExpiry(key, entry, ttlMs > NO_TTL ? shard.machineTimeMs + ttlMs : NEVER_MS, momentMs);
      if (ttlMs > NO_TTL) shard.note(key, "expire");
      else if (had) shard.note(key, "persist");
      return value;
    },
  },
);
