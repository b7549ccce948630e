/**
 * The addresses that one seed provider has listed during an unbroken series of answers. Time counts only between answers: a failed call or a gap
 * ends the series, and the time since the last answer proves nothing. @see docs/decisions/0015-forced-recovery.md
 */
import type { Address } from "../../../foundation/base/address.ts";

/** The series restarts if it holds more addresses than this. */
const ADDRESSES_MAX = 10_000;
/** The last answer is current for this long after the next call was due. */
const OVERDUE_MS = 2_000;

/** The series of answers of one provider. */
export class ListingHistory {
  readonly #pauseMsMax: number;
  /** The addresses by their string form. `droppedAtMs` is the time of the first answer without one, or Infinity while it is listed. */
  readonly #seen = new Map<string, { readonly address: Address; droppedAtMs: number }>();
  #series: { readonly sinceMs: number; readonly askedAtMs: number; readonly answeredAtMs: number } | null =
    null;

  /** `pauseMsMax` is the longest regular pause between an answer and the next call. */
  constructor(pauseMsMax: number) {
    this.#pauseMsMax = pauseMsMax;
  }

  /** Adds a complete answer, by address text. */
  add(answer: ReadonlyMap<string, Address>, askedAtMs: number, answeredAtMs: number): void {
    if (!this.#isCurrent(askedAtMs) || this.#seen.size > ADDRESSES_MAX) this.reset();
    this.#series = { sinceMs: this.#series?.sinceMs ?? answeredAtMs, askedAtMs, answeredAtMs };
    for (const entry of this.#seen.values()) entry.droppedAtMs = Math.min(entry.droppedAtMs, answeredAtMs);
    for (const [text, address] of answer)
      this.#seen.set(text, { address, droppedAtMs: Number.POSITIVE_INFINITY });
  }

  /** Ends the series. */
  reset(): void {
    this.#series = null;
    this.#seen.clear();
  }

  /** Returns every address that may have been listed in the last `periodMs`, or null unless answers cover that whole period. */
  listedWithin(periodMs: number, nowMs: number): readonly Address[] | null {
    if (this.#series === null || !this.#isCurrent(nowMs)) return null;
    const fromMs = this.#series.askedAtMs - periodMs;
    if (this.#series.sinceMs > fromMs) return null;
    return [...this.#seen.values()].flatMap(({ address, droppedAtMs }) =>
      droppedAtMs > fromMs ? address : [],
    );
  }

  #isCurrent(atMs: number): boolean {
    return this.#series !== null && atMs - this.#series.answeredAtMs <= this.#pauseMsMax + OVERDUE_MS;
  }
}
