/** Appends the cluster's changes to one chain, until it is closed or fails. After a failure a new writer continues from the store. */
import { Buffer } from "node:buffer";
import { CremaError } from "../../base/errors.ts";
import type { ChangeStream } from "../../changes/stream/change-stream.ts";
import type { Position } from "../../changes/stream/position.ts";
import type { StreamBatch } from "../../changes/stream/stream-batch.ts";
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
import { HistoryDamage } from "../history/restore-point.ts";
import { itemsOf } from "./archive-reader.ts";
import { type Chain, folderOf, listPath, type Segment, segmentAfter } from "./layout.ts";

const SEGMENT_BYTES_AIM = 8 * 1024 * 1024;
/** An idle cluster still writes this often, which shows that the store works. */
const IDLE_MS = 60_000;
/** Larger batches compress better. */
const BATCH_DELAY_MS = 100;

export class ChainWriter {
  readonly chain: Chain;
  readonly name: string;
  /** The store has every write acknowledged before this time; 0: nothing yet. */
  asOfMs = 0;
  readonly #node: BackupNode;
  readonly #store: ObjectStore;
  readonly #stopListening: () => void;
  /** Eventual records that have changed on this node since the last segment. */
  #changed = new Map<string, KeyedRecord>();
  #stream: ChangeStream | null = null;
  #last: Segment | null = null;
  #frames: Uint8Array[] = [];
  #bytes = 0;
  #settingsVersion = -1;
  #wantedCut = 0;
  #storedCut = 0;
  #isClosed = false;

  constructor(node: BackupNode, store: ObjectStore, chain: Chain, name: string) {
    this.#node = node;
    this.#store = store;
    this.chain = chain;
    this.name = name;
    this.#stopListening = node.eventual.replica.listen(({ id }, key, record) => {
      if (record !== undefined) this.#changed.set(`${id.length}:${id}${key}`, { id, key, record });
    });
  }

  /** Resolves when the full backup is stored. */
  async writeFull(): Promise<void> {
    for await (const item of readEventual(this.#node)) await this.#add(item);
    for await (const item of readUntilConsistent(this.#node, this.#open("snapshot"))) {
      if (item.type === "batch" && item.batch.position.isConsistent) await this.#storeUpTo(item.batch);
      else await this.#add(item);
    }
  }

  /** Continues after the chain's last stored batch. Rejects with {@link HistoryDamage} if that cannot be found. */
  async resume(): Promise<void> {
    const { path, missing } = await listPath(this.#store, this.chain);
    if (missing !== null) throw new HistoryDamage(missing);
    this.#last = path.at(-1) ?? null;
    for (const segment of [...path].reverse()) {
      const name = `${folderOf(this.chain)}/${segment.name}`;
      let position: Position | null = null;
      for (const item of itemsOf(name, await this.#store.get(name)))
        if (item.type === "batch") position = item.batch.position;
      if (position === null) continue;
      this.#open(position);
      // Eventual keyspaces have no position.
      for (const [id, { map }] of this.#node.eventual.replica.collections)
        for (const [key, record] of map.records())
          this.#changed.set(`${id.length}:${id}${key}`, { id, key, record });
      return;
    }
    throw new HistoryDamage(`${folderOf(this.chain)} has no position`);
  }

  /** Call after {@link writeFull} or {@link resume}. It only ends by rejecting. */
  async follow(): Promise<never> {
    const { clock, options } = this.#node;
    const stream = this.#stream as ChangeStream;
    let storedAtMs = Number.NEGATIVE_INFINITY;
    for (;;) {
      const batch = await nextBatch(this.#node, stream);
      const hasNews =
        batch.events.length > 0 || this.#bytes > 0 || this.#changed.size > 0 || this.#hasNewSettings;
      const isWanted = this.#storedCut < this.#wantedCut && batch.cut >= this.#wantedCut;
      const isDue = clock.nowMs() - storedAtMs >= (hasNews ? options.backupIntervalMs : IDLE_MS);
      if (batch.position.isConsistent && (isDue || isWanted)) {
        storedAtMs = clock.nowMs();
        await this.#storeUpTo(batch);
      } else if (batch.events.length > 0) await this.#add({ type: "batch", batch });
      else if (!hasNews && batch.position.isConsistent) this.asOfMs = Math.max(this.asOfMs, batch.asOfMs);
    }
  }

  /** Stores every write acknowledged so far without waiting for the interval. Returns whether that has happened. */
  flush(): () => boolean {
    const cut = this.#stream?.requestCut() ?? Number.POSITIVE_INFINITY;
    this.#wantedCut = cut;
    return () => this.#storedCut >= cut;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  close(): void {
    this.#isClosed = true;
    this.#stopListening();
    this.#stream?.close();
  }

  get #hasNewSettings(): boolean {
    return (this.#node.control.map?.shared?.version ?? 0) !== this.#settingsVersion;
  }

  #open(from: "snapshot" | Position): ChangeStream {
    this.#throwIfClosed();
    this.#stream = this.#node.changes.open({ from, heartbeatMs: HEARTBEAT_MS, delayMs: BATCH_DELAY_MS });
    return this.#stream;
  }

  /** A restore ends at a consistent batch, so everything else comes before `batch`. */
  async #storeUpTo(batch: StreamBatch): Promise<void> {
    const changed = this.#changed;
    this.#changed = new Map();
    for (const item of eventualItems(changed.values())) await this.#add(item);
    if (this.#hasNewSettings) {
      this.#settingsVersion = this.#node.control.map?.shared?.version ?? 0;
      await this.#add(settingsOf(this.#node, ["user", "config", "placement"]));
    }
    this.#frames.push(encodeItem({ type: "batch", batch }));
    await this.#put();
    this.#storedCut = batch.cut;
    this.asOfMs = Math.max(this.asOfMs, batch.asOfMs);
  }

  async #add(item: HistoryItem): Promise<void> {
    const frame = encodeItem(item);
    this.#frames.push(frame);
    this.#bytes += frame.length;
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
  }

  #throwIfClosed(): void {
    if (this.#isClosed) throw new CremaError("CREMA_CLOSED", "the backup was stopped");
  }
}
