/** The snapshot of one shard for one consumer, as frames of records. It does not change while the replica goes on applying entries. */

import { ByteWriter } from "../../../foundation/encoding/byte-writer.ts";
import { type ChangeRecord, LEASED_EXPIRY_MS } from "../../../storage/shard/changes/change-record.ts";
import { type Attachment, attachmentOf } from "../../../storage/shard/locks/lease-records.ts";
import type { SnapshotRecord } from "../../../storage/shard/snapshot/snapshot-record.ts";
import type { ShardSnapshotSource } from "../../../storage/shard/snapshot/snapshot-source.ts";
import { FRAME_KINDS } from "../format/change-frame.ts";
import { type EntryHead, writeEntryFrame } from "../format/entry-frame.ts";
import type { RecordFilter } from "./record-filter.ts";

/** Encoding one slice takes less than a millisecond. */
const SLICE_BYTES = 64 * 1024;

export interface SnapshotDeps {
  /** The shard's snapshot, in the `plain` form. */
  readonly source: ShardSnapshotSource;
  /** Returns the present accounted size of the replica, or null once it is closed. Only {@link ServedSnapshot.formerBytes} needs it. */
  readonly shardBytes?: () => number | null;
  readonly head: EntryHead;
  /** Milliseconds since 1970 at machine time 0. */
  readonly epochMs: number;
  readonly filter: RecordFilter | null;
}

export class ServedSnapshot {
  sentBytes = 0;
  readonly #deps: SnapshotDeps;
  readonly #startBytes: number;
  readonly #writer = new ByteWriter();
  /** Libraries come before keys, and are sent as one record. null once that has happened. */
  #libraries: string[] | null = [];
  /** The keys that end with a lease. Leases come before keys. */
  readonly #leased = new Set<Attachment>();
  #lastKey = "";
  #isComplete = false;

  constructor(deps: SnapshotDeps) {
    this.#deps = deps;
    this.#startBytes = deps.shardBytes?.() ?? 0;
  }

  /** The memory that the former values of changed keys add. Those of deleted keys take no more than they did before. */
  get formerBytes(): number {
    const { source, shardBytes } = this.#deps;
    const bytes = shardBytes?.() ?? null;
    // Only this snapshot keeps a closed replica in memory.
    if (bytes === null) return source.copiedBytes + this.#startBytes;
    return Math.max(0, source.copiedBytes - Math.max(0, this.#startBytes - bytes));
  }

  /** Bytes that are encoded and not taken yet. */
  get readyBytes(): number {
    return this.#writer.length;
  }

  /** Encodes one more slice. Returns false if there is none. */
  advance(): boolean {
    const { source, head, filter } = this.#deps;
    const chunk = this.#isComplete ? null : source.next(SLICE_BYTES);
    if (chunk === null) return false;
    const all: ChangeRecord[] = [];
    for (const record of chunk.records) this.#convert(record, all);
    const records = filter?.(all) ?? all;
    if (records.length > 0)
      writeEntryFrame(this.#writer, FRAME_KINDS.snapshot, head, [{ tag: null, records }]);
    return true;
  }

  /** Up to `bytesMax` of the encoded bytes, cut anywhere; null at the end of the snapshot. */
  take(bytesMax: number): Uint8Array | null {
    if (this.#isComplete && this.readyBytes === 0) return null;
    const ready = this.#writer.take();
    this.#writer.raw(ready.subarray(bytesMax));
    this.sentBytes += Math.min(ready.length, bytesMax);
    return ready.subarray(0, bytesMax);
  }

  close(): void {
    this.#deps.source.close();
  }

  #convert(record: SnapshotRecord, to: ChangeRecord[]): void {
    const { shard, sequence } = this.#deps.head;
    if (record.type === "placement") to.push({ ...record, shard, sequence });
    if (record.type === "library") this.#libraries?.push(record.source);
    if (record.type === "lease") for (const each of record.attachments) this.#leased.add(each);
    if (record.type === "more")
      to.push({ type: "more", shard, sequence, key: this.#lastKey, value: record.value });
    if (record.type !== "entry" && record.type !== "end") return;
    if (this.#libraries?.length) to.push({ type: "libraries", shard, sequence, sources: this.#libraries });
    this.#libraries = null;
    if (record.type === "end") {
      this.#isComplete = true;
      return;
    }
    const { key, value, version, momentMs } = record;
    const neverMs =
      this.#leased.size > 0 && this.#leased.has(attachmentOf(key, version)) ? LEASED_EXPIRY_MS : 0;
    // Expired keys are included: the records that follow remove them.
    const expiresAtMs =
      record.expiresAtMs === null ? neverMs : (momentMs ?? this.#wallMsOf(record.expiresAtMs));
    to.push({ type: "set", shard, sequence, key, version, expiresAtMs, value });
    this.#lastKey = key;
  }

  #wallMsOf(machineMs: number): number {
    return Math.min(Math.max(1, Math.round(machineMs + this.#deps.epochMs)), Number.MAX_SAFE_INTEGER);
  }
}
