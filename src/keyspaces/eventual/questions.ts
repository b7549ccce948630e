/**
 * What replicas ask each other, as bytes. A repair goes from the digests of keyspaces to those of ranges, and ends with the digests of single
 * records: only what differs travels.
 */
import { KEY_BYTES_MAX } from "../../foundation/base/limits.ts";
import type { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import type { ByteWriter } from "../../foundation/encoding/byte-writer.ts";
import type { HybridTime } from "../crdt/hybrid-clock.ts";
import { type Digest, FANOUT, LEAVES, RangeDigests, TWIGS, twigOf } from "../crdt/range-digests.ts";
import type { Stamp } from "../crdt/stamp.ts";
import type { Collection } from "./collection.ts";
import { ID_BYTES_MAX, RECORD_KEY_BYTES_MAX, RecordReader, RecordWriter } from "./record-codec.ts";
import type { KeyedRecord } from "./replica.ts";

/** The encoding of a value. `Read` differs from `Written` where one side streams records instead of listing them. */
interface Format<Written, Read = Written> {
  write(writer: ByteWriter, value: Written): void;
  read(reader: ByteReader): Read;
}

/** A request between replicas. The caller sends `Request` and gets `Response`; the handler gets `Received` and returns `Returned`. */
export interface RequestSpec<Request = unknown, Response = unknown, Received = Request, Returned = Response> {
  /** The first byte of the request. */
  readonly kind: number;
  readonly request: {
    write(writer: ByteWriter, request: Request): void;
    read(reader: ByteReader): Received;
  };
  readonly response: {
    write(writer: ByteWriter, response: Returned): void;
    read(reader: ByteReader, request: NoInfer<Request>): Response;
  };
}

/** Declares a request. Its readers throw `WireError` for malformed bytes. */
export function defineRequest<Request, Response, Received, Returned>(
  kind: number,
  request: RequestSpec<Request, Response, Received, Returned>["request"],
  response: RequestSpec<Request, Response, Received, Returned>["response"],
): RequestSpec<Request, Response, Received, Returned> {
  return { kind, request, response };
}

const ID = text(ID_BYTES_MAX);
const VARINT: Format<number> = {
  write: (writer, value) => writer.varint(value),
  read: (reader) => reader.varint(),
};
const BRANCH: Format<number> = { ...VARINT, read: readBranch };
/** Records to the end of the frame. The sender encodes them once for all peers, and the receiver merges them as it reads. */
const RECORDS: Format<Uint8Array, ByteReader> = {
  write: (writer, bytes) => writer.raw(bytes),
  read: (reader) => reader,
};
export const DIGEST_LIST = list({ write: writeDigest, read: readDigest }, 8);
const NAMED_LEAF: Format<NamedLeaf> = {
  write(writer, { leaf, twigs, digests }) {
    writer.varint(leaf);
    writer.u16(twigs);
    DIGEST_LIST.write(writer, digests);
  },
  read: (reader) => ({ leaf: readLeaf(reader), twigs: reader.u16(), digests: DIGEST_LIST.read(reader) }),
};

/** Stores records, and responds when they are stored. */
export const ASK_KEEP = defineRequest(1, RECORDS, { write: () => {}, read: () => true });
/** Returns the records of a group. */
export const ASK_READ = defineRequest(2, pair(ID, text(KEY_BYTES_MAX)), {
  write: writeRecords,
  read: readRecords,
});
/** Returns a {@link Survey}. The request has the caller's own `hasAllMs` and clock. */
export const ASK_SURVEY = defineRequest(
  3,
  {
    write(writer, { hasAllMs, clockMs }: Pick<Survey, "hasAllMs" | "clockMs">) {
      writer.varint(hasAllMs);
      writer.varint(clockMs);
    },
    read: (reader) => ({ hasAllMs: reader.varint(), clockMs: reader.varint() }),
  },
  { write: writeSurvey, read: readSurvey },
);
/** Returns the digests of a collection's branches, and which of them are whole. */
export const ASK_BRANCHES = defineRequest(4, ID, { write: writeBranches, read: readBranches });
/** Returns the digests of the leaves of each given branch. */
export const ASK_LEAVES = defineRequest(5, pair(ID, list(BRANCH, 1, FANOUT)), childDigests(FANOUT));
/** Returns the records that the caller lacks in some leaves, up to a given time of writing. The handler writes as many as fit. */
export const ASK_RECORDS = defineRequest(6, pair(ID, pair(VARINT, list(NAMED_LEAF, 4))), {
  write: (writer, write: (writer: ByteWriter) => void) => write(writer),
  read: readLeafAnswers,
});
/** Returns the digests of the twigs of each given leaf. */
export const ASK_TWIGS = defineRequest(
  8,
  pair(ID, list({ ...VARINT, read: readLeaf }, 1, LEAVES)),
  childDigests(TWIGS),
);
// Kind 9 is `ASK_TAKE` in offers.ts. The kinds 7 and 11 are unused.
/** Returns the {@link HeldStamps} of some groups. */
export const ASK_STAMPS = defineRequest(10, pair(ID, list(text(RECORD_KEY_BYTES_MAX), 1)), {
  write: writeHeldStamps,
  read: (reader, [, groups]) => readHeldStamps(reader, groups.length),
});
/** Returns the record of one key, if there is one. The group of a large set would not fit into a frame. */
export const ASK_RECORD = defineRequest(12, pair(ID, text(RECORD_KEY_BYTES_MAX)), {
  write: writeRecords,
  read: readRecords,
});

function text(bytesMax: number): Format<string> {
  return { write: (writer, value) => writer.latin1(value), read: (reader) => reader.latin1(bytesMax) };
}

function pair<First, Written, Read>(
  first: Format<First>,
  second: Format<Written, Read>,
): Format<readonly [First, Written], readonly [First, Read]> {
  return {
    write(writer, values) {
      first.write(writer, values[0]);
      second.write(writer, values[1]);
    },
    read: (reader) => [first.read(reader), second.read(reader)],
  };
}

function list<Item>(item: Format<Item>, itemBytesMin: number, countMax?: number): Format<readonly Item[]> {
  return {
    write(writer, items) {
      writer.varint(items.length);
      for (const each of items) item.write(writer, each);
    },
    read: (reader) => Array.from({ length: reader.count(itemBytesMin, countMax) }, () => item.read(reader)),
  };
}

/** A response with `count` digests for each requested range. */
function childDigests(
  count: number,
): RequestSpec<
  readonly [string, readonly number[]],
  (readonly [range: number, digests: Uint32Array])[],
  unknown,
  Uint32Array[]
>["response"] {
  return {
    write(writer, lists) {
      for (const digests of lists) writeDigests(writer, digests);
    },
    read: (reader, [, ranges]) => ranges.map((range) => [range, readDigests(reader, count)]),
  };
}

export function writeRecords(writer: ByteWriter, records: readonly KeyedRecord[]): void {
  const all = new RecordWriter(writer);
  for (const { id, key, record } of records) all.write(id, key, record);
}

function readRecords(reader: ByteReader): KeyedRecord[] {
  return readToEnd(reader, new RecordReader(reader));
}

/** Reads items until the frame ends. */
export function readToEnd<Item>(reader: ByteReader, item: Pick<Format<Item>, "read">): Item[] {
  const items: Item[] = [];
  while (reader.remaining > 0) items.push(item.read(reader));
  return items;
}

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
  /** @see Replica.syncedMs */
  readonly syncedMs: number;
  /** `Collection.latest` of each collection. */
  readonly latest: ReadonlyMap<string, HybridTime>;
}

/** The stamps that a write must exceed to replace the records of another replica. */
export interface HeldStamps {
  /** The hybrid clock of that replica. */
  readonly clockMs: number;
  /** The replica refuses older records, because of a drop or a purge. */
  readonly horizonMs: number;
  /** @see Collection.latest */
  readonly latest: HybridTime;
  /** In the order of the question. `stamp` is null without a record, and for counters and sets. @see Collection.isWhole */
  readonly groups: readonly { readonly stamp: Stamp | null; readonly isWhole: boolean }[];
}

/** Parts of a leaf: of twig 0 the lowest bit is set, and so on. */
export interface LeafParts {
  readonly leaf: number;
  readonly twigs: number;
}

/** Parts of a leaf, with the digests of the records that the caller has in them. */
export type NamedLeaf = LeafParts & { readonly digests: readonly Digest[] };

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

function writeDigest(writer: ByteWriter, [first, second]: Digest): void {
  writer.u32(first);
  writer.u32(second);
}

function readDigest(reader: ByteReader): Digest {
  return [reader.u32(), reader.u32()];
}

function writeDigests(writer: ByteWriter, digests: Uint32Array): void {
  for (const half of digests) writer.u32(half);
}

/** As many as a branch, or the root, has children, unless `count` says otherwise. */
function readDigests(reader: ByteReader, count = FANOUT): Uint32Array {
  const digests = new Uint32Array(2 * count);
  for (let half = 0; half < digests.length; half++) digests[half] = reader.u32();
  return digests;
}

function writeSurvey(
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
  writer.varint(syncedMs);
  for (const [id, time] of latest) {
    writer.latin1(id);
    writeTime(writer, time);
  }
}

/** Throws `WireError`, as all that read here. */
function readSurvey(reader: ByteReader): Survey {
  const clockMs = reader.varint();
  const hasAllMs = reader.varint();
  const floorMs = reader.varint();
  const roots = new Map<string, Digest>();
  for (let left = reader.count(9); left > 0; left--)
    roots.set(reader.latin1(ID_BYTES_MAX), readDigest(reader));
  const syncedMs = reader.varint();
  const latest = new Map<string, HybridTime>();
  while (reader.remaining > 0) latest.set(reader.latin1(ID_BYTES_MAX), readTime(reader));
  return { clockMs, hasAllMs, floorMs, roots, syncedMs, latest };
}

function writeHeldStamps(writer: ByteWriter, held: HeldStamps): void {
  writer.varint(held.clockMs);
  writer.varint(held.horizonMs);
  writeTime(writer, held.latest);
  for (const { stamp, isWhole } of held.groups) {
    writer.bool(isWhole);
    writer.bool(stamp !== null);
    if (stamp !== null) writeStamp(writer, stamp);
  }
}

/** `count`: the number of groups in the question. */
function readHeldStamps(reader: ByteReader, count: number): HeldStamps {
  const [clockMs, horizonMs, latest] = [reader.varint(), reader.varint(), readTime(reader)];
  const groups = Array.from({ length: count }, () => {
    const isWhole = reader.bool();
    return { isWhole, stamp: reader.bool() ? readStamp(reader) : null };
  });
  return { clockMs, horizonMs, latest, groups };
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

function writeBranches(writer: ByteWriter, collection: Collection | undefined): void {
  writeDigests(writer, (collection?.digests ?? NO_DIGESTS).branches);
  for (let branch = 0; branch < FANOUT; branch++) writer.bool(collection?.isWhole(branch) ?? false);
}

function readBranches(reader: ByteReader): BranchesAnswer {
  return { digests: readDigests(reader), isWhole: Array.from({ length: FANOUT }, () => reader.bool()) };
}

export function readBranch(reader: ByteReader): number {
  const branch = reader.varint();
  return branch < FANOUT ? branch : reader.fail("unknown branch");
}

function readLeaf(reader: ByteReader): number {
  const leaf = reader.varint();
  return leaf < LEAVES ? leaf : reader.fail("unknown leaf");
}

function readLeafAnswers(reader: ByteReader): readonly LeafAnswer[] {
  const answers: LeafAnswer[] = [];
  const all = new RecordReader(reader);
  while (reader.bool()) {
    const records: KeyedRecord[] = [];
    while (reader.bool()) records.push(all.read());
    const isComplete = reader.bool();
    const unknown = new Set(isComplete ? DIGEST_LIST.read(reader).map(digestNumber) : []);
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
