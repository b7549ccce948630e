import { databaseOf, keyOf, nameIn } from "../../../foundation/base/databases.ts";
import { readDatabase } from "../../../foundation/base/field-codec.ts";
import type { Keyspace } from "../../store/keyspace.ts";
import { UNTOLD } from "../change.ts";
import { NO_EVENTS } from "../effects/key-events.ts";
import { BY_VALUE } from "../effects/replication.ts";
import { neverGrows } from "../growth.ts";
import type { TicketName } from "../locks/lock-records.ts";
import type { LogOpSpec } from "../log-op-spec.ts";
import { affordableOnce, STEPS_PER_CHANGED, STEPS_PER_LOOKUP } from "../metering/prices.ts";
import { removedKeySteps } from "../scripts/undo-journal.ts";
import type { ShardState } from "../shard-state.ts";

/** Gives each key of two databases, on this shard, to the other one. Reply: null. Takes as long as there are keys. */
export interface SwapDatabasesOp {
  readonly type: "swap-databases";
  readonly first: number;
  readonly second: number;
}

const SWAP_DATABASES = 56;

export const swapDatabasesOp: LogOpSpec<SwapDatabasesOp> = {
  type: "swap-databases",
  tags: [SWAP_DATABASES],
  applied: "once",
  write(writer, { first, second }) {
    writer.u8(SWAP_DATABASES);
    writer.u8(first);
    writer.u8(second);
  },
  read: (reader) => ({ type: "swap-databases", first: readDatabase(reader), second: readDatabase(reader) }),
  carry: () => {},
  growth: neverGrows,
  price(shard, { first, second }) {
    const { keyspace } = shard;
    const moved = keyspace.sizeOf(first) + keyspace.sizeOf(second);
    return affordableOnce(
      moved * STEPS_PER_CHANGED + keyspace.size * STEPS_PER_LOOKUP + removedKeySteps(shard),
    );
  },
  notifies: NO_EVENTS,
  replicates: BY_VALUE,
  apply(shard, { first, second }) {
    if (first === second) return null;
    // The keys wait in a keyspace, because the heap may be too small for them.
    const moving = shard.keyspace.createEmpty();
    const leases = new Map([
      ...takeOut(shard, first, second, moving),
      ...takeOut(shard, second, first, moving),
    ]);
    for (const cursor = moving.cursor(); cursor.next();) {
      const { key, entry } = cursor;
      const moved = shard.insert(key, entry.value, UNTOLD, true);
      if (moving.isOffHeap(entry)) shard.keyspace.markOffHeap(moved);
      shard.setExpiry(key, moved, moving.expiryOf(entry), moving.momentOf(entry));
      const lease = leases.get(key);
      if (lease !== undefined) shard.locks.leases.attach(lease, key, moved.version);
      moving.remove(key, entry);
      shard.keyspace.maintain();
    }
    return null;
  },
};

/** Moves the keys of database `from` into `moving`, under their names in database `to`. Returns their leases by those names. */
function takeOut(shard: ShardState, from: number, to: number, moving: Keyspace): Map<string, TicketName> {
  const leases = new Map<string, TicketName>();
  const { keyspace } = shard;
  for (const cursor = keyspace.cursor(0, from); cursor.next();) {
    const entry = databaseOf(cursor.key) === from ? shard.live(cursor.key) : undefined;
    if (entry === undefined) continue;
    const name = nameIn(to, keyOf(cursor.key));
    const copy = moving.insert(name, entry.value, 0, moving.size + 1, 0);
    if (keyspace.isOffHeap(entry)) moving.markOffHeap(copy);
    moving.setExpiry(name, copy, keyspace.expiryOf(entry), keyspace.momentOf(entry));
    const lease = shard.locks.leases.beforeChange(cursor.key, entry);
    if (lease !== undefined) leases.set(name, lease);
    shard.remove(cursor.key, entry, UNTOLD);
    moving.maintain();
  }
  return leases;
}
