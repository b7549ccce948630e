/**
 * Attributes the death of a process to a log entry. While a node replays what its disk held at start, it overwrites a small mark before
 * each entry; a mark that the next start finds counts as one death at that entry. Entries that arrive later are not marked, so the normal
 * write path does no I/O here. A fatal entry is on disk before it is applied, so the next start replays it.
 *
 * The mark is not synced: the page cache outlives a process. A stale or torn mark adds at most one death, and one quarantines nothing.
 *
 *   mark:    u32 CRC-32 | varint bytes | varint group | varint index | signed step | varint skips    (at 0)
 *   deaths:  u32 CRC-32 | varint bytes | environment | (group, index, step, skips, count)*           (at MARK_BYTES)
 */
import type { GroupId } from "../../../foundation/base/ids.ts";
import { ByteReader } from "../../../foundation/encoding/byte-reader.ts";
import { ByteWriter } from "../../../foundation/encoding/byte-writer.ts";
import { crc32 } from "../../../foundation/encoding/crc32.ts";
import { WireError } from "../../../foundation/encoding/wire-error.ts";
import type { JournalFile } from "../../log-store/log-store.ts";

const MARK_BYTES = 64;
const NO_MARK = new Uint8Array(MARK_BYTES);
/** The maximum number of crash records. The oldest are dropped first. */
const DEATHS_MAX = 2_048;

/** The log entry and step that a process was applying. */
export interface ApplyMark {
  readonly group: number;
  readonly index: number;
  readonly step: number;
  /** The number of skip records in force for the entry. The count of crashes restarts when this number changes. */
  readonly skips: number;
}

export interface Death extends ApplyMark {
  readonly count: number;
}

export class ApplyJournal {
  readonly #file: JournalFile;
  readonly #body = new ByteWriter(MARK_BYTES);
  readonly #framed = new ByteWriter(MARK_BYTES);
  #deaths: Death[] = [];
  #isMarked = false;

  /** Counts the mark that the previous process left. Deaths in another environment are forgotten, so that the entry is tried again. */
  constructor(file: JournalFile) {
    this.#file = file;
    const content = file.read();
    const stored = unframe(content.subarray(MARK_BYTES), readDeaths);
    const isSame = stored?.environment === file.environment;
    if (isSame) this.#deaths = stored.deaths;
    const mark = unframe(content.subarray(0, MARK_BYTES), readMark);
    if (mark !== null && (isSame || stored === null)) this.#count(mark);
    if (mark !== null || (stored !== null && !isSame)) this.#save();
  }

  deathsIn(group: GroupId): readonly Death[] {
    return this.#deaths.filter((death) => death.group === group);
  }

  mark(mark: ApplyMark): void {
    this.#body.reset();
    writeMark(this.#body, mark);
    this.#file.write(this.#frame(), 0);
    this.#isMarked = true;
  }

  /** Removes the mark, because no entry is being applied. */
  clear(): void {
    if (!this.#isMarked) return;
    this.#isMarked = false;
    this.#file.write(NO_MARK, 0);
  }

  forget(group: GroupId, isOver: (index: number) => boolean): void {
    const kept = this.#deaths.filter((death) => death.group !== group || !isOver(death.index));
    if (kept.length === this.#deaths.length) return;
    this.#deaths = kept;
    this.#save();
  }

  close(): void {
    this.#file.close();
  }

  #count(mark: ApplyMark): void {
    const before = this.#deaths.find(({ group, index }) => group === mark.group && index === mark.index);
    const count = before?.skips === mark.skips ? before.count + 1 : 1;
    this.#deaths = [...this.#deaths.filter((death) => death !== before), { ...mark, count }].slice(
      -DEATHS_MAX,
    );
  }

  /** Stores the crash counts. The mark is cleared first, so that an interrupted save never counts it twice. */
  #save(): void {
    this.#isMarked = false;
    this.#file.write(NO_MARK, 0);
    this.#body.reset();
    this.#body.utf8(this.#file.environment);
    for (const death of this.#deaths) {
      writeMark(this.#body, death);
      this.#body.varint(death.count);
    }
    this.#file.write(this.#frame(), MARK_BYTES);
    this.#file.sync();
  }

  #frame(): Uint8Array {
    const body = this.#body.view();
    this.#framed.reset();
    this.#framed.u32(crc32(body));
    this.#framed.bytes(body);
    return this.#framed.view();
  }
}

function writeMark(writer: ByteWriter, { group, index, step, skips }: ApplyMark): void {
  writer.varint(group);
  writer.varint(index);
  writer.signed(step);
  writer.varint(skips);
}

function readMark(reader: ByteReader): ApplyMark {
  return { group: reader.varint(), index: reader.varint(), step: reader.signed(), skips: reader.varint() };
}

function readDeaths(reader: ByteReader): { readonly environment: string; readonly deaths: Death[] } {
  const environment = reader.utf8();
  const deaths: Death[] = [];
  while (reader.remaining > 0) deaths.push({ ...readMark(reader), count: reader.varint() });
  return { environment, deaths };
}

/** Decodes a checksummed frame. Returns null if the frame is absent or incomplete. */
function unframe<Content>(bytes: Uint8Array, read: (reader: ByteReader) => Content): Content | null {
  try {
    const reader = new ByteReader(bytes);
    const sum = reader.u32();
    const body = reader.bytes();
    return body.length > 0 && crc32(body) === sum ? read(new ByteReader(body)) : null;
  } catch (error) {
    if (error instanceof WireError) return null;
    throw error;
  }
}
