/**
 * Adapts garbage collection to the data of the node. Only the daemon does this, because it affects the whole process.
 *
 * V8 collects when a program allocates. After `FLUSHALL`, a move of shards or the replay of a log, an idle node would keep the dropped buffers
 * indefinitely, so a collection is started here. And near a small memory limit, garbage is a large share of the process, so the heap grows less.
 */
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import type { HeapGrowth } from "./heap-growth.ts";
import { PooledPages } from "./pooled-pages.ts";
import { TransitGarbage } from "./transit-garbage.ts";

const MEBIBYTE = 1_024 ** 2;
const SAMPLE_INTERVAL_MS = 1_000;
/** A collection must free this much, and this share of what remains. */
const DROPPED_BYTES_MIN = 32 * MEBIBYTE;
const DROPPED_SHARE_MIN = 1 / 8;
/** The most heap data with which a collection is forced. A collection blocks the thread, for about 10 ms with little data. */
const HEAP_DATA_BYTES_MAX = 64 * MEBIBYTE;
/** The number of unchanged samples before a collection, so that a rebalance causes one at its end and not one per shard. */
const STEADY_SAMPLES_MIN = 4;
const TIGHT_USED_RATIO_MIN = 0.75;
/**
 * Above this data size, the 50 MiB that a slower growth saves are not worth its price. A full node of 900 MiB with values of mixed sizes
 * would spend half of its processor time on full collections.
 */
const TIGHT_BYTES_MAX = 512 * MEBIBYTE;
/** The largest average entry size for slow heap growth. Larger values arrive as strings, and need the fast growth. @see heap-growth.ts */
const TIGHT_ENTRY_BYTES_MAX = 256 * 1_024;
/**
 * Garbage of large requests may fill this much of the memory that the limit reserves for data, and that no data uses yet. A busy node with
 * little data would otherwise block for several collections a second, far below the size of its container.
 */
const LENT_BYTES_MAX = 128 * MEBIBYTE;

type Gauges = Readonly<Record<string, number>>;

export class MemoryWatch {
  readonly #growth: Pick<HeapGrowth, "isTight">;
  readonly #collect: () => void;
  readonly #transit: TransitGarbage;
  /** The peak sizes since the last collection. */
  #dataBytesMax = 0;
  #logBytesMax = 0;
  #droppedBytes = 0;
  #steadySamples = 0;
  /** The first collection finds the dropped keyspaces, and the second frees the arenas that they have left empty. */
  #isSecondDue = false;
  /** The number of samples that have found memory tight. */
  #tightSamples = 0;

  constructor(growth: Pick<HeapGrowth, "isTight">, collect: () => void = collectGarbage) {
    this.#growth = growth;
    this.#collect = collect;
    this.#transit = new TransitGarbage(collect);
  }

  /** Samples `gauges` periodically, without keeping the process alive. */
  watch(gauges: () => Gauges): void {
    this.sample(gauges());
    const pages = new PooledPages(() => collectGarbage("last-resort"));
    setInterval(() => {
      const now = gauges();
      this.sample(now);
      if ((now.cache_heap_bytes ?? 0) <= HEAP_DATA_BYTES_MAX) pages.sample(now.cache_accounted_bytes ?? 0);
    }, SAMPLE_INTERVAL_MS).unref();
  }

  sample(gauges: Gauges): void {
    const { cache_accounted_bytes: accountedBytes = 0, cache_replica_keys: keys = 0 } = gauges;
    const usedRatio = gauges.capacity_used_ratio ?? 0;
    this.#growth.isTight =
      usedRatio >= TIGHT_USED_RATIO_MIN &&
      accountedBytes <= Math.min(TIGHT_BYTES_MAX, keys * TIGHT_ENTRY_BYTES_MAX);
    if (this.#isSecondDue || this.#hasBecomeTight(gauges)) this.#collect();
    this.#isSecondDue = this.#collectIfDropped(gauges);
    const { transit_bytes: transitBytes = 0, cache_heap_bytes: heapBytes = 0 } = gauges;
    if (transitBytes > 0 && heapBytes <= HEAP_DATA_BYTES_MAX)
      this.#transit.watch(accountedBytes + lentBytes(accountedBytes, usedRatio, transitBytes));
    else this.#transit.stop();
  }

  /**
   * V8 sets the limit of its heap only in a full collection, so one is due when memory first becomes tight. It waits for the
   * second sample, by which {@link HeapGrowth} has lowered the growth.
   */
  #hasBecomeTight(gauges: Gauges): boolean {
    if (!this.#growth.isTight) return false;
    return ++this.#tightSamples === 2 && (gauges.cache_heap_bytes ?? 0) <= HEAP_DATA_BYTES_MAX;
  }

  #collectIfDropped(gauges: Gauges): boolean {
    const { cache_heap_bytes: heapBytes = 0, raft_log_bytes: logBytes = 0 } = gauges;
    const dataBytes = heapBytes + (gauges.cache_off_heap_bytes ?? 0);
    this.#dataBytesMax = Math.max(this.#dataBytesMax, dataBytes);
    this.#logBytesMax = Math.max(this.#logBytesMax, logBytes);
    const droppedBefore = this.#droppedBytes;
    this.#droppedBytes = this.#dataBytesMax - dataBytes + this.#logBytesMax - logBytes;
    const bytesMin = Math.max(DROPPED_BYTES_MIN, dataBytes * DROPPED_SHARE_MIN);
    // A running snapshot may still hold the dropped data.
    const isMoving = (gauges.cache_snapshots_open ?? 0) + (gauges.snapshots_receiving ?? 0) > 0;
    const isSteady = !isMoving && Math.abs(this.#droppedBytes - droppedBefore) < MEBIBYTE;
    this.#steadySamples = isSteady ? this.#steadySamples + 1 : 0;
    if (this.#droppedBytes < bytesMin || this.#steadySamples < STEADY_SAMPLES_MIN) return false;
    if (heapBytes > HEAP_DATA_BYTES_MAX) return false;
    this.#dataBytesMax = dataBytes;
    this.#logBytesMax = logBytes;
    this.#collect();
    return true;
  }
}

/** Returns the part of the unused capacity that garbage may fill. Requests and replies in transit come first, as one may be as large as the limit. */
function lentBytes(dataBytes: number, usedRatio: number, transitBytes: number): number {
  const limitBytes = usedRatio > 0 ? dataBytes / usedRatio : 0;
  return Math.max(0, Math.min(LENT_BYTES_MAX, limitBytes - dataBytes - transitBytes));
}

type Collector = (options?: { type: "major"; flavor: "last-resort" }) => void;

let collector: Collector | null = null;

function collectGarbage(flavor?: "last-resort"): void {
  if (collector === null) {
    // The flag affects only contexts that are created later.
    setFlagsFromString("--expose-gc");
    collector = runInNewContext("gc") as Collector;
  }
  if (flavor === undefined) collector();
  else collector({ type: "major", flavor });
}
