import { readKey, readValue, writeKey, writeValue } from "../../../foundation/base/field-codec.ts";
import { isString, type StringValue } from "../../store/value-table.ts";
import { onKey } from "../effects/effect.ts";
import { events } from "../effects/key-events.ts";
import { growthOfValue, stringBytes, valueBytes } from "../growth.ts";
import type { LogOpSpec } from "../log-op-spec.ts";
import { copySteps } from "../metering/prices.ts";
import { FAULTS } from "../reply.ts";
import { editString, rewrittenBytes, stringBytesMax } from "../string-values.ts";

/** Appends; the expiry stays. Reply: the new length in bytes, or a fault. */
export interface AppendOp {
  readonly type: "append";
  readonly key: string;
  readonly value: StringValue;
}

const APPEND = 12;

export const appendOp: LogOpSpec<AppendOp> = {
  type: "append",
  tags: [APPEND],
  applied: "once",
  changes: "named-keys",
  write(writer, { key, value }) {
    writer.u8(APPEND);
    writeKey(writer, key);
    writeValue(writer, value);
  },
  read: (reader) => ({ type: "append", key: readKey(reader), value: readValue(reader) }),
  carry({ key, value }, payload) {
    payload.key(key);
    payload.value(value);
  },
  growth: (shard, { key, value }) => growthOfValue(shard, key, valueBytes(shard, key) + value.length),
  rewrites: (shard, { key }) => rewrittenBytes(shard, key, valueBytes(shard, key)),
  price: (shard, { key }) => copySteps(rewrittenBytes(shard, key, stringBytes(shard, key))),
  isPredictable: () => true,
  notifies: events("string", "append"),
  replicates: ({ key, value }) => (typeof value === "string" ? [onKey("APPEND", key, value)] : null),
  apply(shard, { key, value }) {
    const entry = shard.live(key);
    const old = entry === undefined ? "" : entry.value;
    if (!isString(old)) return FAULTS["wrong-type"];
    const length = old.length + value.length;
    if (length > stringBytesMax(shard)) return FAULTS["value-too-large"];
    if (entry === undefined && shard.full) return FAULTS["shard-full"];
    editString(shard, key, entry, old, { patches: [{ offset: old.length, bytes: value }], length }, "append");
    return length;
  },
};
