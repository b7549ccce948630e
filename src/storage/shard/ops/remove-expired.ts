import { readKey, writeKey } from "../../../foundation/base/field-codec.ts";
import { dueHashOf, type ExpiryItem } from "../../store/keyspace.ts";
import { events } from "../effects/key-events.ts";
import { BY_VALUE } from "../effects/replication.ts";
import { EXPIRED_FIELDS, removeDueFields } from "../field-expiry.ts";
import { neverGrows } from "../growth.ts";
import type { LogOpSpec } from "../log-op-spec.ts";

/**
 * Proposed only by the leader: removes each key that still has exactly this expiry, if that is not after the
 * entry's stamp. An item with {@link EXPIRED_FIELDS} removes expired fields of a hash instead. Reply: how many keys were changed.
 */
export interface RemoveExpiredOp {
  readonly type: "remove-expired";
  readonly items: readonly ExpiryItem[];
}

const REMOVE_EXPIRED = 16;
/** Fields that one operation removes: up to 10 ms. */
const FIELDS_MAX = 1_000;

export const removeExpiredOp: LogOpSpec<RemoveExpiredOp> = {
  type: "remove-expired",
  tags: [REMOVE_EXPIRED],
  applied: "idempotent",
  changes: "named-keys",
  write(writer, { items }) {
    writer.u8(REMOVE_EXPIRED);
    writer.varint(items.length);
    for (const { key, expiresAtMs } of items) {
      writeKey(writer, key);
      writer.f64(expiresAtMs);
    }
  },
  read(reader) {
    const items: ExpiryItem[] = [];
    const count = reader.count(9);
    for (let done = 0; done < count; done++) items.push({ key: readKey(reader), expiresAtMs: reader.f64() });
    return { type: "remove-expired", items };
  },
  carry({ items }, payload) {
    for (const { key } of items) payload.key(key);
  },
  growth: neverGrows,
  notifies: events("expired", "expired"),
  replicates: BY_VALUE,
  apply(shard, { items }) {
    let removed = 0;
    let fieldsLeft = FIELDS_MAX;
    for (const { key, expiresAtMs } of items) {
      if (shard.isClaimed(key)) continue;
      const entry = shard.keyspace.get(key);
      if (entry === undefined || expiresAtMs > shard.machineTimeMs) continue;
      if (expiresAtMs === EXPIRED_FIELDS) {
        const hash = fieldsLeft > 0 ? dueHashOf(shard.keyspace, entry, shard.machineTimeMs) : null;
        if (hash === null) continue;
        fieldsLeft -= removeDueFields(shard, key, entry, hash, fieldsLeft);
      } else {
        if (shard.keyspace.expiryOf(entry) !== expiresAtMs) continue;
        shard.expire(key, entry);
      }
      removed++;
    }
    return removed;
  },
};
