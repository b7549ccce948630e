/**
 * Fills the ends of segments. A record that does not fit the tail opens a new segment, which could leave half of the memory
 * unused. So the first inline bytes of that record move to the end of the previous segment, as fragments of a fixed size.
 *
 * Each fragment is a record of its own, so emptying a segment never moves more than that segment holds. The addresses in the
 * owning record are the source of truth. A fragment names its owner in place of a version, and a repair recomputes that.
 */
import { advance, BLOCK_HEADER_BYTES, Block, NONE, offsetOf, PAYLOAD_BYTES } from "./layout.ts";
import type { Memory } from "./memory.ts";
import * as records from "./record.ts";
import { EXTENDED, FRAGMENT_BYTES, HEADER_BYTES, ValueType } from "./record.ts";
import { type SegmentLog, segmentOf } from "./segment-log.ts";
import { copyWithin } from "./value-bytes.ts";

const FRAGMENT_RECORD_BYTES = HEADER_BYTES + FRAGMENT_BYTES;

/** The fragments of one stripe. All methods need its lock. */
export class Fragments {
  readonly #memory: Memory;
  readonly #log: SegmentLog;

  constructor(memory: Memory, log: SegmentLog) {
    this.#memory = memory;
    this.#log = log;
  }

  /** The record that a fragment belongs to. Any other record is its own owner. */
  ownerOf(record: number): number {
    const view = this.#memory.view(record);
    return records.isFragment(view, offsetOf(record)) ? records.versionOf(view, offsetOf(record)) : record;
  }

  /**
   * Commits a complete record, after moving as much of it as possible to the previous segment. `movedFrom`: its original if it
   * is being relocated, else none. That segment is being emptied and takes no fragments.
   */
  commitOwner(record: number, movedFrom: number): void {
    const view = this.#memory.view(record);
    const at = offsetOf(record);
    let size = records.sizeOf(view, at);
    if (size > FRAGMENT_RECORD_BYTES && record === advance(segmentOf(record), BLOCK_HEADER_BYTES)) {
      const previous = this.#memory.field(segmentOf(record), Block.OLDER);
      if (previous !== NONE && (movedFrom === NONE || previous !== segmentOf(movedFrom)))
        this.#splitOffFragments(record, previous);
      size = records.sizeOf(view, at);
    }
    this.#log.commit(record, size);
    for (let index = records.fragmentCountOf(view, at) - 1; index >= 0; index--)
      this.#setOwner(records.fragmentOf(view, at, index), record);
  }

  /** Replaces a fragment with its uncommitted copy. The address changes first, so an interruption wastes no room in the spare block. */
  replace(fragment: number, copy: number): void {
    const owner = this.ownerOf(fragment);
    const view = this.#memory.view(owner);
    const at = offsetOf(owner);
    records.setFragment(view, at, records.fragmentsOf(view, at).indexOf(fragment), copy);
    this.#log.commit(copy, FRAGMENT_RECORD_BYTES);
    this.#log.kill(fragment);
  }

  /** Marks the fragments of a dead record dead. */
  release(record: number): void {
    const view = this.#memory.view(record);
    const at = offsetOf(record);
    for (let index = records.fragmentCountOf(view, at) - 1; index >= 0; index--)
      this.#log.kill(records.fragmentOf(view, at, index));
  }

  /** Finishes an interrupted {@link Fragments.replace}, and removes those of `fragments` that no live record in `segments` owns. */
  repair(segments: readonly number[], fragments: readonly number[]): void {
    if (fragments.length === 0) return;
    const log = this.#log;
    for (const fragment of fragments) this.#setOwner(fragment, NONE);
    for (const segment of segments)
      log.eachLive(segment, (record) => {
        const view = this.#memory.view(record);
        if (records.isInline(view, offsetOf(record))) return;
        for (const fragment of records.fragmentsOf(view, offsetOf(record))) {
          if (fragment === log.endOf(segmentOf(fragment))) log.commit(fragment, FRAGMENT_RECORD_BYTES);
          this.#setOwner(fragment, record);
        }
      });
    for (const fragment of fragments) if (this.ownerOf(fragment) === NONE) log.kill(fragment);
  }

  #splitOffFragments(record: number, segment: number): void {
    const memory = this.#memory;
    const view = memory.view(record);
    const at = offsetOf(record);
    const end = at + records.sizeOf(view, at);
    const roomBytes = PAYLOAD_BYTES - memory.field(segment, Block.USED_BYTES);
    let from = records.inlineOf(view, at);
    const count = Math.floor(Math.min(roomBytes / FRAGMENT_RECORD_BYTES, (end - from) / FRAGMENT_BYTES));
    if (count === 0) return;
    const fragments = records.fragmentsOf(view, at);
    for (let left = count; left > 0; left--, from += FRAGMENT_BYTES)
      fragments.push(this.#append(segment, record, advance(record, from - at)));
    records.setExtension(view, at, records.capacityOf(view, at), records.extentsOf(view, at), fragments);
    records.setHeader(
      view,
      at,
      records.keyLengthOf(view, at),
      records.flagsOf(view, at) | EXTENDED,
      records.typeOf(view, at),
    );
    memory.bytes(record).copyWithin(records.inlineOf(view, at), from, end);
  }

  #append(segment: number, owner: number, source: number): number {
    const fragment = this.#log.endOf(segment);
    records.setHeader(this.#memory.view(fragment), offsetOf(fragment), 0, 0, ValueType.BYTES);
    this.#setOwner(fragment, owner);
    copyWithin(this.#memory, source, advance(fragment, HEADER_BYTES), FRAGMENT_BYTES);
    this.#log.commit(fragment, FRAGMENT_RECORD_BYTES);
    return fragment;
  }

  #setOwner(fragment: number, owner: number): void {
    records.setLengthAndVersion(this.#memory.view(fragment), offsetOf(fragment), FRAGMENT_BYTES, owner);
  }
}
