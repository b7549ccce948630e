import { databaseOf, keyOf } from "../../../foundation/base/databases.ts";
import { readKey, readValue, writeKey, writeValue } from "../../../foundation/base/field-codec.ts";
import { VALUE_BYTES_MAX } from "../../../foundation/base/limits.ts";
import { NEVER_MS } from "../../store/keyspace.ts";
import type { StringValue } from "../../store/value-table.ts";
import { events } from "../effects/key-events.ts";
import { growthOfValue } from "../growth.ts";
import type { LogOpSpec } from "../log-op-spec.ts";
import { FAULTS } from "../reply.ts";
import { storeCarried } from "../store-value.ts";

/** Stores all pairs, clearing their expiries. Reply: 1, or 0 when `onlyIfAllAbsent` and one key exists (nothing stored then). */
export interface SetManyOp {
  readonly type: "set-many";
  readonly pairs: readonly (readonly [key: string, value: StringValue])[];
  readonly onlyIfAllAbsent: boolean;
}

const SET_MANY = 2;

export const setManyOp: LogOpSpec<SetManyOp> = {
  type: "set-many",
  tags: [SET_MANY],
  applied: "once",
  changes: "named-keys",
  write(writer, { pairs, onlyIfAllAbsent }) {
    writer.u8(SET_MANY);
    writer.bool(onlyIfAllAbsent);
    writer.varint(pairs.length);
    for (const [key, value] of pairs) {
      writeKey(writer, key);
      writeValue(writer, value);
    }
  },
  read(reader) {
    const onlyIfAllAbsent = reader.bool();
    const pairs: [key: string, value: string][] = [];
    const count = reader.count(2);
    for (let done = 0; done < count; done++) pairs.push([readKey(reader), readValue(reader)]);
    return { type: "set-many", pairs, onlyIfAllAbsent };
  },
  carry({ pairs }, payload) {
    for (const [key, value] of pairs) {
      payload.key(key);
      payload.value(value);
    }
  },
  growth(shard, { pairs }) {
    let bytes = 0;
    let entries = 0;
    for (const [key, value] of pairs) {
      const growth = growthOfValue(shard, key, value.length);
      bytes += growth.bytes;
      entries += growth.entries;
    }
    return { bytes, entries };
  },
  isPredictable: () => true,
  notifies: events("string", "set"),
  replicates: ({ pairs }) => {
    const database = databaseOf(pairs[0]?.[0] ?? "");
    if (pairs.some(([key, value]) => databaseOf(key) !== database || typeof value !== "string")) return null;
    return [
      { database, args: ["MSET"].concat(pairs.flatMap(([key, value]) => [keyOf(key), value as string])) },
    ];
  },
  apply(shard, { pairs, onlyIfAllAbsent }) {
    let added = 0;
    for (const [key, value] of pairs) {
      if (typeof value === "string" && value.length > VALUE_BYTES_MAX) return FAULTS["value-too-large"];
      if (shard.live(key) === undefined) added++;
      else if (onlyIfAllAbsent) return 0;
    }
    // A key that is named twice is counted twice. So close to the limit the command is refused a little
    // early, equally on every replica.
    if (added > 0 && !shard.hasRoomFor(added)) return FAULTS["shard-full"];
    for (const [key, value] of pairs) {
      const stored = storeCarried(shard, key, shard.live(key), value);
      shard.setExpiry(key, stored, NEVER_MS);
    }
    return 1;
  },
};
