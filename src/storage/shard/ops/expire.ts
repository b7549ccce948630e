/** Log operations that set or remove the expiry of a key. */

import type { ArgumentBytes, SpanWriter } from "../../../foundation/base/argument-bytes.ts";
import { unreachable } from "../../../foundation/base/assert.ts";
import { choiceAt, readKey, writeKey } from "../../../foundation/base/field-codec.ts";
import { NO_MOMENT } from "../../store/clock-marks.ts";
import { type Entry, NEVER_MS } from "../../store/keyspace.ts";
import { events } from "../effects/key-events.ts";
import { type WithMoment, withMoment } from "../expiry-moment.ts";
import { neverGrows } from "../growth.ts";
import type { LogOpSpec } from "../log-op-spec.ts";
import { OpenKey } from "../open-key.ts";
import type { ShardState } from "../shard-state.ts";
import { isUnreadable, stringReply } from "../string-values.ts";
import { KEEP_TTL, NO_TTL } from "../time-to-live.ts";

/** Sets the expiry; `ttlMs` <= 0 removes the key. Reply: 1, or 0 when absent or the condition failed. */
export interface ExpireOp extends WithMoment {
  readonly type: "expire";
  readonly key: string;
  readonly ttlMs: number;
  /**
   * Redis EXPIRE's NX, XX, GT and LT: no expiry yet, has one, later than now's, earlier than now's (none counts as infinite); and XX with LT.
   */
  readonly condition: "always" | "if-none" | "if-some" | "if-later" | "if-earlier" | "if-some-earlier";
}

export const EXPIRE = 7;
const EXPIRE_WITH_MOMENT = 91;
const CONDITIONS: readonly ExpireOp["condition"][] = [
  "always",
  "if-none",
  "if-some",
  "if-later",
  "if-earlier",
  "if-some-earlier",
];

/** As `expireOp.write` for the key in argument 1, without a condition. */
export function encodeExpire(to: SpanWriter, args: ArgumentBytes, ttlMs: number): void {
  to.u8(EXPIRE);
  to.u8(CONDITIONS.indexOf("always"));
  args.write(1, to);
  to.signed(ttlMs);
}

export const expireOp: LogOpSpec<ExpireOp> = withMoment<ExpireOp>(EXPIRE_WITH_MOMENT, {
  type: "expire",
  tags: [EXPIRE],
  applied: "once",
  changes: "named-keys",
  write(writer, { key, ttlMs, condition }) {
    writer.u8(EXPIRE);
    writer.u8(CONDITIONS.indexOf(condition));
    writeKey(writer, key);
    writer.signed(ttlMs);
  },
  read(reader) {
    const condition = choiceAt(reader, CONDITIONS, reader.u8());
    return { type: "expire", key: readKey(reader), ttlMs: reader.signed(), condition };
  },
  carry: ({ key }, payload) => payload.key(key),
  growth: neverGrows,
  notifies: events("generic", "expire"),
  replicates: ({ key }, _, after) => [after.expiry(key)],
  apply(shard, op) {
    const { ttlMs } = op;
    if (ttlMs <= 0) shard.dropGuard(op.key);
    const key = new OpenKey(shard, op);
    if (!key.exists) return 0;
    if (op.condition !== "always" && !mayChangeExpiry(shard, op, key.resolve() as Entry)) return 0;
    if (ttlMs <= 0) shard.remove(op.key, key.resolve() as Entry);
    else key.setExpiry(shard.machineTimeMs + ttlMs, op.momentMs);
    return 1;
  },
});

function mayChangeExpiry(
  { keyspace, machineTimeMs }: ShardState,
  { condition, ttlMs, momentMs }: ExpireOp,
  entry: Entry,
): boolean {
  const storedMs = keyspace.momentOf(entry);
  // Converting a moment to a TTL is off by the time that the command travelled.
  return momentMs === undefined || storedMs === NO_MOMENT
    ? conditionHolds(condition, keyspace.expiryOf(entry), machineTimeMs + ttlMs)
    : conditionHolds(condition, storedMs, momentMs);
}

/** Redis: a key without expiry expires infinitely late. */
function conditionHolds(condition: ExpireOp["condition"], nowAtMs: number, nextAtMs: number): boolean {
  switch (condition) {
    case "always":
      return true;
    case "if-none":
      return nowAtMs === NEVER_MS;
    case "if-some":
      return nowAtMs !== NEVER_MS;
    case "if-later":
      return nextAtMs > nowAtMs;
    case "if-earlier":
      return nextAtMs < nowAtMs;
    case "if-some-earlier":
      return nowAtMs !== NEVER_MS && nextAtMs < nowAtMs;
    default:
      return unreachable(condition);
  }
}

/** Removes the expiry. Reply: 1, or 0 when the key is absent or has none. */
export interface PersistOp {
  readonly type: "persist";
  readonly key: string;
}

const PERSIST = 8;

export const persistOp: LogOpSpec<PersistOp> = {
  type: "persist",
  tags: [PERSIST],
  applied: "once",
  changes: "named-keys",
  write(writer, { key }) {
    writer.u8(PERSIST);
    writeKey(writer, key);
  },
  read: (reader) => ({ type: "persist", key: readKey(reader) }),
  carry: ({ key }, payload) => payload.key(key),
  growth: neverGrows,
  notifies: events("generic", "persist"),
  replicates: ({ key }, _, after) => [after.expiry(key)],
  apply(shard, { key }) {
    const entry = shard.live(key);
    if (entry === undefined || shard.keyspace.expiryOf(entry) === NEVER_MS) return 0;
    shard.setExpiry(key, entry, NEVER_MS);
    shard.note(key, "persist");
    return 1;
  },
};

/** Sets or removes the expiry of `key` and reads it. Reply: the value, or null when absent. `ttlMs` as in `set`; < -1 never sent. */
export interface GetExpireOp extends WithMoment {
  readonly type: "get-expire";
  readonly key: string;
  readonly ttlMs: number;
}

const GET_EXPIRE = 6;
const GET_EXPIRE_WITH_MOMENT = 92;

export const getExpireOp: LogOpSpec<GetExpireOp> = withMoment<GetExpireOp>(GET_EXPIRE_WITH_MOMENT, {
  type: "get-expire",
  tags: [GET_EXPIRE],
  applied: "once",
  changes: "named-keys",
  write(writer, { key, ttlMs }) {
    writer.u8(GET_EXPIRE);
    writeKey(writer, key);
    writer.signed(ttlMs);
  },
  read: (reader) => ({ type: "get-expire", key: readKey(reader), ttlMs: reader.signed() }),
  carry: ({ key }, payload) => payload.key(key),
  growth: neverGrows,
  notifies: events("generic", "expire", "persist"),
  replicates: ({ key }, _, after) => [after.expiry(key)],
  apply(shard, { key, ttlMs, momentMs }) {
    const entry = shard.live(key);
    if (entry === undefined) return null;
    const value = stringReply(shard, key, entry);
    if (isUnreadable(value)) return value;
    if (ttlMs === KEEP_TTL) return value;
    const had = shard.keyspace.expiryOf(entry) !== NEVER_MS;
    shard.setExpiry(key, entry, ttlMs > NO_TTL ? shard.machineTimeMs + ttlMs : NEVER_MS, momentMs);
    if (ttlMs > NO_TTL) shard.note(key, "expire");
    else if (had) shard.note(key, "persist");
    return value;
  },
});
