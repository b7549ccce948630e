/**
 * The changes of a log entry that are too large for the backlog, such as the renaming of a large key. Its values are kept as frozen copies,
 * which share their pages with the shard, and are encoded piece by piece while the automatic backup reads them.
 *
 * The values travel first, in frames like those of a snapshot. The frame of the entry follows, and has empty strings in their place.
 */
import { Buffer } from "node:buffer";
import { ByteWriter } from "../../../foundation/encoding/byte-writer.ts";
import { WireError } from "../../../foundation/encoding/wire-error.ts";
import type { SetRecord } from "../../../storage/shard/changes/change-record.ts";
import { type RecordBody, recordParts, writeRecords } from "../../../storage/shard/changes/record-codec.ts";
import { collectionKindOf, type StoredValue } from "../../../storage/store/value-table.ts";
import { endFrame, FRAME_KINDS, kindOfFrame } from "../format/change-frame.ts";
import {
  beginEntryFrame,
  type EntryFrame,
  type EntryHead,
  readEntryFrame,
  writeGroupTag,
} from "../format/entry-frame.ts";

/** The time that a backup has to read a large entry. */
export const LARGE_ENTRY_KEEP_MS = 120_000;
/**
 * The amount of a large entry that is encoded, sent or copied in one turn. Longer turns would make the writer of the backup count as a
 * slow member. It would lose its leadership, and its successor would begin the entry again.
 */
export const PART_BYTES = 256 * 1024;
/**
 * The number of read positions that are remembered. Two backup chains read at once during a full backup, and an interrupted
 * reader leaves its position behind.
 */
const READINGS_MAX = 4;

/** A `set` record whose value is sent separately from the frame of its entry. */
export interface DeferredRecord {
  readonly record: RecordBody;
  /** The approximate size of this record and all deferred ones before it. */
  readonly totalBytes: number;
}

interface Reading {
  readonly frames: Iterator<Uint8Array, void>;
  /** The unsent end of the current frame, and its position among the bytes of all frames. */
  rest: Uint8Array;
  position: number;
}

/** Holds a large entry on the sending node, and encodes it as it is read. */
export class LargeEntry {
  /** The approximate size of all frames of the entry. */
  readonly bytes: number;
  readonly #head: EntryHead;
  readonly #frame: Uint8Array;
  readonly #deferred: readonly DeferredRecord[];
  #readings: Reading[] = [];

  /** The constructor copies `frame`, so the caller may reuse its buffer. */
  constructor(head: EntryHead, frame: Uint8Array, deferred: readonly DeferredRecord[]) {
    this.bytes = frame.length + (deferred.at(-1)?.totalBytes ?? 0);
    this.#head = head;
    this.#frame = new Uint8Array(frame);
    this.#deferred = deferred;
  }

  /** Returns up to `bytesMax` of its frames from `start`. Returns null unless `start` is 0 or the end of a recent read. */
  read(start: number, bytesMax: number): Uint8Array | null {
    const reading =
      start === 0
        ? { frames: this.#frames(), rest: new Uint8Array(0), position: 0 }
        : this.#readings.find(({ position }) => position === start);
    if (reading === undefined) return null;
    this.#readings = [reading, ...this.#readings.filter((other) => other !== reading)].slice(0, READINGS_MAX);
    const pieces: Uint8Array[] = [];
    while (reading.position < start + bytesMax) {
      const rest = reading.rest.length > 0 ? reading.rest : reading.frames.next().value;
      if (rest === undefined) break;
      const piece = rest.subarray(0, start + bytesMax - reading.position);
      pieces.push(piece);
      reading.rest = rest.subarray(piece.length);
      reading.position += piece.length;
    }
    return Buffer.concat(pieces);
  }

  *#frames(): Generator<Uint8Array, void> {
    for (const { record } of this.#deferred)
      for (const part of recordParts(record, PART_BYTES)) {
        const writer = new ByteWriter();
        const start = beginEntryFrame(writer, FRAME_KINDS.snapshot, this.#head);
        writeGroupTag(writer, null);
        writeRecords(writer, [part]);
        endFrame(writer, start);
        yield writer.view();
      }
    yield this.#frame;
  }
}

/** Reassembles large entries on the receiving node, from the frames that one node sends for one shard. */
export class EntryAssembler {
  /** The size of the received value frames whose entry has not arrived yet. */
  bytes = 0;
  #sets: SetRecord[] = [];

  /** Returns the entry that `frame` completes, or null. Throws `WireError`. */
  take(frame: Uint8Array): EntryFrame | null {
    if (kindOfFrame(frame) !== FRAME_KINDS.snapshot) return this.#complete(readEntryFrame(frame));
    const part = readEntryFrame(frame, FRAME_KINDS.snapshot).groups[0]?.records[0];
    const kind = part?.type === "more" ? collectionKindOf(part.value) : null;
    const begun = this.#sets.at(-1)?.value;
    if (part?.type === "set") this.#sets.push(part);
    else if (part?.type === "more" && kind?.is(begun)) kind.join(begun, part.value);
    else throw new WireError("a part of a large entry continues no value", 0);
    this.bytes += frame.length;
    return null;
  }

  #complete(entry: EntryFrame): EntryFrame {
    if (this.bytes === 0) return entry;
    const nameOf = ({ version, key }: SetRecord): string => `${version} ${key}`;
    const values = new Map<string, StoredValue>(this.#sets.map((set) => [nameOf(set), set.value]));
    const groups = entry.groups.map(({ tag, records }) => ({
      tag,
      records: records.map((record) =>
        record.type === "set" ? { ...record, value: values.get(nameOf(record)) ?? record.value } : record,
      ),
    }));
    const bytes = entry.bytes + this.bytes;
    this.bytes = 0;
    this.#sets = [];
    return { ...entry, groups, bytes };
  }
}
