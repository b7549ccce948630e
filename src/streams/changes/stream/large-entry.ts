/**
 * The changes of a log entry that are too large for the backlog, such as the renaming of a large key. Its values are kept as frozen copies,
 * which share their pages with the shard, and are encoded piece by piece while the automatic backup reads them.
 *
 * The values travel first, as *parts*: frames like those of a snapshot. The frame of the entry follows, and has empty strings in their
 * place. @see entry-parts.ts
 */
import { Buffer } from "node:buffer";
import { ByteWriter } from "../../../foundation/encoding/byte-writer.ts";
import { type RecordBody, recordParts, writeRecords } from "../../../storage/shard/changes/record-codec.ts";
import { endFrame, FRAME_KINDS } from "../format/change-frame.ts";
import { beginEntryFrame, type EntryHead, writeGroupTag } from "../format/entry-frame.ts";

/** A large entry is dropped when a period of this length has passed in which no backup has read it. */
export const LARGE_ENTRY_KEEP_MS = 120_000;
/**
 * The amount of a large entry that is encoded, sent or copied in one turn. Longer turns would make the writer of the backup count as a
 * slow member.
 */
export const PART_BYTES = 256 * 1024;
/**
 * The number of read positions that are remembered. Two backup chains read at once during a full backup, and an interrupted
 * reader leaves its position behind.
 */
const READINGS_MAX = 4;
/** The parts that one read passes over. Those of a collection take time even if they are not encoded. */
const SKIPPED_PARTS_MAX = 16;

/** A `set` record whose value is sent separately from the frame of its entry. */
export interface DeferredRecord {
  readonly record: RecordBody;
  /** The approximate size of this record and all deferred ones before it. */
  readonly totalBytes: number;
}

interface Reading {
  readonly skipParts: number;
  /** An empty array stands for a pause. */
  readonly frames: Iterator<Uint8Array, void>;
  /** The unsent end of the current frame, and its position among the bytes of all frames. */
  rest: Uint8Array;
  position: number;
}

/** Holds a large entry on the sending node, and encodes it as it is read. */
export class LargeEntry {
  /** The approximate size of all frames of the entry. */
  readonly bytes: number;
  /** Set by each read, and reset by the backlog. */
  wasRead = false;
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

  /**
   * Returns up to `bytesMax` of the frames that follow the first `skipParts` parts, from their byte `start` on. The result is empty while
   * parts are still being skipped. Returns null unless `start` is 0 or the end of a recent read.
   */
  read(skipParts: number, start: number, bytesMax: number): Uint8Array | null {
    let reading = this.#readings.find((each) => each.skipParts === skipParts && each.position === start);
    if (reading === undefined && start > 0) return null;
    reading ??= { skipParts, frames: this.#frames(skipParts), rest: new Uint8Array(0), position: 0 };
    this.wasRead = true;
    this.#readings = [reading, ...this.#readings.filter((other) => other !== reading)].slice(0, READINGS_MAX);
    const pieces: Uint8Array[] = [];
    while (reading.position < start + bytesMax) {
      const rest = reading.rest.length > 0 ? reading.rest : reading.frames.next().value;
      if (rest === undefined || rest.length === 0) break;
      const piece = rest.subarray(0, start + bytesMax - reading.position);
      pieces.push(piece);
      reading.rest = rest.subarray(piece.length);
      reading.position += piece.length;
    }
    return Buffer.concat(pieces);
  }

  *#frames(skipParts: number): Generator<Uint8Array, void> {
    let skipped = 0;
    for (const { record } of this.#deferred)
      for (const part of recordParts(record, PART_BYTES)) {
        if (skipped < skipParts) {
          if (++skipped % SKIPPED_PARTS_MAX === 0) yield new Uint8Array(0);
          continue;
        }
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
