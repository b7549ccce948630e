import { NO_EXPIRY_SLOT } from "../../store/entry.ts";
import { type EncodingLimits, encodingOf, readLimits, writeLimits } from "../../store/encodings.ts";
import { ExpiredFirst } from "../expired-first.ts";
import { readKey, writeKey } from "../../base/field-codec.ts";
import { usesOf } from "../../store/heat.ts";
import { peek } from "../key-lookup.ts";
import { entryBytes } from "../../store/memory-cost.ts";
import type { QuerySpec } from "../query-spec.ts";

/**
 * Reply: [encoding, milliseconds without use, uses, accounted bytes] of a key, or null. Use is that of the replica that answers; -1: it does not count it, or
 * answers together with others. Needs `SINCE.collections`.
 */
export interface ObjectQuery {
  readonly type: "object";
  readonly key: string;
  /** By which the encoding is told; null: the usual ones. */
  readonly limits: EncodingLimits | null;
}

export const objectQuery: QuerySpec<ObjectQuery> = {
  type: "object",
  tag: 22,
  uses: false,
  write(writer, { key, limits }) {
    writeKey(writer, key);
    writeLimits(writer, limits);
  },
  read: (reader) => ({ type: "object", key: readKey(reader), limits: readLimits(reader) }),
  carry: ({ key }, payload) => payload.key(key),
  answer({ shard, isAlone }, { key, limits }, nowMs) {
    const entry = peek(shard, key, nowMs);
    if (entry === undefined) return null;
    if (entry instanceof ExpiredFirst) return entry;
    const meter = isAlone ? shard.meter : null;
    const idleMs = meter?.tellsIdle === true ? meter.idleMs(entry.heat) : -1;
    const uses = meter?.countsUses === true ? usesOf(entry.heat) : -1;
    const bytes = entryBytes(key, entry.value, entry.expirySlot !== NO_EXPIRY_SLOT);
    // A replica forgets this when it loads a snapshot, so it must not show in a result that all replicas compute.
    const isWrittenInPlace = shard.entryMeter.limits === null && shard.isWrittenInPlace(entry);
    return [encodingOf(entry.value, limits, isWrittenInPlace), idleMs, uses, bytes];
  },
};
