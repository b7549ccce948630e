import { readKey, writeKey } from "../../../foundation/base/field-codec.ts";
import { isString } from "../../store/value-table.ts";
import { onKey } from "../effects/effect.ts";
import { events } from "../effects/key-events.ts";
import { grownString, growthOfValue, stringBytes, valueBytes } from "../growth.ts";
import type { LogOpSpec } from "../log-op-spec.ts";
import { copySteps } from "../metering/prices.ts";
import { FAULTS } from "../reply.ts";
import { refusalOfValue } from "../store-value.ts";
import { editString, rewrittenBytes, stringBytesMax } from "../string-values.ts";

/** Sets one bit, padding with zero bytes; the expiry stays. Reply: the bit that was there, or a fault. */
export interface SetBitOp {
  readonly type: "set-bit";
  readonly key: string;
  /** From the highest bit of the first byte on. */
  readonly offset: number;
  readonly bit: 0 | 1;
}

const SET_BIT = 19;

export const setBitOp: LogOpSpec<SetBitOp> = {
  type: "set-bit",
  tags: [SET_BIT],
  applied: "once",
  changes: "named-keys",
  write(writer, { key, offset, bit }) {
    writer.u8(SET_BIT);
    writeKey(writer, key);
    writer.varint(offset * 2 + bit);
  },
  read(reader) {
    const key = readKey(reader);
    const both = reader.varint();
    return { type: "set-bit", key, offset: Math.floor(both / 2), bit: both % 2 === 1 ? 1 : 0 };
  },
  carry: ({ key }, payload) => payload.key(key),
  growth(shard, { key, offset }) {
    return growthOfValue(shard, key, Math.max(valueBytes(shard, key), byteOf(offset) + 1));
  },
  rewrites: (shard, { key, offset }) =>
    rewrittenBytes(shard, key, Math.max(valueBytes(shard, key), byteOf(offset))),
  price: (shard, { key, offset }) =>
    copySteps(
      rewrittenBytes(
        shard,
        key,
        Math.max(stringBytes(shard, key), Math.min(byteOf(offset), stringBytesMax(shard))),
      ),
    ),
  makes: (shard, { key, offset }) => grownString(shard, key, Math.floor(offset / 8) + 1),
  notifies: events("string", "setbit"),
  replicates: ({ key, offset, bit }) => [onKey("SETBIT", key, String(offset), String(bit))],
  apply(shard, { key, offset, bit }) {
    const entry = shard.live(key);
    const at = byteOf(offset);
    if (at >= stringBytesMax(shard)) return FAULTS["value-too-large"];
    const value = entry === undefined ? "" : entry.value;
    if (!isString(value)) return FAULTS["wrong-type"];
    const length = Math.max(value.length, at + 1);
    const refused = refusalOfValue(shard, key, entry, length);
    if (refused !== null) return refused;
    const mask = 0x80 >> (offset % 8);
    const byte = at < value.length ? value.charCodeAt(at) : 0;
    if (((byte & mask) !== 0) === (bit === 1) && at < value.length) return bit;
    const changed = String.fromCharCode(bit === 1 ? byte | mask : byte & ~mask);
    editString(shard, key, entry, value, { patches: [{ offset: at, bytes: changed }], length }, "setbit");
    return (byte & mask) === 0 ? 0 : 1;
  },
};

function byteOf(offset: number): number {
  return Math.floor(offset / 8);
}
