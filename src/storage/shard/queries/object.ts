import { readKey, writeKey } from "../../../foundation/base/field-codec.ts";
import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import { usesOf } from "../../store/heat.ts";
import { entryBytes } from "../../store/memory-cost.ts";
import { ExpiredFirst } from "../expired-first.ts";
import { peek } from "../key-lookup.ts";
import { storedEncodingOf } from "../migration/stored-encoding.ts";
import type { QuerySpec } from "../query-spec.ts";
import {
  ENCODING_LIMITS,
  type EncodingLimits,
  encodingOf,
  readLimits,
  writeLimits,
} from "./value-encoding.ts";

/**
 * Reply: [encoding, milliseconds without use, uses, accounted bytes] of a key, or null. Use is that of the replica that answers; -1: it does not count it, or
 * answers together with others.
 */
export interface ObjectQuery {
  readonly type: "object";
  readonly key: string;
  /** The settings that decide the encoding. null: the defaults, as in scripts. */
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
    const bytes = entryBytes(shard.costs, key, entry.valueBytes, entry.hasExpiry);
    const isLegacy = limits === null && !shard.entry.allows(STORED_SINCE.encodingByMembers);
    const encoding = isLegacy
      ? storedEncodingOf(entry.value)
      : encodingOf(entry.value, limits ?? ENCODING_LIMITS);
    return [encoding, idleMs, uses, bytes];
  },
};
