/** The messages of a hand-off. The sender first offers digests, then the records that the receiver lacks; each offer gets a receipt. */

import type { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import type { ByteWriter } from "../../foundation/encoding/byte-writer.ts";
import type { Digest } from "../crdt/range-digests.ts";
import { DIGEST_LIST, defineRequest, readBranch, readToEnd } from "./questions.ts";
import { ID_BYTES_MAX, RecordReader, RecordWriter } from "./record-codec.ts";
import type { KeyedRecord } from "./replica.ts";

export interface Offer {
  /** The id of the collection. */
  readonly id: string;
  /** The offered branch. With null, the offer is empty and requests a confirmation of the whole collection. */
  readonly branch: number | null;
  /** Whether the sender is stopping. The receiver then also takes records that it does not own. */
  readonly isFarewell: boolean;
  /** `Replica.syncedMs` of the sender. */
  readonly syncedMs: number;
  /** The keyspace's settings, so that the receiver's view of ownership and durability is at least as new as the sender's. */
  readonly settings: KeyedRecord | null;
  readonly digests: readonly Digest[];
  readonly records: readonly KeyedRecord[];
}

/** Where the receiver holds the records. It reports `refused` if it is no owner or is stopping, and `failing` if its disk has failed. */
export type Custody = "refused" | "failing" | "memory" | "disk";
const CUSTODIES: readonly Custody[] = ["refused", "failing", "memory", "disk"];

export interface Receipt {
  readonly custody: Custody;
  /** Indexes of the offered digests, or records, that the receiver does not hold. */
  readonly lacking: readonly number[];
  /** Indexes of the offered records that have been replaced or deleted since. */
  readonly obsolete: readonly number[];
}

/** What the sender knows after an offer. */
export interface OfferOutcome extends Omit<Receipt, "custody"> {
  /** With `silent`, the peer has not responded. */
  readonly custody: Custody | "silent";
}

export const SILENCE: OfferOutcome = Object.freeze({ custody: "silent", lacking: [], obsolete: [] });

/** A step of a hand-off. The response is sent once the records are stored. */
export const ASK_TAKE = defineRequest(
  9,
  { write: writeOffer, read: readOffer },
  { write: writeReceipt, read: readReceipt },
);

function writeOffer(writer: ByteWriter, offer: Offer): void {
  const { id, branch, settings } = offer;
  writer.latin1(id);
  writer.bool(branch !== null);
  if (branch !== null) writer.varint(branch);
  writer.bool(offer.isFarewell);
  writer.varint(offer.syncedMs);
  const records = new RecordWriter(writer);
  writer.bool(settings !== null);
  if (settings !== null) records.write(settings.id, settings.key, settings.record);
  DIGEST_LIST.write(writer, offer.digests);
  for (const { key, record } of offer.records) records.write(id, key, record);
}

function readOffer(reader: ByteReader): Offer {
  const id = reader.latin1(ID_BYTES_MAX);
  const branch = reader.bool() ? readBranch(reader) : null;
  const isFarewell = reader.bool();
  const syncedMs = reader.varint();
  const all = new RecordReader(reader);
  const settings = reader.bool() ? all.read() : null;
  const digests = DIGEST_LIST.read(reader);
  return { id, branch, isFarewell, syncedMs, settings, digests, records: readToEnd(reader, all) };
}

function writeReceipt(writer: ByteWriter, { custody, lacking, obsolete }: Receipt): void {
  writer.u8(CUSTODIES.indexOf(custody));
  for (const indexes of [lacking, obsolete]) {
    writer.varint(indexes.length);
    for (const index of indexes) writer.varint(index);
  }
}

function readReceipt(reader: ByteReader): Receipt {
  const custody = CUSTODIES[reader.u8()] ?? reader.fail("unknown custody");
  const readIndexes = (): number[] => Array.from({ length: reader.count(1) }, () => reader.varint());
  return { custody, lacking: readIndexes(), obsolete: readIndexes() };
}
