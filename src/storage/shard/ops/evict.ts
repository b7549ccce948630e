import { choiceAt, readKey, writeKey } from "../../../foundation/base/field-codec.ts";
import { events } from "../effects/key-events.ts";
import { BY_VALUE } from "../effects/replication.ts";
import { neverGrows } from "../growth.ts";
import type { LogOpSpec } from "../log-op-spec.ts";
import type { EvictionReason } from "../shard-state.ts";

/**
 * Proposed only by the leader: removes each key that still has exactly this version. The leader chooses the
 * keys by what it knows about their use. Once committed, the removal is the same on every replica. Reply: how
 * many were removed.
 */
export interface EvictOp {
  readonly type: "evict";
  readonly reason: EvictionReason;
  readonly items: readonly EvictItem[];
  /** Spares keys that have no expiry by now, which does not show in their version. */
  readonly onlyExpiring?: true;
}

export interface EvictItem {
  readonly key: string;
  readonly version: number;
}

const EVICT = 18;
const REASONS: readonly EvictionReason[] = ["memory", "idle"];
/** In place of the reason `memory`. */
const ONLY_EXPIRING = 2;

export const evictOp: LogOpSpec<EvictOp> = {
  type: "evict",
  tags: [EVICT],
  applied: "idempotent",
  changes: "named-keys",
  write(writer, { reason, items, onlyExpiring }) {
    writer.u8(EVICT);
    writer.u8(onlyExpiring ? ONLY_EXPIRING : REASONS.indexOf(reason));
    writer.varint(items.length);
    for (const { key, version } of items) {
      writeKey(writer, key);
      writer.varint(version);
    }
  },
  read(reader) {
    const code = reader.u8();
    const reason = code === ONLY_EXPIRING ? "memory" : choiceAt(reader, REASONS, code);
    const items: EvictItem[] = [];
    const count = reader.count(2);
    for (let done = 0; done < count; done++) items.push({ key: readKey(reader), version: reader.varint() });
    return { type: "evict", reason, items, ...(code === ONLY_EXPIRING ? { onlyExpiring: true } : {}) };
  },
  carry({ items }, payload) {
    for (const { key } of items) payload.key(key);
  },
  growth: neverGrows,
  /**
   * A key that was written since it was chosen has another version and stays. A key that has expired at this
   * entry is already absent, as for every command.
   */
  notifies: events("evicted", "evicted"),
  replicates: BY_VALUE,
  apply(shard, { reason, items, onlyExpiring }) {
    let removed = 0;
    for (const { key, version } of items) {
      if (shard.isClaimed(key)) continue;
      const entry = shard.liveUntouched(key);
      if (entry === undefined || entry.version !== version) continue;
      if (onlyExpiring && !entry.hasExpiry) continue;
      shard.evict(key, entry, reason);
      removed++;
    }
    return removed;
  },
};
