/**
 * The receiving side of large entries. A consumer gets their parts as they arrive, before the commit that they belong to, so it can store
 * them one by one. A transfer continues after the last part that the consumer has, from any replica. @see large-entry.ts
 */
import type { ShardId } from "../../../foundation/base/ids.ts";
import { WireError } from "../../../foundation/encoding/wire-error.ts";
import type { ChangeRecord, SetRecord } from "../../../storage/shard/changes/change-record.ts";
import { collectionKindOf } from "../../../storage/store/value-table.ts";
import { checksumOfFrame, FRAME_KINDS, kindOfFrame, openFrame } from "../format/change-frame.ts";
import { readEntryFrame } from "../format/entry-frame.ts";
import { INHERITED, type Position } from "./position.ts";
import type { EntryPart, PartsProgress, StreamBatch } from "./stream-batch.ts";

/** Unchecked: `frame` may be damaged. */
export function isPartFrame(frame: Uint8Array): boolean {
  return kindOfFrame(frame) === FRAME_KINDS.snapshot;
}

/** Whether `position` includes the entry of `shard` at `sequence`. */
export function includesEntry({ shards }: Position, shard: ShardId, sequence: number): boolean {
  const mark = shards[shard] ?? null;
  return mark !== null && mark !== INHERITED && mark.sequence >= sequence;
}

/**
 * Counts the parts that arrive for one shard. An interrupted transfer continues with the last part that has arrived, which is received
 * again and compared, because another replica may cut the values differently.
 */
export class PartsReceiver {
  /** What to ask for: the parts that the current transfer leaves out, and the bytes of the parts that it has brought. */
  skipParts = 0;
  bytes = 0;
  readonly #shard: ShardId;
  #progress: PartsProgress | null;
  #expectsRepetition = false;

  constructor(shard: ShardId, progress: PartsProgress | null) {
    this.#shard = shard;
    this.#progress = progress;
  }

  /** Begins a transfer of the entry that follows the sequence `after`. */
  begin(after: number): void {
    this.#expectsRepetition = this.#progress?.after === after;
    this.skipParts = this.#expectsRepetition ? (this.#progress as PartsProgress).count - 1 : 0;
    this.bytes = 0;
  }

  /**
   * Takes the next frame of the transfer, and returns it if it is a new part. `entry`: it ends the entry. `mismatch`: the transfer does not
   * continue the earlier parts, and must begin again. Throws `WireError`.
   */
  take(frame: Uint8Array, after: number): EntryPart | "repeated" | "entry" | "mismatch" {
    const checksum = checksumOfFrame(frame);
    if (this.#expectsRepetition) {
      this.#expectsRepetition = false;
      this.bytes = frame.length;
      if (isPartFrame(frame) && checksum === this.#progress?.checksum) return "repeated";
      this.#progress = null;
      return "mismatch";
    }
    if (!isPartFrame(frame)) return "entry";
    openFrame(frame);
    const count = this.#progress?.after === after ? this.#progress.count + 1 : 1;
    this.#progress = { shard: this.#shard, after, count, checksum };
    this.bytes += frame.length;
    return { frame, progress: this.#progress };
  }
}

/** Joins parts, and puts their values into the commits that follow. */
export class EntryAssembler {
  readonly #sets = new Map<string, SetRecord>();
  /** By shard, the record that further parts continue. */
  readonly #open = new Map<ShardId, SetRecord>();

  get isEmpty(): boolean {
    return this.#sets.size === 0;
  }

  /** Throws `WireError`. */
  add(frame: Uint8Array): void {
    const { shard, sequence, groups } = readEntryFrame(frame, FRAME_KINDS.snapshot);
    const part = groups[0]?.records[0];
    if (part?.type === "set") {
      this.#sets.set(nameOf(part), part);
      this.#open.set(shard, part);
      return;
    }
    const open = this.#open.get(shard);
    const isContinued = part?.type === "more" && open?.sequence === sequence && open.key === part.key;
    const kind = isContinued ? collectionKindOf(part.value) : null;
    if (!isContinued || !kind?.is(open.value))
      throw new WireError("a part of a large entry continues no value", 0);
    kind.join(open.value, part.value);
  }

  /** Returns `batch` with its values, and forgets those of the entries that its position has passed. */
  complete(batch: StreamBatch): StreamBatch {
    if (this.isEmpty) return batch;
    const filled = (record: ChangeRecord): ChangeRecord =>
      record.type === "set" && record.value === "" ? (this.#sets.get(nameOf(record)) ?? record) : record;
    const events = batch.events.map((event) =>
      event.type === "commit" ? { ...event, records: event.records.map(filled) } : event,
    );
    for (const sets of [this.#sets, this.#open] as Map<unknown, SetRecord>[])
      for (const [name, { shard, sequence }] of sets)
        if (includesEntry(batch.position, shard, sequence)) sets.delete(name);
    return { ...batch, events };
  }
}

function nameOf({ shard, sequence, version, key }: SetRecord): string {
  return `${shard} ${sequence} ${version} ${key}`;
}
