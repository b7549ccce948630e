/** The state that a node keeps for each consumer between requests: its long poll, snapshots and spilled frames. Idle consumers are removed. */
import { CremaError } from "../../../foundation/base/errors.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import type { Clock, Timer } from "../../../foundation/ports/clock.ts";
import type { ServedSnapshot } from "./served-snapshot.ts";
import type { SpilledFrames } from "./spilled-frames.ts";

export const CONSUMERS_MAX = 256;
/** The limit on a node's open snapshots. Each makes its shard keep the former values of changed keys. */
export const SNAPSHOTS_MAX = 16;
/** A consumer is removed after this long without a request. A live one requests barriers every few seconds, even if it reads nothing. */
const SILENT_MS_MAX = 15_000;
/** A snapshot that is not read for this long is closed. */
const SNAPSHOT_IDLE_MS_MAX = 60_000;
/** Spilled frames are dropped after this long without a request that concerns a copy. Redis reads nothing while it loads its file. */
const SPILL_IDLE_MS_MAX = 600_000;
const SWEEP_MS = 1_000;

interface OpenSnapshot {
  readonly snapshot: ServedSnapshot;
  readonly onClosed: () => void;
  readAtMs: number;
}

export class ServedConsumer {
  heardAtMs = 0;
  /** When the consumer last requested entries. */
  readAtMs = Number.NEGATIVE_INFINITY;
  isForgotten = false;
  /** When the consumer last requested the entries or the barrier of each shard. */
  readonly askedAtMs = new Map<ShardId, number>();
  /** The shards of the waiting read, and how to end its wait. */
  waiting: { readonly shards: ReadonlySet<ShardId>; readonly wake: () => void } | null = null;
  /** For a consumer that slows the writers: how far it has read each shard here. */
  readonly holds = new Map<ShardId, number>();
  /** For each shard, the sequence after which the consumer last requested entries. */
  readonly received = new Map<ShardId, number>();
  readonly snapshots = new Map<ShardId, OpenSnapshot>();
  /** The shards that the consumer copies, from the start of their snapshots until it has caught up. */
  readonly spills = new Map<ShardId, SpilledFrames>();
  /** When the consumer last made a request that concerns a copy. */
  copiedAtMs = 0;

  closeSnapshot(shard: ShardId): void {
    const open = this.snapshots.get(shard);
    if (open === undefined) return;
    this.snapshots.delete(shard);
    open.snapshot.close();
    open.onClosed();
  }

  closeSpill(shard: ShardId): void {
    this.spills.get(shard)?.queue.clear();
    this.spills.delete(shard);
  }

  endCopy(shard: ShardId): void {
    this.closeSnapshot(shard);
    this.closeSpill(shard);
  }
}

export class ServedConsumers {
  readonly #clock: Clock;
  readonly #onRelease: (shard: ShardId) => void;
  readonly #onSweep: () => void;
  readonly #byName = new Map<string, ServedConsumer>();
  #timer: Timer | null = null;

  /** `onRelease` is called for each shard on which a removed consumer had a hold. `onSweep` is called every second while there are consumers. */
  constructor(clock: Clock, onRelease: (shard: ShardId) => void, onSweep: () => void) {
    this.#onSweep = onSweep;
    this.#onRelease = onRelease;
    this.#clock = clock;
  }

  get size(): number {
    return this.#byName.size;
  }

  values(): Iterable<ServedConsumer> {
    return this.#byName.values();
  }

  /** Records a request of the consumer `name`, and returns its state. Throws `CREMA_BUSY` if a new one exceeds the limit. */
  heard(name: string): ServedConsumer {
    let consumer = this.#byName.get(name);
    if (consumer === undefined) {
      if (this.size >= CONSUMERS_MAX) throw busy(`${CONSUMERS_MAX} consumers`);
      consumer = new ServedConsumer();
      this.#byName.set(name, consumer);
      this.#sweepLater();
    }
    consumer.heardAtMs = this.#clock.nowMs();
    return consumer;
  }

  /** Replaces the consumer's snapshot of `shard`. Throws `CREMA_BUSY` if the node serves too many. */
  openSnapshot(consumer: ServedConsumer, shard: ShardId, open: () => Omit<OpenSnapshot, "readAtMs">): void {
    if (consumer.isForgotten) throw new CremaError("CREMA_CLOSED", "the consumer has gone");
    consumer.endCopy(shard);
    let count = 0;
    for (const { snapshots } of this.values()) count += snapshots.size;
    if (count >= SNAPSHOTS_MAX) throw busy(`${SNAPSHOTS_MAX} snapshots`);
    consumer.copiedAtMs = this.#clock.nowMs();
    consumer.snapshots.set(shard, { ...open(), readAtMs: consumer.copiedAtMs });
  }

  wake(shard: ShardId): void {
    for (const { waiting } of this.#byName.values()) if (waiting?.shards.has(shard) === true) waiting.wake();
  }

  forget(name: string): void {
    const consumer = this.#byName.get(name);
    if (consumer === undefined) return;
    this.#byName.delete(name);
    consumer.isForgotten = true;
    consumer.waiting?.wake();
    for (const shard of consumer.holds.keys()) this.#onRelease(shard);
    for (const shard of consumer.snapshots.keys()) consumer.closeSnapshot(shard);
    for (const shard of consumer.spills.keys()) consumer.closeSpill(shard);
  }

  close(): void {
    for (const name of this.#byName.keys()) this.forget(name);
    this.#timer?.cancel();
  }

  #sweepLater(): void {
    this.#timer ??= this.#clock.setTimer(SWEEP_MS, () => {
      this.#timer = null;
      const nowMs = this.#clock.nowMs();
      for (const [name, consumer] of this.#byName) {
        if (nowMs - consumer.heardAtMs > SILENT_MS_MAX) this.forget(name);
        for (const [shard, { readAtMs }] of consumer.snapshots)
          if (nowMs - readAtMs > SNAPSHOT_IDLE_MS_MAX) consumer.endCopy(shard);
        if (nowMs - consumer.copiedAtMs > SPILL_IDLE_MS_MAX)
          for (const shard of consumer.spills.keys()) consumer.closeSpill(shard);
      }
      this.#onSweep();
      if (this.size > 0) this.#sweepLater();
    });
  }
}

function busy(limit: string): CremaError {
  return new CremaError("CREMA_BUSY", `the node has reached its limit of ${limit} of the change stream`, {
    retryable: true,
  });
}
