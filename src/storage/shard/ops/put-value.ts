import { readKey, writeKey } from "../../../foundation/base/field-codec.ts";
import { NEVER_MS } from "../../store/keyspace.ts";
import { bytesOf, kindOf, kindOfTag, type StoredValue } from "../../store/value-table.ts";
import { NO_EVENTS } from "../effects/key-events.ts";
import { BY_VALUE } from "../effects/replication.ts";
import { type WithMoment, withMoment } from "../expiry-moment.ts";
import { growthOfValue, NO_GROWTH } from "../growth.ts";
import type { LogOpSpec } from "../log-op-spec.ts";
import { refusalOfValue, store } from "../store-value.ts";
import { KEEP_TTL, NO_TTL } from "../time-to-live.ts";

/** Stores the result that a cross-shard command has computed for one key. Reply: null. Needs `STORED_SINCE.crossShardExecution`. */
export interface PutValueOp extends WithMoment {
  readonly type: "put-value";
  readonly key: string;
  /** The new value, or null to remove the key. */
  readonly value: StoredValue | null;
  /** The time to live, or `NO_TTL` to remove the expiry, or `KEEP_TTL` to keep it. */
  readonly ttlMs: number;
  /** The keyspace event of the cross-shard command. The default is `set` or `del`. */
  readonly event?: string | undefined;
}

const PUT_VALUE = 110;
const PUT_VALUE_WITH_MOMENT = 111;
const EVENT_BYTES_MAX = 64;

export const putValueOp: LogOpSpec<PutValueOp> = withMoment<PutValueOp>(PUT_VALUE_WITH_MOMENT, {
  type: "put-value",
  tags: [PUT_VALUE],
  applied: "once",
  write(writer, { key, value, ttlMs, event }) {
    writer.u8(PUT_VALUE);
    writeKey(writer, key);
    writer.varint(ttlMs - KEEP_TTL);
    writer.bool(value !== null);
    if (value !== null) {
      writer.u8(kindOf(value).tags[0]);
      kindOf(value).write(writer, value);
    }
    writer.bool(event !== undefined);
    if (event !== undefined) writer.latin1(event);
  },
  read(reader) {
    const key = readKey(reader);
    const ttlMs = reader.varint() + KEEP_TTL;
    const kind = reader.bool() ? (kindOfTag(reader.u8()) ?? reader.fail("unknown kind of value")) : null;
    const value = kind === null ? null : reader.reading(() => kind.read(reader));
    const op = { type: "put-value", key, value, ttlMs } as const;
    return reader.bool() ? { ...op, event: reader.latin1(EVENT_BYTES_MAX) } : op;
  },
  carry({ key, value }, payload) {
    payload.key(key);
    if (typeof value === "string") payload.value(value);
  },
  growth: (shard, { key, value }) => (value === null ? NO_GROWTH : growthOfValue(shard, key, bytesOf(value))),
  mayGrow: ({ value }) => value !== null,
  notifies: NO_EVENTS,
  replicates: BY_VALUE,
  apply(shard, { key, value, ttlMs, momentMs, event }) {
    const entry = shard.live(key);
    if (value === null) {
      if (entry !== undefined) shard.remove(key, entry, event);
      return null;
    }
    const refused = refusalOfValue(shard, key, entry, bytesOf(value));
    if (refused !== null) return refused;
    const stored = store(shard, key, entry, kindOf(value).freeze(value), event);
    if (ttlMs !== KEEP_TTL)
      shard.setExpiry(key, stored, ttlMs === NO_TTL ? NEVER_MS : shard.machineTimeMs + ttlMs, momentMs);
    return null;
  },
});
