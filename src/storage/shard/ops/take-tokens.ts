import { readKey, writeKey } from "../../../foundation/base/field-codec.ts";
import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import { events } from "../effects/key-events.ts";
import { BY_VALUE } from "../effects/replication.ts";
import { growthOfValue } from "../growth.ts";
import type { LogOpSpec } from "../log-op-spec.ts";
import { FAULTS } from "../reply.ts";
import type { ShardState } from "../shard-state.ts";
import { store } from "../store-value.ts";
import { wholeString } from "../string-values.ts";

/**
 * Takes `count` tokens from a limit if there are so many, by the time of the shard: clocks of those who ask do not matter. Reply: [1 or 0,
 * whole tokens left, milliseconds until there are enough], or a fault. What is refused changes nothing.
 */
export interface TakeTokensOp {
  readonly type: "take-tokens";
  readonly key: string;
  /** `bucket`: `limit` tokens come back within `periodMs`, evenly. `window`: at most `limit` are taken within any `periodMs`, nearly. */
  readonly way: (typeof WAYS)[number];
  readonly count: number;
  readonly limit: number;
  readonly periodMs: number;
  /** What a bucket holds when it is full. */
  readonly burst: number;
}

/** What is left to do after a request. */
interface Outcome {
  /** null: it is refused. */
  readonly state: string | null;
  readonly left: number;
  readonly waitMs: number;
  /** After so long the key says no more than none would. */
  readonly ttlMs: number;
}

const TAKE_TOKENS = 60;
/** Only extended at the end, because a position is an encoding. */
const WAYS = ["bucket", "window"] as const;
/** Four numbers with all their digits. */
const STATE_BYTES = 80;
/** The numbers in the state of each way. From `STORED_SINCE.shardMerges` the machine time follows at which the key was to expire. */
const NUMBERS = Object.freeze({ bucket: 2, window: 3 });
/** The state of either way, of any cluster version. */
const STATE = /^[-+.e\d]+(?: [-+.e\d]+){1,3}$/;

export const takeTokensOp: LogOpSpec<TakeTokensOp> = {
  type: "take-tokens",
  tags: [TAKE_TOKENS],
  applied: "once",
  changes: "named-keys",
  write(writer, { key, way, count, limit, periodMs, burst }) {
    writer.u8(TAKE_TOKENS);
    writeKey(writer, key);
    writer.u8(WAYS.indexOf(way));
    for (const number of [count, limit, periodMs, burst]) writer.varint(number);
  },
  read(reader) {
    const key = readKey(reader);
    const way = WAYS[reader.u8()] ?? reader.fail("unknown rate limit kind");
    const [count, limit, periodMs] = [reader.varint(), reader.varint(), reader.varint()];
    if (limit === 0 || periodMs === 0) reader.fail("empty rate limit");
    return { type: "take-tokens", key, way, count, limit, periodMs, burst: reader.varint() };
  },
  carry: ({ key }, payload) => payload.key(key),
  growth: (shard, { key }) => growthOfValue(shard, key, STATE_BYTES),
  notifies: events("string", "set"),
  replicates: BY_VALUE,
  apply(shard, op) {
    const { key } = op;
    const entry = shard.live(key);
    if (entry === undefined && shard.full) return FAULTS["shard-full"];
    const value = entry === undefined ? "" : wholeString(entry.value);
    if (typeof value !== "string") return value;
    const numbers = value === "" ? [] : value.split(" ").map(Number);
    if (numbers.some(Number.isNaN)) return FAULTS["wrong-type"];
    const isForeign = entry !== undefined && !(entry.hasExpiry && STATE.test(value));
    if (isForeign && shard.entry.allows(STORED_SINCE.foreignKeysKept)) return FAULTS["wrong-type"];
    const take = op.way === "bucket" ? takeFromBucket : takeFromWindow;
    // A key that comes from another shard has kept its time to live, so its expiry shows how far the two machine times are apart.
    const plannedMs = shard.entry.allows(STORED_SINCE.shardMerges) ? numbers[NUMBERS[op.way]] : undefined;
    const isMoved = plannedMs !== undefined && entry?.hasExpiry === true;
    const shiftMs = isMoved ? shard.keyspace.expiryOf(entry) - plannedMs : 0;
    const own = shiftMs === 0 ? numbers : shifted(op, numbers, plannedMs as number, shiftMs);
    const { state, left, waitMs, ttlMs } = take(op, own, shard.machineTimeMs);
    if (state !== null) keep(shard, key, state, ttlMs);
    return [state === null ? 0 : 1, Math.max(0, Math.floor(left)), Math.ceil(waitMs)];
  },
};

/** The state as if it had been written `shiftMs` later. `plannedMs`: the expiry that it was written with. */
function shifted(
  { way, periodMs }: TakeTokensOp,
  numbers: readonly number[],
  plannedMs: number,
  shiftMs: number,
): readonly number[] {
  const [first = 0, second = 0, third = 0] = numbers;
  if (way === "bucket") return [first, second + shiftMs];
  return [Math.floor((plannedMs + shiftMs) / periodMs) - 2, second, third];
}

/** `numbers`: what has to come back until the bucket is full, in tokens times `periodMs`, which is a whole number, and when that was so. */
function takeFromBucket(op: TakeTokensOp, numbers: readonly number[], nowMs: number): Outcome {
  const { count, limit, periodMs, burst } = op;
  const [missingThen = 0, atMs = nowMs] = numbers;
  const missing = Math.max(0, missingThen - (nowMs - atMs) * limit);
  const full = burst * periodMs;
  const after = missing + count * periodMs;
  if (after > full)
    return { state: null, left: (full - missing) / periodMs, waitMs: (after - full) / limit, ttlMs: 0 };
  return { state: `${after} ${nowMs}`, left: (full - after) / periodMs, waitMs: 0, ttlMs: after / limit };
}

/** `numbers`: a period of the shard's time, and what was taken in the one before and in it. */
function takeFromWindow(op: TakeTokensOp, numbers: readonly number[], nowMs: number): Outcome {
  const { count, limit, periodMs } = op;
  const period = Math.floor(nowMs / periodMs);
  const pastMs = nowMs - period * periodMs;
  const [then = period, earlier = 0, later = 0] = numbers;
  const before = then === period ? earlier : then === period - 1 ? later : 0;
  const now = then === period ? later : 0;
  // What was taken in the period before counts as if it had been taken evenly.
  const left = limit - now - (before * (periodMs - pastMs)) / periodMs;
  if (left >= count)
    return {
      state: `${period} ${before} ${now + count}`,
      left: left - count,
      waitMs: 0,
      ttlMs: 2 * periodMs,
    };
  const room = limit - count;
  const passesMs =
    now <= room ? (periodMs * (before + now - room)) / before : periodMs + (periodMs * (now - room)) / now;
  return { state: null, left, waitMs: passesMs - pastMs, ttlMs: 0 };
}

function keep(shard: ShardState, key: string, state: string, ttlMs: number): void {
  const expiresAtMs = shard.machineTimeMs + Math.ceil(ttlMs);
  const value = shard.entry.allows(STORED_SINCE.shardMerges) ? `${state} ${expiresAtMs}` : state;
  shard.setExpiry(key, store(shard, key, shard.live(key), value), expiresAtMs);
}
