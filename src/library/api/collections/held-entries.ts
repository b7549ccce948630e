/**
 * The entries that one consumer has taken and is still working on. Their idle time is reset regularly, so that other consumers take over only
 * the entries of one that has died, is cut off, or has moved on without acknowledging.
 */
import { CremaError } from "../../../foundation/base/errors.ts";
import type { Timer } from "../../../foundation/ports/clock.ts";
import { isOutage } from "../computed/computed-call.ts";
import { type Collection, listOf } from "./collection.ts";
import { idOf } from "./stream-entry.ts";

/** Other consumers may have a shorter `takeOverMs` than this one. */
const RENEW_EVERY_MS_MAX = 1_000;

export interface HeldEntriesDeps {
  readonly at: Collection<unknown>;
  readonly group: string;
  readonly consumer: string;
  readonly takeOverMs: number | undefined;
  readonly report: (error: CremaError) => void;
}

export class HeldEntries {
  readonly #deps: HeldEntriesDeps;
  readonly #everyMs: number;
  readonly #ids = new Set<string>();
  #timer: Timer | null = null;
  /** When the entries were taken, or when their last successful renewal began. */
  #renewedAtMs = 0;
  #isRefused = false;

  constructor(deps: HeldEntriesDeps) {
    this.#deps = deps;
    this.#everyMs = Math.min(RENEW_EVERY_MS_MAX, (deps.takeOverMs ?? Number.POSITIVE_INFINITY) / 3);
  }

  /** Holds entries that were just taken, in place of any others. */
  hold(ids: readonly string[]): void {
    this.releaseAll();
    for (const id of ids) this.#ids.add(id);
    this.#renewedAtMs = this.#deps.at.source().clock.nowMs();
    this.#renewLater();
  }

  release(id: string): void {
    if (this.#ids.delete(id) && this.#ids.size === 0) this.releaseAll();
  }

  releaseAll(): void {
    this.#ids.clear();
    this.#timer?.cancel();
    this.#timer = null;
  }

  /** Whether the entry is still this consumer's. It asks the cluster if renewals were missed, as after a pause of the process. */
  async holds(id: string): Promise<boolean> {
    if (this.#deps.at.source().clock.nowMs() - this.#renewedAtMs > 2 * this.#everyMs) await this.#renew();
    return this.#ids.has(id);
  }

  #renewLater(): void {
    if (this.#ids.size === 0 || this.#isRefused) return;
    const timer = this.#deps.at.source().clock.setTimer(this.#everyMs, async () => {
      try {
        await this.#renew();
      } catch (error) {
        if (!(error instanceof CremaError)) throw error;
        // The loop meets any lasting error with its own next request.
        if (!isOutage(error)) return;
      }
      if (this.#timer === timer) this.#renewLater();
    });
    this.#timer = timer;
  }

  /** Resets the idle time of the entries, and forgets those that another consumer has taken over or acknowledged. */
  async #renew(): Promise<void> {
    if (this.#isRefused) return;
    const { at, report } = this.#deps;
    const begunMs = at.source().clock.nowMs();
    try {
      await Promise.all([...this.#ids].map((id) => this.#renewEntry(id)));
      this.#renewedAtMs = Math.max(this.#renewedAtMs, begunMs);
    } catch (error) {
      if (!(error instanceof CremaError && error.code === "CREMA_NOT_ALLOWED")) throw error;
      this.#isRefused = true;
      report(error);
    }
  }

  async #renewEntry(id: string): Promise<void> {
    const { at, group, consumer } = this.#deps;
    const [pending] = listOf(await at.ask("xpending", [group, id, id, "1", consumer]));
    if (pending === undefined) return void this.#ids.delete(id);
    // A takeover since the read has reset the idle time, so the claim cannot take the entry back.
    await at.ask("xclaim", [group, consumer, String(listOf(pending)[2]), idOf(pending), "JUSTID"]);
  }
}
