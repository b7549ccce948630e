import {
  choiceAt,
  readKey,
  readList,
  readValue,
  writeKey,
  writeValue,
} from "../../../foundation/base/field-codec.ts";
import { NEVER_MS } from "../../store/keyspace.ts";
import { BY_VALUE } from "../effects/replication.ts";
import { type WithMoment, withMoment } from "../expiry-moment.ts";
import type { LogOpSpec } from "../log-op-spec.ts";
import { FAULTS } from "../reply.ts";
import { storeCarried } from "../store-value.ts";
import { KEEP_TTL, NO_TTL } from "../time-to-live.ts";
import { setOp } from "./set.ts";
import { type SetManyOp, setManyOp } from "./set-many.ts";

const CONDITIONS = ["always", "if-absent", "if-present"] as const;

/** Stores all pairs with one expiry, if the condition holds for every key. Reply: 1 or 0. Needs `STORED_SINCE.commandsOfVersion3`. */
export interface SetManyExpiringOp extends WithMoment {
  readonly type: "set-many-expiring";
  readonly pairs: SetManyOp["pairs"];
  readonly condition: (typeof CONDITIONS)[number];
  /** The time to live, or `NO_TTL` to remove the expiry, or `KEEP_TTL` to keep it. */
  readonly ttlMs: number;
  /** Whether the expiry has passed, so the keys are removed instead. */
  readonly isOver: boolean;
}

const SET_MANY_EXPIRING = 121;
const SET_MANY_WITH_MOMENT = 122;

export const setManyExpiringOp: LogOpSpec<SetManyExpiringOp> = withMoment<SetManyExpiringOp>(
  SET_MANY_WITH_MOMENT,
  {
    type: "set-many-expiring",
    tags: [SET_MANY_EXPIRING],
    applied: "once",
    changes: "named-keys",
    write(writer, { pairs, condition, ttlMs, isOver }) {
      writer.u8(SET_MANY_EXPIRING);
      writer.u8(CONDITIONS.indexOf(condition));
      writer.varint(ttlMs - KEEP_TTL);
      writer.bool(isOver);
      writer.varint(pairs.length);
      for (const [key, value] of pairs) {
        writeKey(writer, key);
        writeValue(writer, value);
      }
    },
    read(reader) {
      const condition = choiceAt(reader, CONDITIONS, reader.u8());
      const ttlMs = reader.varint() + KEEP_TTL;
      const isOver = reader.bool();
      const pairs = readList(reader, 2, () => [readKey(reader), readValue(reader)] as const);
      return { type: "set-many-expiring", pairs, condition, ttlMs, isOver };
    },
    carry: (op, payload, commands) => setManyOp.carry(withoutExpiry(op), payload, commands),
    growth(shard, op) {
      const { bytes, entries } = setManyOp.growth(shard, withoutExpiry(op));
      return { bytes: bytes + (op.ttlMs > NO_TTL ? op.pairs.length * shard.costs.expiryBytes : 0), entries };
    },
    notifies: setOp.notifies,
    replicates: BY_VALUE,
    apply(shard, { pairs, condition, ttlMs, momentMs, isOver }) {
      const absent = pairs.filter(([key]) => shard.live(key) === undefined).length;
      if (condition !== "always" && absent !== (condition === "if-absent" ? pairs.length : 0)) return 0;
      if (!isOver && absent > 0 && !shard.hasRoomFor(absent)) return FAULTS["shard-full"];
      for (const [key, value] of pairs) {
        const entry = shard.live(key);
        if (isOver) {
          shard.dropGuard(key);
          if (entry !== undefined) shard.remove(key, entry);
          continue;
        }
        const stored = storeCarried(shard, key, entry, value);
        if (ttlMs === NO_TTL) shard.setExpiry(key, stored, NEVER_MS);
        if (ttlMs <= NO_TTL) continue;
        shard.setExpiry(key, stored, shard.machineTimeMs + ttlMs, momentMs);
        shard.note(key, "expire");
      }
      return 1;
    },
  },
);

function withoutExpiry({ pairs }: SetManyExpiringOp): SetManyOp {
  return { type: "set-many", pairs, onlyIfAllAbsent: false };
}
