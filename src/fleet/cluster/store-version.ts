/**
 * What this node's store says of itself: the cluster version that somebody has to speak who opens it. Raised before the node
 * writes what older programs cannot read, so that they refuse the whole store with a clear word instead of stumbling over a record.
 */

import type { StoreFormat } from "../../consensus/log-store/log-store.ts";
import { RETRY_MS } from "../../foundation/base/backoff.ts";
import { type Clock, sleep } from "../../foundation/ports/clock.ts";

export class StoreVersion {
  readonly #format: StoreFormat | null;
  readonly #clock: Clock;
  readonly #log: (message: string) => void;
  #raising: Promise<void> = Promise.resolve();
  #closed = false;

  /** `format` null: nothing outlives this process, or nobody else will ever read it. */
  constructor(format: StoreFormat | null, clock: Clock, log: (message: string) => void) {
    this.#format = format;
    this.#clock = clock;
    this.#log = log;
  }

  /** Whether what belongs to `version` may be written. */
  has(version: number): boolean {
    return this.#format === null || version <= this.#format.version;
  }

  /** Resolves once {@link has}; never rejects, and never resolves once closed. */
  reach(version: number): Promise<void> {
    if (!this.has(version)) this.#raising = this.#raising.then(() => this.#raise(version));
    return this.#raising;
  }

  close(): void {
    this.#closed = true;
  }

  async #raise(version: number): Promise<void> {
    while (!this.has(version)) {
      if (this.#closed) return new Promise<void>(() => {});
      try {
        await this.#format?.raise(version);
      } catch (error) {
        this.#log(`failed to record cluster version ${version} in the store: ${String(error)}`);
        await sleep(this.#clock, RETRY_MS.outage);
      }
    }
  }
}
