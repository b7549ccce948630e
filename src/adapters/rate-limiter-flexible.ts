/**
 * The entry `crema-node/rate-limiter-flexible`: a limiter of that package whose points are kept by a node or client.
 */
import {
  type IRateLimiterStoreOptions,
  RateLimiterRedis,
  RateLimiterRes,
  type RateLimiterStoreAbstract,
} from "rate-limiter-flexible";
import type { CremaCache } from "../crema-cache.ts";
import { type Count, CountedWindows } from "./counted-windows.ts";

/** The package exports what all its limiters with a store extend as a type alone. */
const Limiter: typeof RateLimiterStoreAbstract = Object.getPrototypeOf(RateLimiterRedis);

/** With an empty `keyPrefix` the package passes keys on as the program gave them. */
type Key = string | number;
/** Points often come from environment variables or headers, and the package does not convert them. */
type Points = number | string;

export interface RateLimiterCremaOptions extends IRateLimiterStoreOptions {
  readonly storeClient: CremaCache;
}

/** `new RateLimiterCrema({ storeClient: client, points: 10, duration: 1 })`, with all options and calls of the others. */
export class RateLimiterCrema extends Limiter {
  readonly #windows: CountedWindows;

  constructor(options: RateLimiterCremaOptions) {
    super(options);
    this.#windows = new CountedWindows(options.storeClient);
  }

  _getRateLimiterRes(_key: Key, changed: Points, { value, leftMs }: Count): RateLimiterRes {
    const left = Math.max(0, this.points - value);
    return new RateLimiterRes(left, leftMs ?? -1, value, value === Number(changed));
  }

  async _upsert(key: Key, given: Points, durationMs: number, isNew = false): Promise<Count> {
    const points = Number(given);
    if (!Number.isSafeInteger(points)) throw new RangeError(`points must be a whole number, got ${given}`);
    const windowMs = Number.isFinite(durationMs) ? Math.max(0, durationMs) : 0;
    if (isNew) return this.#windows.set(String(key), points, windowMs);
    return this.#windows.add(String(key), points, windowMs);
  }

  _get(key: Key): Promise<Count | null> {
    return this.#windows.find(String(key));
  }

  _delete(key: Key): Promise<boolean> {
    return this.#windows.remove(String(key));
  }
}
