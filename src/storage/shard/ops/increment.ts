/** Log operations that add to a number stored as a string. */

import type { ArgumentBytes, SpanWriter } from "../../../foundation/base/argument-bytes.ts";
import { readKey, writeKey } from "../../../foundation/base/field-codec.ts";
import { addDecimals, decimalSteps, parseDecimal } from "../../../foundation/base/float-text.ts";
import { addInt64 } from "../../../foundation/base/integer-text.ts";
import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import { isPackedValue, packedSum, parsePackedInteger } from "../../store/packed-integer.ts";
import { isString } from "../../store/value-table.ts";
import { onKey } from "../effects/effect.ts";
import { events } from "../effects/key-events.ts";
import { growthOfNumber } from "../growth.ts";
import type { LogOpSpec } from "../log-op-spec.ts";
import { OpenKey } from "../open-key.ts";
import { FAULTS } from "../reply.ts";
import { store } from "../store-value.ts";

/** Adds to a 64-bit signed integer, absent = 0; the expiry stays. Reply: the sum (bigint beyond 2^53), or a fault. */
export interface IncrementOp {
  readonly type: "increment";
  readonly key: string;
  readonly by: number | bigint;
}

export const INCREMENT = 9;
/** `by` is a bigint. */
const INCREMENT_LARGE = 10;

export const incrementOp: LogOpSpec<IncrementOp> = {
  type: "increment",
  tags: [INCREMENT, INCREMENT_LARGE],
  applied: "once",
  changes: "named-keys",
  write(writer, { key, by }) {
    writer.u8(typeof by === "number" ? INCREMENT : INCREMENT_LARGE);
    writeKey(writer, key);
    if (typeof by === "number") writer.signed(by);
    else writer.int64(by);
  },
  read(reader, tag) {
    const key = readKey(reader);
    return { type: "increment", key, by: tag === INCREMENT ? reader.signed() : reader.int64() };
  },
  carry: ({ key }, payload) => payload.key(key),
  growth: (shard, { key }) => growthOfNumber(shard, key),
  isPredictable: () => true,
  notifies: events("string", "incrby"),
  replicates({ key, by }, _sum, after) {
    if (isPackedValue(after.valueOf(key))) return null;
    return [by === 1 ? onKey("INCR", key) : onKey("INCRBY", key, `${by}`)];
  },
  apply(shard, op) {
    const key = new OpenKey(shard, op);
    const text = key.exists ? key.readInteger() : 0;
    const packed =
      text === null && shard.entry.allowsOption(STORED_SINCE.packedCounters) ? key.resolve()?.value : null;
    const old = text ?? parsePackedInteger(packed);
    if (old === null) return FAULTS[key.resolve()?.isString ? "not-an-integer" : "wrong-type"];
    const sum = addInt64(old, op.by);
    if (sum === null) return FAULTS["increment-overflow"];
    if (!key.exists && shard.full) return FAULTS["shard-full"];
    if (typeof packed === "string") store(shard, op.key, key.resolve(), packedSum(sum, packed), "incrby");
    else key.writeInteger(sum, "incrby");
    return sum;
  },
};

/** As `incrementOp.write` for the key in argument 1. */
export function encodeIncrement(to: SpanWriter, args: ArgumentBytes, by: number): void {
  to.u8(INCREMENT);
  args.write(1, to);
  to.signed(by);
}

/** Adds to a floating point number, absent = 0; the expiry stays. Reply: the sum as Redis prints it, or a fault. */
export interface IncrementFloatOp {
  readonly type: "increment-float";
  readonly key: string;
  readonly by: number;
}

const INCREMENT_FLOAT = 11;

export const incrementFloatOp: LogOpSpec<IncrementFloatOp> = {
  type: "increment-float",
  tags: [INCREMENT_FLOAT],
  applied: "once",
  changes: "named-keys",
  write(writer, { key, by }) {
    writer.u8(INCREMENT_FLOAT);
    writeKey(writer, key);
    writer.f64(by);
  },
  read: (reader) => ({ type: "increment-float", key: readKey(reader), by: reader.f64() }),
  carry: ({ key }, payload) => payload.key(key),
  growth: (shard, { key }) => growthOfNumber(shard, key),
  price: (shard, { key }) => decimalSteps(shard.keyspace.get(key)?.value),
  isPredictable: () => true,
  notifies: events("string", "incrbyfloat"),
  replicates: ({ key }, sum) => [onKey("SET", key, String(sum), "KEEPTTL")],
  apply(shard, op) {
    const { key } = op;
    const entry = shard.live(key);
    const text = entry === undefined ? "0" : entry.value;
    if (!isString(text)) return FAULTS["wrong-type"];
    const old = typeof text === "string" ? parseDecimal(text) : null;
    if (old === null) return FAULTS["not-a-float"];
    const by = parseDecimal(String(op.by));
    if (old === "infinite" || by === "infinite" || by === null) return FAULTS["increment-nan"];
    const sum = addDecimals(old, by);
    if (sum === null) return FAULTS["increment-nan"];
    if (entry === undefined && shard.full) return FAULTS["shard-full"];
    store(shard, key, entry, sum, "incrbyfloat");
    return sum;
  },
};
