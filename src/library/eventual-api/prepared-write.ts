/**
 * A write whose timestamps are fixed. A client first has a member prepare it, which changes nothing, and then commits it. The commit can be repeated
 * on any member and can arrive late: it always yields the same records, so it takes effect once and never overtakes a later write.
 */
import { CremaError } from "../../foundation/base/errors.ts";
import { KEY_BYTES_MAX, VALUE_BYTES_MAX } from "../../foundation/base/limits.ts";
import { STAMP_COUNT_MAX, STAMP_MS_MAX, type Stamp } from "../../keyspaces/crdt/stamp.ts";
import { KINDS } from "../../keyspaces/eventual/collection.ts";
import { RECORD_KEY_BYTES_MAX } from "../../keyspaces/eventual/record-codec.ts";
import type { KeyedRecord } from "../../keyspaces/eventual/replica.ts";

/** The timestamps that a member has reserved for some keys. */
export interface Reservation {
  /** The stamp of every key that is not in `exceptions`. */
  readonly stamp: Stamp;
  /** Stamps by the index of their key. */
  readonly exceptions: readonly (readonly [index: number, stamp: Stamp])[];
  /** `LwwRecord.expiresMs` of every record. */
  readonly expiresMs: number;
  /** Set if required holders missed the inquiry for their stamps. The commit then checks that the write has won. */
  readonly needsRecheck?: boolean;
}

export interface PreparedWrite extends Reservation {
  /** The id of the collection. */
  readonly id: string;
  /** Record keys with their values; null deletes. */
  readonly entries: readonly (readonly [key: string, value: string | null])[];
}

/** A prepared write, and what the call returns once it is committed. */
export interface Plan<Result> {
  readonly write: PreparedWrite;
  readonly result: Result;
}

const WRITER = /^[0-9a-f]{16}$/;

/** Returns the records of `write`. Throws CREMA_PROTOCOL for any that other members could not decode. */
export function recordsOf({
  id,
  entries,
  stamp,
  exceptions,
  expiresMs,
}: PreparedWrite): readonly KeyedRecord[] {
  const stamps = new Map(exceptions);
  const isSound =
    isText(id, KEY_BYTES_MAX + 1) &&
    Object.values<string>(KINDS).includes(id.charAt(0)) &&
    isWhole(expiresMs, Number.MAX_SAFE_INTEGER) &&
    [stamp, ...stamps.values()].every(isStamp) &&
    entries.every(
      ([key, value]) =>
        isText(key, RECORD_KEY_BYTES_MAX) && (value === null || isText(value, VALUE_BYTES_MAX)),
    );
  if (!isSound) throw new CremaError("CREMA_PROTOCOL", "malformed write to an eventual keyspace");
  return entries.map(([key, value], index) => ({
    id,
    key,
    record: { value, stamp: stamps.get(index) ?? stamp, expiresMs },
  }));
}

export function isStamp({ ms, count, writer }: Stamp): boolean {
  return (
    isWhole(ms, STAMP_MS_MAX) &&
    isWhole(count, STAMP_COUNT_MAX) &&
    typeof writer === "string" &&
    WRITER.test(writer)
  );
}

function isWhole(value: number, max: number): boolean {
  return Number.isInteger(value) && value >= 0 && value <= max;
}

function isText(value: unknown, lengthMax: number): boolean {
  return typeof value === "string" && value.length <= lengthMax;
}
