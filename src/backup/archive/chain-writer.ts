/** Appends the cluster's changes to one chain, until it is closed or fails. After a failure a new writer continues from the store. */
import { Buffer } from "node:buffer";
import { CremaError } from "../../base/errors.ts";
import type { ChangeStream } from "../../changes/stream/change-stream.ts";
import type { Position } from "../../changes/stream/position.ts";
import type { StreamBatch } from "../../changes/stream/stream-batch.ts";
import { isNewer } from "../../crdt/lww-map.ts";
import type { KeyedRecord } from "../../eventual/replica.ts";
import type { ObjectStore } from "../../ports/object-store.ts";
import {
  type BackupNode,
  HEARTBEAT_MS,
  nextBatch,
  readEventual,
  readUntilConsistent,
  settingsOf,
} from "../cut.ts";
import { encodeItem, eventualItems, type HistoryItem } from "../history/history-item.ts";
import { CLOCK_SKEW_MS, HistoryDamage } from "../history/restore-point.ts";
import { lastBatch } from "./archive-reader.ts";
import { type Chain, folderOf, listPath, type Segment, segmentAfter } from "./layout.ts";

const SEGMENT_BYTES_AIM = 8 * 1024 * 1024;
/** An idle cluster still writes this often, which moves its latest restorable time on. */
const IDLE_MS = 60_000;
/** Larger batches compress better. */
const BATCH_DELAY_MS = 100;
/** The times of older segments are forgotten. */
const TIMED_SEGMENTS_MAX = 4_096;

/** Times are on the monotonic clock. */
export class ChainWriter {
  readonly chain: Chain;
  readonly name: string;
  /** The chain has every write acknowledged before this time; null: it is not known yet. */
  asOfMs: number | null = null;
  /** The wall clock is no longer that of the chain's times, so a new chain should begin. */
  hasClockStepped = false;
  readonly #node: BackupNode;
  readonly #store: ObjectStore;
  readonly #confirm: () => Promise<void>;
  readonly #stopListening: () => void;
  readonly #wallOffsetMs: number;
  /** By sequence, {@link asOfMs} without that segment. */
  readonly #asOfBefore = new Map<number, number | null>();
  /** Eventual records that have changed since the last batch. */
  #changed = new Map<string, KeyedRecord>();
  #stream: ChangeStream | null = null;
  #last: Segment | null = null;
  #frames: Uint8Array[] = [];
  #bytes = 0;
  /** Something was added after the last stored consistent batch. */
  #hasNews = false;
  #settingsVersion = -1;
  #wantedCut = 0;
  #storedCut = 0;
  #isClosed = false;

  /** `confirm` rejects if a later writer may have missed what was stored. */
  constructor(
    node: BackupNode,
    store: ObjectStore,
    chain: Chain,
    name: string,
    confirm: () => Promise<void>,
  ) {
    this.#node = node;
    this.#store = store;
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

  /** What {@link asOfMs} is if the segment `sequence` is lost. */
  asOfBefore(sequence: number): number | null {
    return this.#asOfBefore.get(sequence) ?? null;
  }

  /** Writes a full backup, which cannot be restored before {@link complete}. */
  async writeSnapshots(): Promise<void> {
    for await (const item of readEventual(this.#node)) await this.#add(item);
    for await (const item of readUntilConsistent(this.#node, this.#open("snapshot")))
      await this.#add(item.type === "batch" ? unrestorable(item.batch) : item);
  }

  /** Stores the chain's first restorable state, which has every write acknowledged before this call. */
  async complete(): Promise<void> {
    const cut = (this.#stream as ChangeStream).requestCut();
    for (;;) {
      const { batch, asOfMs } = await this.#next();
      if (batch.position.isConsistent && batch.cut >= cut) return this.#storeUpTo(batch, asOfMs);
      await this.#add(unrestorable(batch));
    }
  }

  /** Continues after the chain's last stored batch. Rejects with {@link HistoryDamage} if that cannot be found. */
  async resume(): Promise<void> {
    const { path, missing } = await listPath(this.#store, this.chain);
    if (missing !== null) throw new HistoryDamage(missing);
    const { position, asOfMs } = await lastBatch(this.#store, this.chain, path);
    this.#last = path.at(-1) ?? null;
    this.hasClockStepped = asOfMs > this.#node.clock.wallMs() + CLOCK_SKEW_MS;
    this.#open(position);
    // Eventual keyspaces have no position.
    for (const [id, { map }] of this.#node.eventual.replica.collections)
      for (const [key, record] of map.records()) this.addEventual({ id, key, record });
  }

  /** Call after {@link complete} or {@link resume}. It only ends by rejecting. */
  async follow(): Promise<never> {
    const { clock, options } = this.#node;
    let storedAtMs = Number.NEGATIVE_INFINITY;
    for (;;) {
      const { batch, asOfMs, hasNews } = await this.#next();
      const isWanted = this.#storedCut < this.#wantedCut && batch.cut >= this.#wantedCut;
      const isDue =
        clock.nowMs() - storedAtMs >= (hasNews || this.#hasNews ? options.backupIntervalMs : IDLE_MS);
      const isRestorable = batch.position.isConsistent && batch.cut > 0;
      if (isRestorable && (isDue || isWanted)) {
        storedAtMs = clock.nowMs();
        await this.#storeUpTo(batch, asOfMs);
      } else if (hasNews) await this.#add({ type: "batch", batch });
      else if (isRestorable && !this.#hasNews) this.asOfMs = asOfMs;
    }
  }

  /** `keyed` is stored with the next batch. */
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
  }

  #open(from: "snapshot" | Position): ChangeStream {
    this.#throwIfClosed();
    this.#stream = this.#node.changes.open({ from, heartbeatMs: HEARTBEAT_MS, delayMs: BATCH_DELAY_MS });
    return this.#stream;
  }

  /** Reads a batch, and first adds what has changed outside the stream, so that a restore to that batch includes it. */
  async #next(): Promise<{ batch: StreamBatch; asOfMs: number; hasNews: boolean }> {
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
    if (hasNewSettings) await this.#add(settingsOf(this.#node, ["user", "config", "placement"]));
    return { batch, asOfMs, hasNews: batch.events.length > 0 || changed.size > 0 || hasNewSettings };
  }

  async #storeUpTo(batch: StreamBatch, asOfMs: number): Promise<void> {
    this.#frames.push(encodeItem({ type: "batch", batch }));
    await this.#put();
    await this.#confirm();
    this.#hasNews = false;
    this.#storedCut = batch.cut;
    this.asOfMs = asOfMs;
  }

  async #add(item: HistoryItem): Promise<void> {
    const frame = encodeItem(item);
    this.#frames.push(frame);
    this.#bytes += frame.length;
    this.#hasNews = true;
    if (this.#bytes >= SEGMENT_BYTES_AIM) await this.#put();
  }

  async #put(): Promise<void> {
    this.#throwIfClosed();
    const segment = segmentAfter(this.#last, this.name);
    const name = `${folderOf(this.chain)}/${segment.name}`;
    const bytes = Buffer.concat([...this.#frames, encodeItem({ type: "end", name })]);
    this.#frames = [];
    this.#bytes = 0;
    await this.#store.put(name, bytes);
    this.#last = segment;
    this.#asOfBefore.set(segment.sequence, this.asOfMs).delete(segment.sequence - TIMED_SEGMENTS_MAX);
  }

  #throwIfClosed(): void {
    if (this.#isClosed) throw new CremaError("CREMA_CLOSED", "the backup was stopped");
  }
}

/** A restore never ends at such a batch. */
function unrestorable(batch: StreamBatch): HistoryItem {
  return { type: "batch", batch: { ...batch, position: { ...batch.position, isConsistent: false } } };
}
