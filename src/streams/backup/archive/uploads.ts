/** Stores objects and measures how fast the store takes them. */
import type { Clock } from "../../../foundation/ports/clock.ts";
import type { ObjectStore } from "../object-store.ts";

/** Uploads below this size measure the store's latency, and larger ones its bandwidth. */
export const LARGE_BYTES = 64 * 1024;
export const SEGMENT_BYTES_MIN = 2 * LARGE_BYTES;
const SEGMENT_BYTES_MAX = 8 * 1024 * 1024;
/**
 * Segments are sized to upload in about this time. A running upload cannot be cancelled, so a longer one would delay a full
 * backup that replaces its chain.
 */
const TRANSFER_MS_AIM = 2_000;

export class Uploads {
  /** The size at which a segment ends. */
  segmentBytes = SEGMENT_BYTES_MAX;
  /** The bandwidth of the last large upload. */
  bytesPerMs = Number.POSITIVE_INFINITY;
  /** Whether there has been a large upload. */
  isMeasured = false;
  /** Whether a full backup has run out of temporary storage. That backup, or the next one, then runs without a spool. */
  hasSpoolFailed = false;
  readonly #store: ObjectStore;
  readonly #clock: Pick<Clock, "nowMs">;
  #latencyMs = 0;

  constructor(store: ObjectStore, clock: Pick<Clock, "nowMs">) {
    this.#store = store;
    this.#clock = clock;
  }

  /** Stores an object. Resolves with the time of the transfer, without the latency of a request. */
  async put(name: string, bytes: Uint8Array): Promise<number> {
    const startedAtMs = this.#clock.nowMs();
    await this.#store.put(name, bytes);
    const tookMs = this.#clock.nowMs() - startedAtMs;
    if (bytes.length < LARGE_BYTES) {
      this.#latencyMs = tookMs;
      return 0;
    }
    const transferMs = Math.max(0, tookMs - this.#latencyMs);
    this.isMeasured = true;
    this.bytesPerMs = bytes.length / transferMs;
    this.segmentBytes = Math.min(
      SEGMENT_BYTES_MAX,
      Math.max(SEGMENT_BYTES_MIN, this.bytesPerMs * TRANSFER_MS_AIM),
    );
    return transferMs;
  }
}
