/**
 * A store for express-rate-limit, backed by a node or client.
 */

import { checkOptions } from "../../requests/contracts/call-options.ts";
import type { CremaCache } from "../api/crema-cache.ts";
import { type Count, CountedWindows } from "./counted-windows.ts";

/** Options of {@link CremaRateLimitStore}. */
export interface RateLimitStoreOptions {
  /** Key prefix, followed by a colon. Use a different one for each limit. Default `rate-limit`. */
  readonly prefix?: string;
}

/** A client's hit count, in the form that express-rate-limit expects. */
interface Hits {
  readonly totalHits: number;
  readonly resetTime: Date | undefined;
}

const OPTIONS: Readonly<Record<keyof RateLimitStoreOptions, true>> = Object.freeze({ prefix: true });

/** Counts hits across all servers: `rateLimit({ store: new CremaRateLimitStore(client) })`. */
export class CremaRateLimitStore {
  /** Indicates to express-rate-limit that other servers share the keys. */
  readonly localKeys = false;
  /** The key prefix. */
  readonly prefix: string;
  readonly #windows: CountedWindows;
  #windowMs = 60_000;

  /** Creates a store that uses `cache`. */
  constructor(cache: CremaCache, options: RateLimitStoreOptions = {}) {
    checkOptions(options, OPTIONS);
    this.prefix = options.prefix ?? "rate-limit";
    this.#windows = new CountedWindows(cache);
  }

  /** Sets the length of the window. Called by express-rate-limit. */
  init({ windowMs }: { readonly windowMs: number }): void {
    this.#windowMs = windowMs;
  }

  /** Returns the client's hits in the current window, or undefined if there are none. */
  async get(client: string): Promise<Hits | undefined> {
    const count = await this.#windows.find(this.#keyOf(client));
    return count === null ? undefined : hitsOf(count);
  }

  /** Counts one hit and returns the total. */
  async increment(client: string): Promise<Hits> {
    return hitsOf(await this.#windows.add(this.#keyOf(client), 1, this.#windowMs));
  }

  /** Takes back one hit. */
  async decrement(client: string): Promise<void> {
    await this.#windows.add(this.#keyOf(client), -1, this.#windowMs);
  }

  /** Resets the count of one client. */
  async resetKey(client: string): Promise<void> {
    await this.#windows.remove(this.#keyOf(client));
  }

  /** Resets all counts under the prefix. */
  async resetAll(): Promise<void> {
    await this.#windows.clear(this.prefix);
  }

  #keyOf(client: string): string {
    return `${this.prefix}:${client}`;
  }
}

function hitsOf({ value, leftMs }: Count): Hits {
  return { totalHits: value, resetTime: leftMs === null ? undefined : new Date(Date.now() + leftMs) };
}
