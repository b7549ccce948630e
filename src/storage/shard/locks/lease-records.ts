/** The leases of a shard as data, for snapshots, splits and merges. */

import { type FieldReader, type FieldWriter, readList } from "../../../foundation/base/field-codec.ts";
import { KEY_BYTES_MAX } from "../../../foundation/base/limits.ts";
import { readTicketName, type TicketName, writeTicketName } from "./lock-records.ts";

/** The version and the name of a key that ends with a lease, in one string. */
export type Attachment = `${number} ${string}`;

/** A lease with some of its keys. One with many keys has several records. */
export interface LeaseRecord extends TicketName {
  readonly type: "lease";
  /** The end of the lease in machine time. */
  readonly untilMs: number;
  readonly attachments: readonly Attachment[];
}

/** The replies to the renewal of a lease. `empty` is a live lease without keys on the shard, which only `renew-all` reports. */
export const LEASE_STATE = Object.freeze({ ended: 0, live: 1, empty: 2 });
/** The maximum number of renewals in one `renew-all`. */
export const RENEWALS_MAX = 2_048;

const ATTACHMENT_BYTES_MAX = KEY_BYTES_MAX + 32;
const RECORD_BYTES = 32;

export function attachmentOf(key: string, version: number): Attachment {
  // `join` returns a flat string, which takes less memory than a concatenation.
  return [version, key].join(" ") as Attachment;
}

export function keyOfAttachment(attachment: Attachment): string {
  return attachment.slice(attachment.indexOf(" ") + 1);
}

export function leaseRecordBytes({ attachments }: LeaseRecord): number {
  return attachments.reduce((bytes, { length }) => bytes + length, RECORD_BYTES);
}

export function writeLeaseRecord(writer: FieldWriter, record: LeaseRecord): void {
  writeTicketName(writer, record);
  writer.f64(record.untilMs);
  writer.varint(record.attachments.length);
  for (const attachment of record.attachments) writer.latin1(attachment);
}

export function readLeaseRecord(reader: FieldReader): LeaseRecord {
  const name = readTicketName(reader);
  const untilMs = reader.f64();
  if (!Number.isFinite(untilMs)) reader.fail("invalid end of a lease");
  const attachments = readList(reader, 2, () => reader.latin1(ATTACHMENT_BYTES_MAX) as Attachment);
  return { type: "lease", ...name, untilMs, attachments };
}
