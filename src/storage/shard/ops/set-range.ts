import { readKey, readValue, writeKey, writeValue } from "../../../foundation/base/field-codec.ts";
import { isString, type StringValue } from "../../store/value-table.ts";
import { onKey } from "../effects/effect.ts";
import { events } from "../effects/key-events.ts";
import { grownString, growthOfValue, stringBytes, valueBytes } from "../growth.ts";
import type { LogOpSpec } from "../log-op-spec.ts";
import { copySteps } from "../metering/prices.ts";
import { FAULTS } from "../reply.ts";
import { refusalOfValue } from "../store-value.ts";
import { editString, rewrittenBytes, stringBytesMax } from "../string-values.ts";

/** Overwrites from `offset`, padding with zero bytes; the expiry stays. Reply: the new length in bytes, or a fault. */
export interface SetRangeOp {
  readonly type: "set-range";
  readonly key: string;
  readonly offset: number;
  readonly value: StringValue;
}

const SET_RANGE = 13;

export const setRangeOp: LogOpSpec<SetRangeOp> = {
  type: "set-range",
  tags: [SET_RANGE],
  applied: "once",
  changes: "named-keys",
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
  rewrites: (shard, { key, offset }) => rewrittenBytes(shard, key, Math.max(valueBytes(shard, key), offset)),
  price: (shard, { key, offset }) =>
    copySteps(
      rewrittenBytes(shard, key, Math.max(stringBytes(shard, key), Math.min(offset, stringBytesMax(shard)))),
    ),
  makes: (shard, { key, offset, value }) => grownString(shard, key, offset + value.length),
  notifies: events("string", "setrange"),
  replicates: ({ key, offset, value }) =>
    typeof value === "string" ? [onKey("SETRANGE", key, String(offset), value)] : null,
  apply(shard, { key, offset, value }) {
    const entry = shard.live(key);
    const old = entry === undefined ? "" : entry.value;
    if (!isString(old)) return FAULTS["wrong-type"];
    if (value.length === 0) return old.length;
    if (offset + value.length > stringBytesMax(shard)) return FAULTS["value-too-large"];
    const length = Math.max(old.length, offset + value.length);
    const refused = refusalOfValue(shard, key, entry, length);
    if (refused !== null) return refused;
    editString(shard, key, entry, old, { patches: [{ offset, bytes: value }], length }, "setrange");
    return length;
  },
};
