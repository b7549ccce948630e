import { readKey, readValue, writeKey, writeValue } from "../../base/field-codec.ts";
import { VALUE_BYTES_MAX } from "../../base/limits.ts";
import { flatConcat } from "../../store/flat-string.ts";
import { onKey } from "../effects/effect.ts";
import { events } from "../effects/key-events.ts";
import { grownString, growthOfValue, stringBytes, valueBytes } from "../growth.ts";
import type { LogOpSpec } from "../log-op-spec.ts";
import { copySteps } from "../metering/prices.ts";
import { FAULTS } from "../reply.ts";
import { refusalOfValue, store } from "../store-value.ts";

/** Overwrites from `offset`, padding with zero bytes; the expiry stays. Reply: the new length in bytes, or a fault. */
export interface SetRangeOp {
  readonly type: "set-range";
  readonly key: string;
  readonly offset: number;
  readonly value: string;
}

const SET_RANGE = 13;

export const setRangeOp: LogOpSpec<SetRangeOp> = {
  type: "set-range",
  tags: [SET_RANGE],
  applied: "once",
  write(writer, { key, offset, value }) {
    writer.u8(SET_RANGE);
    writeKey(writer, key);
    writer.varint(offset);
    writeValue(writer, value);
  },
  read(reader) {
    return { type: "set-range", key: readKey(reader), offset: reader.varint(), value: readValue(reader) };
  },
  carry({ key, value }, payload) {
    payload.key(key);
    payload.value(value);
  },
  growth(shard, { key, offset, value }) {
    return growthOfValue(shard, key, Math.max(valueBytes(shard, key), offset + value.length));
  },
  rewrites: (shard, { key, offset }) => Math.max(valueBytes(shard, key), offset),
  price: (shard, { key, offset }) =>
    copySteps(Math.max(stringBytes(shard, key), Math.min(offset, VALUE_BYTES_MAX))),
  makes: (shard, { key, offset, value }) => grownString(shard, key, offset + value.length),
  notifies: events("string", "setrange"),
  replicates: ({ key, offset, value }) => [onKey("SETRANGE", key, String(offset), value)],
  apply(shard, { key, offset, value }) {
    const entry = shard.live(key);
    const old = entry === undefined ? "" : entry.value;
    if (typeof old !== "string") return FAULTS["wrong-type"];
    if (value.length === 0) return old.length;
    if (offset + value.length > VALUE_BYTES_MAX) return FAULTS["value-too-large"];
    const refused = refusalOfValue(shard, key, entry, Math.max(old.length, offset + value.length));
    if (refused !== null) return refused;
    const before = old.length >= offset ? old.slice(0, offset) : old.padEnd(offset, "\0");
    const changed = flatConcat(before + value, old.slice(offset + value.length));
    store(shard, key, entry, changed, "setrange");
    return changed.length;
  },
};
