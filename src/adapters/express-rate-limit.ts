/**
 * The entry `crema-node/express-rate-limit`: a store for express-rate-limit on a node or client. It needs nothing of that package itself.
 */
import type { CremaCache } from "../crema-cache.ts";
import { checkOptions } from "../contracts/call-options.ts";
import { type Count, CountedWindows } from "./counted-windows.ts";

export interface RateLimitStoreOptions {
  /** What the keys begin with, before a colon: one for each limit. Default `rate-limit`. */
  readonly prefix?: string;
}

/** What express-rate-limit wants to know of a client. */
interface Hits {
  readonly totalHits: number;
  readonly resetTime: Date | undefined;
}

const OPTIONS: Readonly<Record<keyof RateLimitStoreOptions, true>> = Object.freeze({ prefix: true });

/** `rateLimit({ store: new CremaRateLimitStore(client), … })`: one count for all servers. */
export class CremaRateLimitStore {
  /** Other servers count at the same keys. */
  readonly localKeys = false;
  readonly prefix: string;
  readonly #cache: CremaCache;
  readonly #windows: CountedWindows;
  #windowMs = 60_000;

  constructor(cache: CremaCache, options: RateLimitStoreOptions = {}) {
    checkOptions(options, OPTIONS);
    this.prefix = options.prefix ?? "rate-limit";
    this.#cache = cache;
    this.#windows = new CountedWindows(cache);
  }

  init({ windowMs }: { readonly windowMs: number }): void {
    this.#windowMs = windowMs;
  }

  async get(client: string): Promise<Hits | undefined> {
    const count = await this.#windows.find(this.#keyOf(client));
    return count === null ? undefined : hitsOf(count);
  }

  async increment(client: string): Promise<Hits> {
    return hitsOf(await this.#windows.add(this.#keyOf(client), 1, this.#windowMs));
  }

  async decrement(client: string): Promise<void> {
    await this.#windows.add(this.#keyOf(client), -1, this.#windowMs);
  }

  async resetKey(client: string): Promise<void> {
    await this.#windows.remove(this.#keyOf(client));
  }

  async resetAll(): Promise<void> {
    await this.#cache.namespace(this.prefix).clear();
  }

  #keyOf(client: string): string {
    return `${this.prefix}:${client}`;
  }
}

function hitsOf({ value, leftMs }: Count): Hits {
  return { totalHits: value, resetTime: leftMs === null ? undefined : new Date(Date.now() + leftMs) };
}
