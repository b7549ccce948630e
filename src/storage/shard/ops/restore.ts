import { readKey, writeKey } from "../../../foundation/base/field-codec.ts";
import { STRING_BYTES_MAX } from "../../../foundation/base/limits.ts";
import { isExpiringHash } from "../../store/collections/hash.ts";
import { NEVER_MS } from "../../store/keyspace.ts";
import type { CollectionKind } from "../../store/value-kind.ts";
import {
  bytesOf,
  type Collection,
  collectionKindOf,
  isString,
  kindOf,
  kindOfTag,
  type StoredValue,
} from "../../store/value-table.ts";
import { finish, type Work } from "../../store/work.ts";
import { UNTOLD } from "../change.ts";
import { onKey } from "../effects/effect.ts";
import { events } from "../effects/key-events.ts";
import { type WithMoment, withMoment } from "../expiry-moment.ts";
import { refusalOfFieldExpiry } from "../field-expiry.ts";
import { growthOfValue, NO_GROWTH } from "../growth.ts";
import type { LogOpSpec } from "../log-op-spec.ts";
import { FAULTS } from "../reply.ts";
import { store } from "../store-value.ts";
import { NO_TTL } from "../time-to-live.ts";

/**
 * Stores a collection or a paged string from a backup. A large one comes in several commands. Reply: the new version, or null when nothing was done.
 * A hash whose fields expire needs `STORED_SINCE.fieldExpiry`, and a string `STORED_SINCE.longStrings`.
 */
export interface RestoreOp extends WithMoment {
  readonly type: "restore";
  readonly key: string;
  readonly value: Collection;
  /**
   * Members that came before. 0 makes the key. Otherwise these are added only if the key has exactly so many, so that what came already,
   * or belongs to a key that was kept, is not added again.
   */
  readonly from: number;
  /** As in `set`; only for the command that makes the key. */
  readonly ttlMs: number;
  /** Whether a key that exists is replaced. */
  readonly overwrites: boolean;
}

const RESTORE = 31;
const RESTORE_WITH_MOMENT = 93;

export const restoreOp: LogOpSpec<RestoreOp> = withMoment<RestoreOp>(RESTORE_WITH_MOMENT, {
  type: "restore",
  tags: [RESTORE],
  applied: "once",
  write(writer, { key, value, from, ttlMs, overwrites }) {
    const kind = collectionKindOf(value);
    writer.u8(RESTORE);
    writeKey(writer, key);
    writer.u8(kind.tags[0]);
    kind.write(writer, value);
    writer.varint(from);
    writer.varint(ttlMs);
    writer.bool(overwrites);
  },
  read(reader) {
    const key = readKey(reader);
    const kind = kindOfTag(reader.u8());
    const value = reader.reading(() => kind?.read(reader));
    if (value === undefined || typeof value === "string") return reader.fail("unknown collection kind");
    return {
      type: "restore",
      key,
      value,
      from: reader.varint(),
      ttlMs: reader.varint(),
      overwrites: reader.bool(),
    };
  },
  // Its members are no larger than the commands that made them, and come one by one if they are large.
  carry: ({ key }, payload) => payload.key(key),
  growth(shard, { key, value, from }) {
    return from === 0 ? growthOfValue(shard, key, bytesOf(value)) : { ...NO_GROWTH, bytes: bytesOf(value) };
  },
  notifies: events("generic", "restore"),
  replicates: ({ key, value, from }) =>
    from > 0 && isString(value) ? [onKey("SETRANGE", key, String(from), value.toString())] : null,
  apply(shard, { key, value, from, ttlMs, overwrites, momentMs }) {
    const kind = collectionKindOf(value);
    const refused = isExpiringHash(value) ? refusalOfFieldExpiry(shard) : null;
    if (refused !== null) return refused;
    const entry = shard.live(key);
    if (from === 0) {
      if (entry !== undefined && !overwrites) return null;
      if (entry === undefined && shard.full) return FAULTS["shard-full"];
      const restored = shard.precomputed.restored(value) ?? copyOf(value, shard.nextSeed());
      const stored = store(shard, key, entry, restored, "restore");
      shard.setExpiry(key, stored, ttlMs === NO_TTL ? NEVER_MS : shard.machineTimeMs + ttlMs, momentMs);
      shard.keyspace.computed.restored(key, shard.machineTimeMs);
      return stored.version;
    }
    if (entry === undefined || sizeAs(kind, entry.value) !== from) return null;
    if (isString(value) && from + value.length > STRING_BYTES_MAX) return FAULTS["value-too-large"];
    const bytesBefore = entry.valueBytes;
    shard.willChange(key, entry);
    finish(kind.merge(entry.value as Collection, value));
    shard.rebase(entry.value);
    shard.changed(key, entry, bytesBefore, UNTOLD);
    return entry.version;
  },
});

/** The members of `value`, or its bytes; -1 if it has another type than `kind`. */
function sizeAs(kind: CollectionKind<Collection>, value: StoredValue): number {
  if (kindOf(value).name !== kind.name) return -1;
  return typeof value === "string" ? value.length : kind.sizeOf(value);
}

function copyOf(value: Collection, seed: number): Collection {
  return finish(restoring(value, seed));
}

/** A collection with the members of `value`, which comes from elsewhere: its places are made anew. */
export function* restoring(value: Collection, seed: number): Work<Collection> {
  const kind = collectionKindOf(value);
  const restored = kind.create(seed);
  yield* kind.merge(restored, value);
  return restored;
}
