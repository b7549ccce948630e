/**
 * What replicas ask each other, as bytes. A repair goes from the digests of keyspaces to those of ranges, and ends with the digests of single
 * records: only what differs travels.
 */

import type { BootNonce } from "../../foundation/base/ids.ts";
import type { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import type { ByteWriter } from "../../foundation/encoding/byte-writer.ts";
import type { HybridTime } from "../crdt/hybrid-clock.ts";
import { type Digest, FANOUT, LEAVES, RangeDigests, TWIGS, twigOf } from "../crdt/range-digests.ts";
import type { Stamp } from "../crdt/stamp.ts";
import type { Collection } from "./collection.ts";
import { ID_BYTES_MAX, RECORD_KEY_BYTES_MAX, RecordReader } from "./record-codec.ts";
import type { KeyedRecord } from "./replica.ts";

/** "Keep these, and tell me when you have." Records to the end. */
export const ASK_KEEP = 1;
/** A collection and a group; its records are answered. */
export const ASK_READ = 2;
/** What the asker knows to have of all others, and its clock from `SINCE.stampInquiries` on; a {@link Survey} is answered. */
export const ASK_SURVEY = 3;
/** A collection; the digests of its branches are answered, and which of them are whole there. */
export const ASK_BRANCHES = 4;
/** A collection and branches; the digests of their leaves are answered. */
export const ASK_LEAVES = 5;
/** A collection and leaves; the digests of their parts are answered. */
export const ASK_TWIGS = 8;
/** A collection, a time, and the records that the asker has in parts of some leaves; those that it lacks, and were written until then, are answered. @see LeafAnswer */
export const ASK_RECORDS = 6;
/** A collection, a branch, and digests of records; the places in this list of those that are not there are answered. */
export const ASK_LACKING = 7;
/** A step of a hand-off, answered once the records are stored. Needs `SINCE.eventualConfirmations`. @see Offer */
export const ASK_TAKE = 9;
/** A collection and groups; {@link HeldStamps} are answered. Needs `SINCE.stampInquiries`. */
export const ASK_STAMPS = 10;
/** A collection, then records as in {@link ASK_KEEP}. The response is a {@link WriteReport}. Needs `SINCE.optimisticWrites`. */
export const ASK_WRITE = 11;

/** Of a collection that is not there. */
export const NO_DIGESTS = new RangeDigests();

/** What a replica holds, in short. */
export interface Survey {
  /** What is written there from now on is not older than this. */
  readonly clockMs: number;
  /** It has all that was written anywhere before. */
  readonly hasAllMs: number;
  readonly floorMs: number;
  /** The digest of each collection. */
  readonly roots: ReadonlyMap<string, Digest>;
  /** `Replica.syncedMs`; null unless both ends speak `SINCE.eventualConfirmations`. */
  readonly syncedMs: number | null;
  /** `Collection.latest` of each collection; empty unless both ends speak `SINCE.stampInquiries`. */
  readonly latest: ReadonlyMap<string, HybridTime>;
}

/** The times that another replica reports for a whole collection. */
export interface ReplicaTimes {
  /** The hybrid clock of that replica. */
  readonly clockMs: number;
  /** The replica refuses older records, because of a drop or a purge. */
  readonly horizonMs: number;
  /** @see Collection.latest */
  readonly latest: HybridTime;
}

/** The state of a holder just after it has merged optimistic writes. */
export interface WriteReport extends ReplicaTimes {
  /** The writer in the stamps that the holder issues. */
  readonly writer: BootNonce;
  /** The stamps that the holder has for the keys whose writes it has not taken. */
  readonly conflicts: ReadonlyMap<string, Stamp>;
}

/** The stamps that a write must exceed to replace the records of another replica. */
export interface HeldStamps extends ReplicaTimes {
  /** In the order of the question. `stamp` is null without a record, and for counters and sets. @see Collection.isWhole */
  readonly groups: readonly { readonly stamp: Stamp | null; readonly isWhole: boolean }[];
}

/** Parts of a leaf: of twig 0 the lowest bit is set, and so on. */
export interface LeafParts {
  readonly leaf: number;
  readonly twigs: number;
}

export const ALL_TWIGS = 2 ** TWIGS - 1;

export function isAmong(twigs: number, key: string): boolean {
  return twigs === ALL_TWIGS || (twigs & (1 << twigOf(key))) !== 0;
}

/** What another replica says about one leaf. */
export interface LeafAnswer {
  /** It has these, and the asker did not name them. */
  readonly records: readonly KeyedRecord[];
  /** There are no more of them; otherwise the same leaf is asked about again. */
  readonly isComplete: boolean;
  /** Named by the asker, and not there: older, newer, or gone. Only when complete. */
  readonly unknown: ReadonlySet<number>;
}

/** A digest as one number, for tables: 53 of its bits. */
export function digestNumber([first, second]: Digest): number {
  return first * 2 ** 21 + (second >>> 11);
}

export function writeDigest(writer: ByteWriter, [first, second]: Digest): void {
  writer.u32(first);
  writer.u32(second);
}

export function readDigest(reader: ByteReader): Digest {
  return [reader.u32(), reader.u32()];
}

/** Reads a count, and that many digests. */
export function readDigestList(reader: ByteReader): readonly Digest[] {
  return Array.from({ length: reader.count(8) }, () => readDigest(reader));
}

export function writeDigestList(writer: ByteWriter, digests: readonly Digest[]): void {
  writer.varint(digests.length);
  for (const digest of digests) writeDigest(writer, digest);
}

export function writeDigests(writer: ByteWriter, digests: Uint32Array): void {
  for (const half of digests) writer.u32(half);
}

/** As many as a branch, or the root, has children, unless `count` says otherwise. */
export function readDigests(reader: ByteReader, count = FANOUT): Uint32Array {
  const digests = new Uint32Array(2 * count);
  for (let half = 0; half < digests.length; half++) digests[half] = reader.u32();
  return digests;
}

export function writeSurvey(
  writer: ByteWriter,
  { clockMs, hasAllMs, floorMs, roots, syncedMs, latest }: Survey,
): void {
  writer.varint(clockMs);
  writer.varint(hasAllMs);
  writer.varint(floorMs);
  writer.varint(roots.size);
  for (const [name, root] of roots) {
    writer.latin1(name);
    writeDigest(writer, root);
  }
  if (syncedMs !== null) writer.varint(syncedMs);
  for (const [id, time] of latest) {
    writer.latin1(id);
    writeTime(writer, time);
  }
}

/** Throws `WireError`, as all that read here. */
export function readSurvey(reader: ByteReader): Survey {
  const clockMs = reader.varint();
  const hasAllMs = reader.varint();
  const floorMs = reader.varint();
  const roots = new Map<string, Digest>();
  for (let left = reader.count(9); left > 0; left--)
    roots.set(reader.latin1(ID_BYTES_MAX), readDigest(reader));
  const syncedMs = reader.remaining > 0 ? reader.varint() : null;
  const latest = new Map<string, HybridTime>();
  while (reader.remaining > 0) latest.set(reader.latin1(ID_BYTES_MAX), readTime(reader));
  return { clockMs, hasAllMs, floorMs, roots, syncedMs, latest };
}

export function writeStampsQuestion(writer: ByteWriter, id: string, groups: readonly string[]): void {
  writer.u8(ASK_STAMPS);
  writer.latin1(id);
  writer.varint(groups.length);
  for (const group of groups) writer.latin1(group);
}

/** Reads the groups, which follow the collection in the question. */
export function readAskedGroups(reader: ByteReader): readonly string[] {
  return Array.from({ length: reader.count(1) }, () => reader.latin1(RECORD_KEY_BYTES_MAX));
}

export function writeHeldStamps(writer: ByteWriter, held: HeldStamps): void {
  writeReplicaTimes(writer, held);
  for (const { stamp, isWhole } of held.groups) {
    writer.bool(isWhole);
    writer.bool(stamp !== null);
    if (stamp !== null) writeStamp(writer, stamp);
  }
}

/** `count`: the number of groups in the question. */
export function readHeldStamps(reader: ByteReader, count: number): HeldStamps {
  const { clockMs, horizonMs, latest } = readReplicaTimes(reader);
  const groups = Array.from({ length: count }, () => {
    const isWhole = reader.bool();
    return { isWhole, stamp: reader.bool() ? readStamp(reader) : null };
  });
  return { clockMs, horizonMs, latest, groups };
}

/** Encodes the response to {@link ASK_WRITE}. */
export function writeReport(writer: ByteWriter, report: WriteReport): void {
  writeReplicaTimes(writer, report);
  writer.hex64(report.writer);
  writer.varint(report.conflicts.size);
  for (const [key, stamp] of report.conflicts) {
    writer.latin1(key);
    writeStamp(writer, stamp);
  }
}

/** Decodes the response to {@link ASK_WRITE}. */
export function readReport(reader: ByteReader): WriteReport {
  const { clockMs, horizonMs, latest } = readReplicaTimes(reader);
  const writer = reader.bootNonce();
  const conflicts = new Map<string, Stamp>();
  for (let left = reader.count(12); left > 0; left--)
    conflicts.set(reader.latin1(RECORD_KEY_BYTES_MAX), readStamp(reader));
  return { clockMs, horizonMs, latest, writer, conflicts };
}

function writeReplicaTimes(writer: ByteWriter, { clockMs, horizonMs, latest }: ReplicaTimes): void {
  writer.varint(clockMs);
  writer.varint(horizonMs);
  writeTime(writer, latest);
}

function readReplicaTimes(reader: ByteReader): ReplicaTimes {
  return { clockMs: reader.varint(), horizonMs: reader.varint(), latest: readTime(reader) };
}

function writeStamp(writer: ByteWriter, stamp: Stamp): void {
  writeTime(writer, stamp);
  writer.hex64(stamp.writer);
}

function readStamp(reader: ByteReader): Stamp {
  return { ms: reader.varint(), count: reader.u16(), writer: reader.bootNonce() };
}

function writeTime(writer: ByteWriter, { ms, count }: HybridTime): void {
  writer.varint(ms);
  writer.u16(count);
}

function readTime(reader: ByteReader): HybridTime {
  return { ms: reader.varint(), count: reader.u16() };
}

/** What another replica has of the branches of one collection. */
export interface BranchesAnswer {
  readonly digests: Uint32Array;
  /** By branch: it has all that others had some time ago. */
  readonly isWhole: readonly boolean[];
}

export function writeBranches(writer: ByteWriter, collection: Collection | undefined): void {
  writeDigests(writer, (collection?.digests ?? NO_DIGESTS).branches);
  for (let branch = 0; branch < FANOUT; branch++) writer.bool(collection?.isWhole(branch) ?? false);
}

export function readBranches(reader: ByteReader): BranchesAnswer {
  return { digests: readDigests(reader), isWhole: Array.from({ length: FANOUT }, () => reader.bool()) };
}

export function readBranch(reader: ByteReader): number {
  const branch = reader.varint();
  return branch < FANOUT ? branch : reader.fail("unknown branch");
}

export function readLeaf(reader: ByteReader): number {
  const leaf = reader.varint();
  return leaf < LEAVES ? leaf : reader.fail("unknown leaf");
}

export function readLeafAnswers(reader: ByteReader): readonly LeafAnswer[] {
  const answers: LeafAnswer[] = [];
  const all = new RecordReader(reader);
  while (reader.bool()) {
    const records: KeyedRecord[] = [];
    while (reader.bool()) records.push(all.read());
    const isComplete = reader.bool();
    const unknown = new Set<number>();
    if (isComplete)
      for (let left = reader.count(8); left > 0; left--) unknown.add(digestNumber(readDigest(reader)));
    answers.push({ records, isComplete, unknown });
  }
  return answers;
}

/** Where two lists of digests are not the same. */
export function differing(one: Uint32Array, other: Uint32Array): number[] {
  const found: number[] = [];
  for (let at = 0; at < one.length / 2; at++)
    if (one[2 * at] !== other[2 * at] || one[2 * at + 1] !== other[2 * at + 1]) found.push(at);
  return found;
}
