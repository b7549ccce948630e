import { databaseOf, keyOf, nameIn } from "../../base/databases.ts";
import { readDatabase } from "../../base/field-codec.ts";
import type { StoredValue } from "../../store/value-table.ts";
import { UNTOLD } from "../change.ts";
import { NO_EVENTS } from "../effects/key-events.ts";
import { BY_VALUE } from "../effects/replication.ts";
import { neverGrows } from "../growth.ts";
import type { LogOpSpec } from "../log-op-spec.ts";
import { affordableOnce, STEPS_PER_CHANGED, STEPS_PER_LOOKUP } from "../metering/prices.ts";
import type { ShardState } from "../shard-state.ts";

/** Gives each key of two databases, on this shard, to the other one. Reply: null. Takes as long as there are keys. Needs `SINCE.databases`. */
export interface SwapDatabasesOp {
  readonly type: "swap-databases";
  readonly first: number;
  readonly second: number;
}

const SWAP_DATABASES = 56;

interface Moving {
  readonly name: string;
  readonly value: StoredValue;
  readonly expiresAtMs: number;
  readonly momentMs: number;
  readonly isOffHeap: boolean;
}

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
  price({ keyspace }, { first, second }) {
    const moved = keyspace.sizeOf(first) + keyspace.sizeOf(second);
    return affordableOnce(moved * STEPS_PER_CHANGED + keyspace.size * STEPS_PER_LOOKUP);
  },
  notifies: NO_EVENTS,
  replicates: BY_VALUE,
  apply(shard, { first, second }) {
    if (first === second) return null;
    const moving = [...takeOut(shard, first, second), ...takeOut(shard, second, first)];
    for (const { name, value, expiresAtMs, momentMs, isOffHeap } of moving) {
      const entry = shard.insert(name, value, UNTOLD);
      if (isOffHeap) shard.keyspace.markOffHeap(entry);
      shard.setExpiry(name, entry, expiresAtMs, momentMs);
    }
    return null;
  },
};

/** Removes the keys of `from`, and answers what they are to be in `to`. */
function takeOut(shard: ShardState, from: number, to: number): readonly Moving[] {
  const moving: Moving[] = [];
  for (const cursor = shard.keyspace.cursor(0, from); cursor.next(); ) {
    const name = cursor.key;
    const entry = databaseOf(name) === from ? shard.live(name) : undefined;
    if (entry === undefined) continue;
    moving.push({
      name: nameIn(to, keyOf(name)),
      value: entry.value,
      expiresAtMs: shard.keyspace.expiryOf(entry),
      momentMs: shard.keyspace.momentOf(entry),
      isOffHeap: shard.keyspace.isOffHeap(entry),
    });
    shard.remove(name, entry, UNTOLD);
  }
  return moving;
}
