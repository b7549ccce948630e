/** The windows of a lane's writes: one for large writes, and one for the writes that a leader has told to come later. */
import { AdaptiveWindow, type WindowRule } from "../../foundation/scheduler/adaptive-window.ts";
import type { BatchQueue } from "./batches/batch-queue.ts";
import type { RequestBatch } from "./batches/request-batch.ts";

/**
 * The bytes of large writes that a node or client has in flight to all shards, at most what a leader sends to a follower at once. More would
 * only lengthen the leaders' queues. A response is slow when it takes longer than a round trip between continents.
 */
export const LARGE_WRITES: WindowRule = Object.freeze({
  min: 2 ** 18,
  first: 2 ** 23,
  max: 2 ** 23,
  growthShare: 1 / 4,
  slowMs: 500,
  countedMsMax: 1_000,
});
/** The writes that a paced lane has in flight. Resending all of them in each sweep would take the time of the work that they wait for. */
const RESENDS = Object.freeze({
  min: 1,
  first: 16,
  max: 2 ** 16,
  growthShare: 1,
  slowMs: 300,
  countedMsMax: 300,
});
/** A write is overdue when it has waited this long, or has only this much of its time left. */
const OVERDUE = Object.freeze({ afterMs: 2_000, leftMs: 1_000 });

/** The state of a lane from the first delay of a write until all its requests have been sent without one. */
export class LanePace {
  readonly window = new AdaptiveWindow(RESENDS);
  /** The age that the oldest attempt had when a sweep last saw one in flight. */
  roundTripMs = 0;
  #sentMs: number | null = null;
  #isRefused = true;

  /** Records that the leader has delayed a write. */
  refused(): void {
    if (!this.#isRefused) this.window.halve();
    this.#isRefused = true;
  }

  /** For a lane that has sent everything: whether no refusal can still be on its way. */
  isOver(nowMs: number): boolean {
    return nowMs - (this.#sentMs ?? 0) >= RESENDS.countedMsMax;
  }

  /** Begins a sweep, and returns whether the lane should send. Writes that are admitted and not answered would otherwise enter the log twice. */
  maySend(pending: BatchQueue, nowMs: number): boolean {
    this.window.sweep(nowMs);
    this.#sentMs ??= nowMs;
    if (this.window.count > 0) this.roundTripMs = this.window.roundTripMs;
    const mayWait = this.#isRefused && nowMs - this.#sentMs < RESENDS.countedMsMax;
    if (mayWait && pending.some(isWriteInFlight)) return false;
    this.#isRefused = false;
    this.#sentMs = nowMs;
    return true;
  }
}

export function hasOverdueWrite(pending: BatchQueue, nowMs: number): boolean {
  return pending.some((batch) => {
    batch.sealedMs ||= nowMs;
    return (
      batch.kind === "write" &&
      (nowMs - batch.sealedMs >= OVERDUE.afterMs || batch.requests(nowMs + OVERDUE.leftMs).length > 0)
    );
  });
}

function isWriteInFlight(batch: RequestBatch): boolean {
  return batch.kind === "write" && batch.wasSent && batch.requests().some(({ inFlight }) => inFlight > 0);
}
