/** Appends the cluster's changes to one chain, until it is closed or fails. After a failure a new writer continues from the store. */

import { Buffer } from "node:buffer";
import { CremaError } from "../../../foundation/base/errors.ts";
import { isNewer } from "../../../keyspaces/crdt/lww-map.ts";
import type { KeyedRecord } from "../../../keyspaces/eventual/replica.ts";
import { encodeLargeBatch, isLargeBatch } from "../../changes/stream/batch-codec.ts";
import type { ChangeStream } from "../../changes/stream/change-stream.ts";
import { includesEntry } from "../../changes/stream/entry-parts.ts";
import { LARGE_ENTRY_KEEP_MS, PART_BYTES } from "../../changes/stream/large-entry.ts";
import type { Position } from "../../changes/stream/position.ts";
import type { PartsProgress, StreamBatch } from "../../changes/stream/stream-batch.ts";
import { type BackupNode, HEARTBEAT_MS, nextBatch, readUntilConsistent, settingsOf } from "../cut.ts";
import { readEventual } from "../eventual-pages.ts";
import { encodeItem, eventualItems, type HistoryItem } from "../history/history-item.ts";
import { HistoryDamage } from "../history/restore-point.ts";
import { CLOCK_SKEW_MS, EMPTY_TIMELINE, type Timeline, timelineAfter } from "../history/timeline.ts";
import type { BackupTarget, Spool } from "../object-store.ts";
import { type ChainProgress, readProgress } from "./chain-records.ts";
import type { Tail } from "./claims.ts";
import { type Chain, folderOf, listPath, type Segment, segmentAfter } from "./layout.ts";
import { BYTES_PER_MS, costOf, type DataCost, type DataSample, SEGMENT_MS } from "./restore-cost.ts";
import { lastBatch } from "./segments.ts";
import { SpoolLimit } from "./spool-limit.ts";
import { LARGE_BYTES, SEGMENT_BYTES_MIN, type Uploads } from "./uploads.ts";

export interface WriterDeps {
  readonly node: BackupNode;
  readonly store: BackupTarget;
  readonly uploads: Uploads;
  readonly dataCost: DataCost;
}

/** A segment that is not stored yet. */
interface Draft {
  /** The timeline of the chain, including this segment. */
  readonly timeline: Timeline;
  readonly parts: readonly PartsProgress[];
  readonly costMs: number;
}

/** An idle cluster still writes this often, which moves its latest restorable time on. */
const IDLE_MS = 60_000;
/** How long the stream gathers changes into a batch. Larger batches compress better. */
const BATCH_DELAY_MS = 100;
/** The number of recent segments for which `asOfBefore` knows the time. */
const TIMED_SEGMENTS_MAX = 4_096;

/** The writer of one chain. Its times are on the monotonic clock unless stated otherwise. */
export class ChainWriter {
  readonly chain: Chain;
  readonly name: string;
  /** The chain has every write acknowledged before this time; null: it is not known yet. */
  asOfMs: number | null = null;
  /** The wall clock is no longer that of the chain's times, so a new chain should begin. */
  hasClockStepped = false;
  /** Counts the segments with changes, as opposed to those that only move the time on. */
  changes = 0;
  /** False if an earlier release has written to the chain, so that its timeline and cost are unknown. */
  hasProgress = true;
  timeline = EMPTY_TIMELINE;
  /** The latest segment is large enough for the store's speed to matter. */
  isBusy = false;
  readonly #uploads: Uploads;
  readonly #spoolLimit: SpoolLimit;
  readonly #node: BackupNode;
  readonly #store: BackupTarget;
  readonly #openedAtMs: number;
  readonly #confirm: () => Promise<void>;
  readonly #stopListening: () => void;
  readonly #wallOffsetMs: number;
  /** By sequence, {@link asOfMs} without that segment. */
  readonly #asOfBefore = new Map<number, number | null>();
  /** Eventual records that have changed since the last batch. */
  #changed = new Map<string, KeyedRecord>();
  /** @see ChainProgress.parts */
  #parts: readonly PartsProgress[] = [];
  #stream: ChangeStream | null = null;
  #last: Segment | null = null;
  #frames: Uint8Array[] = [];
  #bytes = 0;
  /** The costs of the stored segments, of the one that is being stored, and of the frames after it. */
  #storedCostMs = 0;
  #sentCostMs = 0;
  #framesCostMs = 0;
  /** The costs of everything that this writer has read. They give the share of a full backup that is data rather than changes. */
  readonly #read = { dataMs: 0, changesMs: 0, bytes: 0 };
  /** Holds the rest of a full backup until {@link complete}. */
  #spooled: { readonly spool: Spool; readonly drafts: Draft[] } | null = null;
  /** {@link asOfMs} on the wall clock. */
  #untilMs = 0;
  /** Something was added after the last stored consistent batch. */
  #isDirty = false;
  #settingsVersion = -1;
  #wantedCut = 0;
  #storedCut = 0;
  /** The shards whose snapshots have begun in the full backup. */
  readonly #begun = new Set<number>();
  #isFollowing = false;
  #isClosed = false;

  /** `confirm` rejects if a later writer may have missed what was stored. */
  constructor(deps: WriterDeps, chain: Chain, name: string, confirm: () => Promise<void>) {
    const { node, store } = deps;
    this.#uploads = deps.uploads;
    this.#spoolLimit = new SpoolLimit(() => deps.dataCost.dataBytes());
    this.#node = node;
    this.#store = store;
    this.#openedAtMs = node.clock.nowMs();
    this.#confirm = confirm;
    this.#wallOffsetMs = node.clock.wallMs() - node.clock.nowMs();
    this.chain = chain;
    this.name = name;
    this.#stopListening = node.eventual.replica.listen(({ id }, key, record) => {
      if (record !== undefined) this.addEventual({ id, key, record });
    });
  }

  /** The number of stored segments. */
  get length(): number {
    return (this.#last?.sequence ?? -1) + 1;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** The estimated duration of a restore, once everything that was read is stored. @see restore-cost.ts */
  get costMs(): number {
    return this.#storedCostMs + this.#sentCostMs + this.#framesCostMs;
  }

  /** The last stored segment, or null while {@link asOfMs} is null. */
  get tail(): Tail | null {
    if (this.asOfMs === null) return null;
    return { chain: this.chain.name, sequence: this.length - 1, untilMs: Math.floor(this.#untilMs) };
  }

  /** For how long the writer has not been up to date. */
  get lagMs(): number {
    return this.#node.clock.nowMs() - (this.asOfMs ?? this.#openedAtMs);
  }

  /** Whether a large entry is only partly stored. A full backup would now compete with its remaining parts for the store. */
  get isWithinLargeEntry(): boolean {
    return this.#parts.length > 0;
  }

  /** The lag that a recent large value explains. A full backup would have to copy that value too, and would leave a hole. */
  get excusedLagMs(): number {
    const transfer = this.#stream?.largeTransfer ?? null;
    if (transfer === null || this.#node.clock.nowMs() - transfer.toMs >= LARGE_ENTRY_KEEP_MS) return 0;
    return transfer.toMs - transfer.fromMs + LARGE_ENTRY_KEEP_MS;
  }

  /** The cost of the full backup without the changes that were made during it. Valid after {@link complete}. */
  get dataSample(): DataSample {
    const { dataMs, changesMs, bytes } = this.#read;
    return { replayMs: dataMs, bytes: dataMs === 0 ? 0 : (bytes * dataMs) / (dataMs + changesMs) };
  }

  /** Returns the value that {@link asOfMs} falls back to if the segment `sequence` is lost. */
  asOfBefore(sequence: number): number | null {
    return this.#asOfBefore.get(sequence) ?? null;
  }

  /**
   * Writes a full backup, which cannot be restored before {@link complete}. It includes concurrent changes, so it would never end if they
   * arrive faster than the store accepts them; `isOverloaded` may detect that first. The backup is then read into a spool at full speed. If
   * a segment was already uploaded, returns false instead, because a new attempt leaves that backlog out.
   */
  async writeSnapshots(isOverloaded: () => boolean): Promise<boolean> {
    const mayGoOn = (isOutrun: boolean): boolean => {
      if (this.#spooled !== null || this.#uploads.hasSpoolFailed || !(isOutrun || isOverloaded()))
        return true;
      if (this.length === 0) this.#beginSpool();
      return this.length === 0;
    };
    // Only a backup into the spool paces the writers, so that they never wait for the store.
    mayGoOn(false);
    const pacesWriters = this.#spooled !== null;
    for await (const item of this.#readSnapshots()) {
      const hasLostPlace = this.#hasLostPlace(item);
      // The next attempt may pace the writers.
      if (hasLostPlace && !pacesWriters && !this.#uploads.hasSpoolFailed) return false;
      if (!mayGoOn(this.#read.changesMs > this.#read.dataMs)) return false;
      await this.#add(item.type === "batch" ? unrestorable(item.batch) : item);
    }
    return mayGoOn(false);
  }

  /** Stores the chain's first restorable state, which has every write acknowledged before this call. Returns its wall-clock time. */
  async complete(): Promise<number> {
    const cut = (this.#stream as ChangeStream).requestCut();
    if (!this.#uploads.hasSpoolFailed) this.#beginSpool();
    for (;;) {
      const { batch, asOfMs } = await this.#next();
      if (batch.position.isConsistent && batch.cut >= cut) {
        await this.#storeUpTo(batch, asOfMs);
        return batch.asOfMs;
      }
      await this.#add(unrestorable(batch));
    }
  }

  /** Continues after the chain's last stored batch. Rejects with {@link HistoryDamage} if that cannot be found. */
  async resume(): Promise<void> {
    const { path, missing } = await listPath(this.#store, this.chain);
    if (missing !== null) throw new HistoryDamage(missing);
    const { position, asOfMs } = await lastBatch(this.#store, this.chain, path);
    const progress = await readProgress(this.#store, this.chain, path);
    this.hasProgress = progress !== null;
    this.timeline = progress?.timeline ?? EMPTY_TIMELINE;
    this.#storedCostMs = progress?.costMs ?? 0;
    this.#parts = progress?.parts ?? [];
    this.#last = path.at(-1) ?? null;
    this.hasClockStepped = asOfMs > this.#node.clock.wallMs() + CLOCK_SKEW_MS;
    this.#open(position);
    // Eventual keyspaces have no position.
    for (const [id, { map }] of this.#node.eventual.replica.collections)
      for (const [key, record] of map.records()) this.addEventual({ id, key, record });
  }

  /** Stores changes as they arrive. Call after {@link complete} or {@link resume}. The promise only ever rejects. */
  async follow(): Promise<never> {
    const { clock, options } = this.#node;
    this.#isFollowing = true;
    let storedAtMs = Number.NEGATIVE_INFINITY;
    for (;;) {
      const { batch, asOfMs, hasUpdates } = await this.#next();
      const isWanted = this.#storedCut < this.#wantedCut && batch.cut >= this.#wantedCut;
      const isDue =
        clock.nowMs() - storedAtMs >= (hasUpdates || this.#isDirty ? options.backupIntervalMs : IDLE_MS);
      const isRestorable = batch.position.isConsistent && batch.cut > 0;
      if (isRestorable && (isDue || isWanted)) {
        storedAtMs = clock.nowMs();
        this.#isDirty ||= hasUpdates;
        await this.#storeUpTo(batch, asOfMs);
      } else if (hasUpdates) await this.#add({ type: "batch", batch });
      else if (isRestorable && !this.#isDirty) this.#advanceTo(batch, asOfMs);
    }
  }

  /** Queues a record of an eventual keyspace, which is stored with the next batch. */
  addEventual(keyed: KeyedRecord): void {
    const name = `${keyed.id.length}:${keyed.id}${keyed.key}`;
    const known = this.#changed.get(name);
    if (known === undefined || !isNewer(known.record, keyed.record)) this.#changed.set(name, keyed);
  }

  /** Stores every write acknowledged so far without waiting for the interval. Resolves with false if the writer is closed first. */
  async flush(): Promise<boolean> {
    const cut = (this.#stream as ChangeStream).requestCut();
    this.#wantedCut = cut;
    await this.#node.waitFor(() => this.#storedCut >= cut || this.#isClosed, Number.POSITIVE_INFINITY);
    return !this.#isClosed;
  }

  close(): void {
    this.#isClosed = true;
    this.#stopListening();
    this.#stream?.close();
    this.#closeSpool().catch((error: Error) =>
      this.#node.log("warn", `failed to close the temporary file of the backup: ${error.message}`),
    );
  }

  #open(from: "snapshot" | Position): ChangeStream {
    this.#throwIfClosed();
    this.#stream = this.#node.changes.open({
      from,
      pacesWriters: this.#spooled !== null,
      isCopying: (isConsistent) => !isConsistent || !this.#isFollowing,
      takesLargeEntries: true,
      knownParts: this.#parts,
      heartbeatMs: HEARTBEAT_MS,
      delayMs: BATCH_DELAY_MS,
      bytesMax: SEGMENT_BYTES_MIN,
    });
    return this.#stream;
  }

  /** Reads a batch, and first adds what has changed outside the stream, so that a restore to that batch includes it. */
  async #next(): Promise<{ batch: StreamBatch; asOfMs: number; hasUpdates: boolean }> {
    const { clock, control } = this.#node;
    const stream = this.#stream as ChangeStream;
    const batch = await nextBatch(this.#node, stream);
    const asOfMs = clock.nowMs() - stream.lagMs;
    this.hasClockStepped ||= Math.abs(clock.wallMs() - clock.nowMs() - this.#wallOffsetMs) > CLOCK_SKEW_MS;
    const changed = this.#changed;
    this.#changed = new Map();
    for (const item of eventualItems(changed.values())) await this.#add(item);
    const version = control.map?.shared?.version ?? 0;
    const hasNewSettings = version !== this.#settingsVersion;
    this.#settingsVersion = version;
    if (hasNewSettings) await this.#add(settingsOf(this.#node, ["user", "config", "restore", "placement"]));
    const hasChanges = batch.events.length > 0 || batch.parts !== undefined;
    return { batch, asOfMs, hasUpdates: hasChanges || changed.size > 0 || hasNewSettings };
  }

  async #storeUpTo(batch: StreamBatch, asOfMs: number): Promise<void> {
    await this.#appendBatch(batch);
    await this.#endSegment();
    await this.#uploadSpool();
    await this.#confirm();
    this.#isDirty = false;
    this.#storedCut = batch.cut;
    this.#advanceTo(batch, asOfMs);
  }

  #advanceTo(batch: StreamBatch, asOfMs: number): void {
    this.asOfMs = asOfMs;
    this.#untilMs = batch.asOfMs;
  }

  async *#readSnapshots(): AsyncGenerator<HistoryItem> {
    yield* readEventual(this.#node);
    yield* readUntilConsistent(this.#node, this.#open("snapshot"));
  }

  /** Whether a full backup that continues with `item` copies a shard again. */
  #hasLostPlace(item: HistoryItem): boolean {
    const events = item.type === "batch" ? item.batch.events : [];
    for (const event of events) {
      if (event.type !== "snapshot-begin") continue;
      if (event.reason === "compacted" || this.#begun.has(event.shard)) return true;
      this.#begun.add(event.shard);
    }
    return false;
  }

  async #add(item: HistoryItem): Promise<void> {
    if (item.type === "batch") await this.#appendBatch(item.batch);
    else this.#append(item);
    this.#isDirty = true;
    const { segmentBytes, isMeasured } = this.#uploads;
    // A new leader does not know the speed of the store. A long first upload might outlast its term, and so that of each successor.
    const isProbing = this.isWithinLargeEntry && !isMeasured;
    if (this.#bytes >= (isProbing ? SEGMENT_BYTES_MIN : segmentBytes)) await this.#endSegment();
  }

  /** Appends a batch after its parts. They share a segment, so a successor finds its position and {@link #parts} together. */
  async #appendBatch({ parts = [], ...batch }: StreamBatch): Promise<void> {
    for (const { frame, progress } of parts) {
      this.#appendFrame([frame], { dataMs: 0, changesMs: frame.length / BYTES_PER_MS });
      this.#parts = [...this.#parts.filter(({ shard }) => shard !== progress.shard), progress];
    }
    this.#parts = this.#parts.filter(({ shard, after }) => !includesEntry(batch.position, shard, after + 1));
    const pieces = isLargeBatch(batch) ? await encodeLargeBatch(batch, this.#pause) : undefined;
    this.#append({ type: "batch", batch }, pieces);
  }

  readonly #pause = (): Promise<void> => new Promise((resolve) => this.#node.clock.defer(resolve));

  /** As `Buffer.concat`, but yields to the event loop during a long copy. */
  async #join(pieces: readonly Uint8Array[]): Promise<Buffer> {
    const joined = Buffer.allocUnsafe(pieces.reduce((sum, { length }) => sum + length, 0));
    let [copied, pausedAt] = [0, 0];
    for (const piece of pieces) {
      joined.set(piece, copied);
      copied += piece.length;
      if (copied - pausedAt < PART_BYTES) continue;
      pausedAt = copied;
      await this.#pause();
    }
    this.#throwIfClosed();
    return joined;
  }

  /** `pieces` together are the frame of `item`. */
  #append(item: HistoryItem, pieces: readonly Uint8Array[] = [encodeItem(item)]): void {
    this.#appendFrame(pieces, costOf(item));
    if (item.type === "batch") this.timeline = timelineAfter(this.timeline, item.batch);
  }

  #appendFrame(pieces: readonly Uint8Array[], { dataMs, changesMs }: ReturnType<typeof costOf>): void {
    const bytes = pieces.reduce((sum, { length }) => sum + length, 0);
    this.#frames.push(...pieces);
    this.#bytes += bytes;
    this.#framesCostMs += dataMs + changesMs;
    this.#read.bytes += bytes;
    this.#read.dataMs += dataMs;
    this.#read.changesMs += changesMs;
  }

  async #endSegment(): Promise<void> {
    this.#throwIfClosed();
    const frames = this.#frames;
    const draft = { timeline: this.timeline, parts: this.#parts, costMs: SEGMENT_MS + this.#framesCostMs };
    this.#frames = [];
    this.#bytes = 0;
    this.#framesCostMs = 0;
    if (this.#spooled === null) return this.#put(frames, draft);
    const { spool, drafts } = this.#spooled;
    drafts.push(draft);
    const bytes = await this.#join(frames);
    await spool.add(bytes).catch((error: unknown) => {
      this.#uploads.hasSpoolFailed = true;
      throw error;
    });
    if (!this.#spoolLimit.add(bytes.length) || !(await this.#spoolLimit.isExceeded())) return;
    this.#node.log(
      "warn",
      "the temporary file of the backup has outgrown the data; the rest is uploaded directly",
    );
    this.#uploads.hasSpoolFailed = true;
    await this.#uploadSpool();
  }

  async #put(frames: readonly Uint8Array[], { timeline, parts, costMs }: Draft): Promise<void> {
    this.#throwIfClosed();
    const segment = segmentAfter(this.#last, this.name);
    const name = `${folderOf(this.chain)}/${segment.name}`;
    const progress: ChainProgress = {
      timeline,
      costMs: Math.round(this.#storedCostMs + costMs),
      ...(parts.length > 0 ? { parts } : {}),
    };
    const note = this.hasProgress ? { note: JSON.stringify(progress) } : {};
    const bytes = await this.#join([...frames, encodeItem({ type: "end", name, ...note })]);
    this.isBusy = bytes.length >= LARGE_BYTES;
    this.#sentCostMs = costMs;
    const transferMs = await this.#uploads.put(name, bytes);
    this.#sentCostMs = 0;
    // A restore downloads while it replays, so the slower of the two counts.
    this.#storedCostMs += Math.max(costMs, transferMs);
    if (this.#isDirty) this.changes++;
    this.#last = segment;
    this.#asOfBefore.set(segment.sequence, this.asOfMs).delete(segment.sequence - TIMED_SEGMENTS_MAX);
  }

  #beginSpool(): void {
    this.#throwIfClosed();
    this.#spooled ??= { spool: this.#store.openSpool(), drafts: [] };
  }

  async #uploadSpool(): Promise<void> {
    if (this.#spooled === null) return;
    const { spool, drafts } = this.#spooled;
    for await (const frames of spool.pieces()) await this.#put([frames], drafts.shift() as Draft);
    await this.#closeSpool();
  }

  async #closeSpool(): Promise<void> {
    const spool = this.#spooled?.spool;
    this.#spooled = null;
    await spool?.close();
  }

  #throwIfClosed(): void {
    if (this.#isClosed) throw new CremaError("CREMA_CLOSED", "the backup was stopped");
  }
}

/** Marks a batch as inconsistent, so that a restore never ends at it. */
function unrestorable(batch: StreamBatch): HistoryItem {
  return { type: "batch", batch: { ...batch, position: { ...batch.position, isConsistent: false } } };
}
