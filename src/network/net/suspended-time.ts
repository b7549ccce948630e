/**
 * Time that this machine has spent suspended. On Linux `performance.now` omits it, so keys would outlive their TTLs. A jump of the wall
 * clock is only a cheap hint: it counts as far as the system's uptime confirms it, which includes suspends and cannot be set.
 */

/** The coarsest resolution of the uptime. It is subtracted, so that no key expires early. */
const UPTIME_ERROR_MS = 1_000;

/** The clocks that keep running during a suspend, in milliseconds. */
export interface SuspendClocks {
  wallMs(): number;
  /** Returns the system's uptime, or NaN if it cannot be read. */
  uptimeMs(): number;
}

/** Measures suspends by how far other clocks get ahead of the monotonic one. */
export class SuspendedTime {
  readonly #clocks: SuspendClocks;
  readonly #monotonicMs: () => number;
  readonly #uptimeLeadMs: number;
  #wallLeadMs: number;
  #totalMs = 0;

  constructor(monotonicMs: () => number, clocks: SuspendClocks) {
    const nowMs = monotonicMs();
    this.#monotonicMs = monotonicMs;
    this.#clocks = clocks;
    this.#uptimeLeadMs = clocks.uptimeMs() - nowMs;
    this.#wallLeadMs = clocks.wallMs() - nowMs;
  }

  /** Returns the total suspended time at the monotonic time `nowMs`. It never decreases. */
  totalMs(nowMs: number): number {
    const jumpMs = this.#clocks.wallMs() - nowMs - this.#wallLeadMs;
    this.#wallLeadMs += jumpMs;
    if (jumpMs < UPTIME_ERROR_MS) return this.#totalMs;
    // The uptime is read first, so that a pause between the two readings is not counted twice.
    const confirmedMs = this.#clocks.uptimeMs() - this.#monotonicMs() - this.#uptimeLeadMs - UPTIME_ERROR_MS;
    if (confirmedMs > this.#totalMs) this.#totalMs = Math.min(confirmedMs, this.#totalMs + jumpMs);
    return this.#totalMs;
  }
}
