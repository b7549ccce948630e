import type { ArgumentBytes, SpanWriter } from "../../../foundation/base/argument-bytes.ts";
import { unreachable } from "../../../foundation/base/assert.ts";
import { choiceAt, readKey, readValue, writeKey, writeValue } from "../../../foundation/base/field-codec.ts";
import { VALUE_BYTES_MAX } from "../../../foundation/base/limits.ts";
import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import type { Entry } from "../../store/keyspace.ts";
import { NEVER_MS } from "../../store/keyspace.ts";
import type { StringValue } from "../../store/value-table.ts";
import { onKey } from "../effects/effect.ts";
import { events } from "../effects/key-events.ts";
import { type WithMoment, withMoment } from "../expiry-moment.ts";
import { growthOfValue } from "../growth.ts";
import { readTicketName, type TicketName, writeTicketName } from "../locks/lock-records.ts";
import type { LogOpSpec } from "../log-op-spec.ts";
import { leaseTakenBy } from "../migration/key-based-locks.ts";
import { OpenKey } from "../open-key.ts";
import { FAULTS } from "../reply.ts";
import type { ShardState } from "../shard-state.ts";
import { isUnreadable, stringReply } from "../string-values.ts";
import { KEEP_TTL, NO_TTL } from "../time-to-live.ts";
import { EncodedWrite } from "./encoded-write.ts";

/** Stores `value`. Reply: the new version, or null when the condition failed; with `returnOld`: [that, old value or null]. */
export interface SetOp extends WithMoment {
  readonly type: "set";
  readonly key: string;
  /** Paged if it has more than 16 MiB. @see long-strings/op-values.ts */
  readonly value: StringValue;
  /** Milliseconds from the entry's stamp, {@link NO_TTL} or {@link KEEP_TTL}. */
  readonly ttlMs: number;
  readonly condition: "always" | "if-absent" | "if-present" | "if-version";
  /** Only for `if-version`; 0 means "absent". */
  readonly expectedVersion: number;
  readonly returnOld: boolean;
  /** The key ends with this lease. The write must be a step of a transaction that has the lease as a condition. */
  readonly lease?: TicketName;
}

export const SET = 1;
const SET_WITH_MOMENT = 90;
/** Flags: bits 0-1 the condition, bit 2 `returnOld`, bits 3-4 how the expiry is given, bit 5 whether a lease follows. */
export const SET_CONDITIONS: readonly SetOp["condition"][] = [
  "always",
  "if-absent",
  "if-present",
  "if-version",
];
const RETURN_OLD = 0b0_0100;
const WITH_KEPT_TTL = 0b0_1000;
export const WITH_TTL = 0b1_0000;
const WITH_LEASE = 0b10_0000;
const FLAGS_MAX = 0b11_1111;

export const setOp: LogOpSpec<SetOp> = withMoment<SetOp>(SET_WITH_MOMENT, {
  type: "set",
  tags: [SET],
  applied: "once",
  changes: "named-keys",
  write(writer, op) {
    const { ttlMs, condition } = op;
    let flags = SET_CONDITIONS.indexOf(condition);
    if (op.returnOld) flags |= RETURN_OLD;
    if (op.lease !== undefined) flags |= WITH_LEASE;
    if (ttlMs === KEEP_TTL) flags |= WITH_KEPT_TTL;
    else if (ttlMs !== NO_TTL) flags |= WITH_TTL;
    writer.u8(SET);
    writer.u8(flags);
    writeKey(writer, op.key);
    writeValue(writer, op.value);
    if ((flags & WITH_TTL) !== 0) writer.varint(ttlMs);
    if (condition === "if-version") writer.varint(op.expectedVersion);
    if (op.lease !== undefined) writeTicketName(writer, op.lease);
  },
  read(reader) {
    const flags = reader.u8();
    const keepTtl = (flags & WITH_KEPT_TTL) !== 0;
    const withTtl = (flags & WITH_TTL) !== 0;
    if (flags > FLAGS_MAX || (keepTtl && withTtl)) reader.fail(`set with flags ${flags}`);
    const condition = choiceAt(reader, SET_CONDITIONS, flags & 0b11);
    const key = readKey(reader);
    const value = readValue(reader);
    const ttlMs = withTtl ? reader.varint() : keepTtl ? KEEP_TTL : NO_TTL;
    const expectedVersion = condition === "if-version" ? reader.varint() : 0;
    const returnOld = (flags & RETURN_OLD) !== 0;
    const op = { type: "set", key, value, ttlMs, condition, expectedVersion, returnOld } as const;
    return (flags & WITH_LEASE) === 0 ? op : { ...op, lease: readTicketName(reader) };
  },
  carry(op, payload) {
    payload.key(op.key);
    payload.value(op.value);
  },
  growth(shard, { key, value, ttlMs }) {
    const { bytes, entries } = growthOfValue(shard, key, value.length);
    return { bytes: bytes + (ttlMs > 0 && !renewsExpiry(shard, key) ? shard.costs.expiryBytes : 0), entries };
  },
  isPredictable: ({ condition, lease }) => condition !== "if-version" && lease === undefined,
  notifies: [...events("string", "set"), ...events("generic", "expire")],
  replicates: ({ key, value, ttlMs }) =>
    ttlMs === KEEP_TTL && typeof value === "string" ? [onKey("SET", key, value, "KEEPTTL")] : null,
  apply(shard, op) {
    if (!(op instanceof EncodedWrite) && typeof op.value === "string" && op.value.length > VALUE_BYTES_MAX)
      return FAULTS["value-too-large"];
    const { returnOld, ttlMs } = op;
    const key = new OpenKey(shard, op);
    const old = returnOld && key.exists ? stringReply(shard, op.key, key.resolve() as Entry) : null;
    if (isUnreadable(old)) return old;
    if (!conditionHolds(op, key)) return returnOld ? [null, old] : null;
    if (!key.exists && shard.full) return FAULTS["shard-full"];
    const lock = shard.locks.isActive ? leaseTakenBy(op, shard.entry.rules.version) : null;
    // The change stream must see the version of a lease as it is at the end of the operation.
    if (lock !== null) key.resolve();
    const token = lock === null ? null : shard.locks.takeByKey(lock);
    if (token === 0) return returnOld ? [null, old] : null;
    const written =
      ttlMs > NO_TTL
        ? key.writeString(op, shard.machineTimeMs + ttlMs, op.momentMs)
        : key.writeString(op, ttlMs === NO_TTL ? NEVER_MS : null);
    // A key-based holder uses the version as its fencing token, which must be in order with those of the lock table.
    if (token !== null) (key.resolve() as Entry).version = token;
    const version = token ?? written;
    if (op.lease !== undefined) shard.locks.leases.attach(op.lease, op.key, version);
    return returnOld ? [version, old] : version;
  },
});

/** As `setOp.write` for the key in argument 1 and the value in argument `valueIndex`. `ttlMs` is positive or {@link NO_TTL}. */
export function encodeSet(
  to: SpanWriter,
  args: ArgumentBytes,
  valueIndex: number,
  ttlMs: number,
  condition: Exclude<SetOp["condition"], "if-version">,
): void {
  to.u8(SET);
  to.u8((condition === "always" ? 0 : SET_CONDITIONS.indexOf(condition)) | (ttlMs === NO_TTL ? 0 : WITH_TTL));
  args.write(1, to);
  args.write(valueIndex, to);
  if (ttlMs !== NO_TTL) to.varint(ttlMs);
}

function conditionHolds(op: SetOp, key: OpenKey): boolean {
  switch (op.condition) {
    case "always":
      return true;
    case "if-absent":
      return !key.exists;
    case "if-present":
      return key.exists;
    case "if-version":
      return op.expectedVersion === (key.resolve()?.version ?? 0);
    default:
      return unreachable(op.condition);
  }
}

/** Whether `key` has an expiry, so that another one takes no memory. Scripts are refused by this estimate, so it depends on the entry's version. */
function renewsExpiry({ entry, keyspace }: ShardState, key: string): boolean {
  if (entry.isApplying && !entry.allows(STORED_SINCE.removalsAtLimit)) return false;
  return keyspace.get(key)?.hasExpiry === true;
}
