/**
 * The section of one shard in a backup, read from a snapshot of its machine while the machine goes on applying.
 *
 * The snapshot stands still: a leader that is deposed meanwhile, a replica that is removed or overwritten by an installed
 * snapshot change nothing of it. So once begun it only ends early when its node or its reader does.
 */
import type { ClusterId, ShardId } from "../../foundation/base/ids.ts";
import type { BulkSource } from "../../network/transport/bulk-stream.ts";
import type { CacheMachine } from "../../storage/shard/cache-machine.ts";
import type {
  SnapshotEntry,
  SnapshotMore,
  SnapshotRecord,
} from "../../storage/shard/snapshot/snapshot-record.ts";
import type { ShardSnapshotSource } from "../../storage/shard/snapshot/snapshot-source.ts";
import { type Collection, collectionKindOf } from "../../storage/store/value-table.ts";
import {
  BackupEntriesWriter,
  type BackupEntry,
  BLOCK_BYTES_AIM,
  backupEntryBytes,
  encodeBackupBegin,
  encodeBackupBlock,
  encodeBackupShardEnd,
} from "./format/backup-codec.ts";
import { packLibraries } from "./format/backup-libraries.ts";

/** All shards know the same libraries of functions: this one tells them. */
const SHARD_WITH_LIBRARIES = 0;

export interface BackupMoment {
  readonly clusterId: ClusterId;
  /** The leader's estimate of machine time: what has expired by now is left out, other times to live count from here. */
  readonly machineNowMs: number;
  readonly wallMs: number;
}

/** One running backup of a shard. Close it, or read it to its end: until then it costs every change a look. */
export class BackupSource implements BulkSource {
  /** @see ShardState.splitCount */
  readonly splitCount: number;
  readonly #shard: ShardId;
  readonly #snapshot: ShardSnapshotSource;
  readonly #machineNowMs: number;
  readonly #block = new BackupEntriesWriter();
  /** Texts that have no block yet. */
  #libraries: string[] = [];
  /** The present frame, and how much of it has been handed out. */
  #frame: Uint8Array;
  #sent = 0;
  #blocks = 0;
  #entries = 0;
  #bytes = 0;
  #ended = false;
  /** The collection that came last, of which more may follow: how many members came. null: it has expired, or was none. */
  #collection: { readonly key: string; readonly remainingMs: number | null; from: number } | null = null;

  /** Begins at this very moment: call it in the turn in which the read barrier was granted. */
  constructor(shard: ShardId, cache: CacheMachine, { clusterId, machineNowMs, wallMs }: BackupMoment) {
    this.splitCount = cache.splitter.count;
    this.#shard = shard;
    this.#machineNowMs = machineNowMs;
    this.#frame = encodeBackupBegin({
      clusterId,
      shard,
      appliedIndex: cache.appliedIndex,
      revision: cache.revision,
      takenAtMs: wallMs,
    });
    this.#snapshot = cache.beginSnapshot("plain");
  }

  next(bytesMax: number): Uint8Array | null {
    if (this.#sent === this.#frame.length) {
      if (this.#ended) return null;
      this.#frame = this.#nextFrame();
      this.#sent = 0;
    }
    const piece = this.#frame.subarray(this.#sent, this.#sent + bytesMax);
    this.#sent += piece.length;
    return piece;
  }

  /** Lets go of what the snapshot pins. Idempotent. */
  close(): void {
    this.#snapshot.close();
    this.#ended = true;
  }

  #nextFrame(): Uint8Array {
    if (!this.#block.isEmpty) return this.#packBlock();
    for (;;) {
      const chunk = this.#snapshot.next(BLOCK_BYTES_AIM);
      if (chunk === null) break;
      for (const record of chunk.records) this.#take(record);
      if (this.#libraries.length > 0) return this.#packLibraries();
      if (!this.#block.isEmpty) return this.#packBlock();
    }
    this.#ended = true;
    const { blocks, entries, bytes } = { blocks: this.#blocks, entries: this.#entries, bytes: this.#bytes };
    return encodeBackupShardEnd({ shard: this.#shard, blocks, entries, bytes });
  }

  #take(record: SnapshotRecord): void {
    // Sessions belong to the cluster that opened them; a restored key is written by new ones.
    if (record.type === "entry") this.#takeEntry(record);
    else if (record.type === "more") this.#takeMore(record);
    else if (record.type === "library" && this.#shard === SHARD_WITH_LIBRARIES)
      this.#libraries.push(record.source);
  }

  #takeEntry({ key, value, expiresAtMs }: SnapshotEntry): void {
    const remainingMs = expiresAtMs === null ? null : Math.ceil(expiresAtMs - this.#machineNowMs);
    this.#collection = null;
    if (remainingMs !== null && remainingMs < 1) return;
    this.#add({ key, value, remainingMs });
    this.#entries++;
    if (typeof value !== "string") this.#collection = { key, from: sizeOf(value), remainingMs };
  }

  #takeMore({ value }: SnapshotMore): void {
    if (this.#collection === null) return;
    this.#add({ ...this.#collection, value });
    this.#collection.from += sizeOf(value);
  }

  #add(entry: BackupEntry): void {
    this.#block.add(entry);
    this.#bytes += backupEntryBytes(entry);
  }

  #packLibraries(): Uint8Array {
    const packed = packLibraries(this.#libraries);
    this.#libraries = [];
    const place = { shard: this.#shard, sequence: this.#blocks++, entries: 0 };
    return encodeBackupBlock({ ...place, holdsLibraries: true, packed });
  }

  #packBlock(): Uint8Array {
    const { count: entries, continues } = this.#block;
    const packed = this.#block.pack();
    return encodeBackupBlock({ shard: this.#shard, sequence: this.#blocks++, entries, continues, packed });
  }
}

function sizeOf(value: Collection): number {
  return collectionKindOf(value).sizeOf(value);
}
