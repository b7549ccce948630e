/**
 * A limiter for rate-limiter-flexible that stores its points through a node or client.
 */
import {
  type IRateLimiterStoreOptions,
  RateLimiterRedis,
  RateLimiterRes,
  type RateLimiterStoreAbstract,
} from "rate-limiter-flexible";
import type { CremaCache } from "../api/crema-cache.ts";
import { type Count, CountedWindows } from "./counted-windows.ts";

/** The base class of the store-backed limiters, which rate-limiter-flexible exports only as a type. */
const Limiter: typeof RateLimiterStoreAbstract = Object.getPrototypeOf(RateLimiterRedis);

/** A key. With an empty `keyPrefix`, rate-limiter-flexible passes keys on unconverted. */
type Key = string | number;
/**
 * A number of points. Strings from environment variables or headers are accepted, because rate-limiter-flexible does
 * not convert them.
 */
type Points = number | string;

/** The options of rate-limiter-flexible, with a node or client as `storeClient`. */
export interface RateLimiterCremaOptions extends IRateLimiterStoreOptions {
  readonly storeClient: CremaCache;
}

/**
 * Use as `new RateLimiterCrema({ storeClient: client, points: 10, duration: 1 })`. Supports the options and methods of
 * the other limiters.
 */
export class RateLimiterCrema extends Limiter {
  readonly #windows: CountedWindows;

  /** Creates a limiter that uses `options.storeClient`. */
  constructor(options: RateLimiterCremaOptions) {
    super(options);
    this.#windows = new CountedWindows(options.storeClient);
  }

  /** Converts a count into a result. Called by the base class. @internal */
  _getRateLimiterRes(_key: Key, changed: Points, { value, leftMs }: Count): RateLimiterRes {
    const left = Math.max(0, this.points - value);
    return new RateLimiterRes(left, leftMs ?? -1, value, value === Number(changed));
  }

  /** Adds points, or replaces them if `isNew`. Called by the base class. @internal */
  async _upsert(key: Key, given: Points, durationMs: number, isNew = false): Promise<Count> {
    const points = Number(given);
    if (!Number.isSafeInteger(points)) throw new RangeError(`points must be a whole number, got ${given}`);
    const windowMs = Number.isFinite(durationMs) ? Math.max(0, durationMs) : 0;
    if (isNew) return this.#windows.set(String(key), points, windowMs);
    return this.#windows.add(String(key), points, windowMs);
  }

  /** Reads a count. Called by the base class. @internal */
  _get(key: Key): Promise<Count | null> {
    return this.#windows.find(String(key));
  }

  /** Deletes a count. Called by the base class. @internal */
  _delete(key: Key): Promise<boolean> {
    return this.#windows.remove(String(key));
  }
}
