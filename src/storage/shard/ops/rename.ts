import { databaseOf, keyOf } from "../../../foundation/base/databases.ts";
import { readKey, writeKey } from "../../../foundation/base/field-codec.ts";
import { onKey } from "../effects/effect.ts";
import { events } from "../effects/key-events.ts";
import { neverGrows } from "../growth.ts";
import type { LogOpSpec } from "../log-op-spec.ts";
import { FAULTS } from "../reply.ts";
import { store } from "../store-value.ts";

/** Moves value, expiry and lease to another key of the same shard. Reply: 1, 0 when `onlyIfAbsent` and `to` exists, or fault `no-such-key`. */
export interface RenameOp {
  readonly type: "rename";
  readonly from: string;
  readonly to: string;
  readonly onlyIfAbsent: boolean;
}

const RENAME = 14;

export const renameOp: LogOpSpec<RenameOp> = {
  type: "rename",
  tags: [RENAME],
  applied: "once",
  changes: "named-keys",
  write(writer, { from, to, onlyIfAbsent }) {
    writer.u8(RENAME);
    writer.bool(onlyIfAbsent);
    writeKey(writer, from);
    writeKey(writer, to);
  },
  read(reader) {
    const onlyIfAbsent = reader.bool();
    return { type: "rename", from: readKey(reader), to: readKey(reader), onlyIfAbsent };
  },
  carry({ from, to }, payload) {
    payload.key(from);
    payload.key(to);
  },
  growth: neverGrows,
  notifies: events("generic", "rename_from", "rename_to", "move_from", "move_to"),
  replicates: ({ from, to }) =>
    databaseOf(from) === databaseOf(to) ? [onKey("RENAME", from, keyOf(to))] : null,
  apply(shard, { from, to, onlyIfAbsent }) {
    const source = shard.live(from);
    if (source === undefined) return FAULTS["no-such-key"];
    if (from === to) return onlyIfAbsent ? 0 : 1;
    const target = shard.live(to);
    if (target !== undefined && onlyIfAbsent) return 0;
    const { value } = source;
    const expiresAtMs = shard.keyspace.expiryOf(source);
    const momentMs = shard.keyspace.momentOf(source);
    // For Redis it is a new key, whatever was there.
    if (target !== undefined) shard.note(to, "new");
    const verb = databaseOf(from) === databaseOf(to) ? "rename" : "move";
    const isOffHeap = shard.keyspace.isOffHeap(source);
    const lease = shard.locks.leases.beforeChange(from, source);
    shard.remove(from, source, `${verb}_from`);
    const stored = store(shard, to, target, value, `${verb}_to`, true);
    if (isOffHeap) shard.keyspace.markOffHeap(stored);
    shard.setExpiry(to, stored, expiresAtMs, momentMs);
    if (lease !== undefined) shard.locks.leases.attach(lease, to, stored.version);
    return 1;
  },
};
