import { readKey, writeKey } from "../../base/field-codec.ts";
import { VALUE_BYTES_MAX } from "../../base/limits.ts";
import { flatConcat } from "../../store/flat-string.ts";
import { onKey } from "../effects/effect.ts";
import { events } from "../effects/key-events.ts";
import { grownString, growthOfValue, stringBytes, valueBytes } from "../growth.ts";
import type { LogOpSpec } from "../log-op-spec.ts";
import { copySteps } from "../metering/prices.ts";
import { FAULTS } from "../reply.ts";
import { refusalOfValue, store } from "../store-value.ts";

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
  rewrites: (shard, { key, offset }) => Math.max(valueBytes(shard, key), byteOf(offset)),
  price: (shard, { key, offset }) =>
    copySteps(Math.max(stringBytes(shard, key), Math.min(byteOf(offset), VALUE_BYTES_MAX))),
  makes: (shard, { key, offset }) => grownString(shard, key, Math.floor(offset / 8) + 1),
  notifies: events("string", "setbit"),
  replicates: ({ key, offset, bit }) => [onKey("SETBIT", key, String(offset), String(bit))],
  apply(shard, { key, offset, bit }) {
    const entry = shard.live(key);
    const at = byteOf(offset);
    if (at >= VALUE_BYTES_MAX) return FAULTS["value-too-large"];
    const value = entry === undefined ? "" : entry.value;
    if (typeof value !== "string") return FAULTS["wrong-type"];
    const refused = refusalOfValue(shard, key, entry, Math.max(value.length, at + 1));
    if (refused !== null) return refused;
    const old = value.padEnd(at + 1, "\0");
    const mask = 0x80 >> (offset % 8);
    const byte = old.charCodeAt(at);
    if (((byte & mask) !== 0) === (bit === 1) && at < value.length) return bit;
    const changed = String.fromCharCode(bit === 1 ? byte | mask : byte & ~mask);
    const next = flatConcat(old.slice(0, at) + changed, old.slice(at + 1));
    store(shard, key, entry, next, "setbit");
    return (byte & mask) === 0 ? 0 : 1;
  },
};

function byteOf(offset: number): number {
  return Math.floor(offset / 8);
}
