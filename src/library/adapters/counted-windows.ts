/**
 * Counters that begin again after a while, for limits on requests. The first to count opens the window, and nobody moves its end.
 */
import type { CremaCache } from "../api/crema-cache.ts";
import { OwnKeys } from "./own-keys.ts";

/** A counter and the remaining time of its window. */
export interface Count {
  readonly value: number;
  /** Milliseconds until the counter resets, or null if it never does. */
  readonly leftMs: number | null;
}

export class CountedWindows {
  readonly #cache: CremaCache;
  readonly #own: OwnKeys;

  constructor(cache: CremaCache) {
    this.#own = new OwnKeys(cache, "the counter of a rate limit", /^-?\d+$/);
    this.#cache = cache;
  }

  /** Opens a window of `windowMs` if there is none, 0: without an end, and adds `by`: both at one moment. */
  async add(key: string, by: number, windowMs: number): Promise<Count> {
    const done = await this.#cache.transaction([
      { type: "put", key, value: "0", ttlMs: windowMs, ifAbsent: true },
      { type: "increment", key, by },
      { type: "getVersioned", key },
    ]);
    return { value: Number(done?.[1]), leftMs: done?.[2]?.ttlMs ?? null };
  }

  /** Opens a new window in place of any other. */
  async set(key: string, value: number, windowMs: number): Promise<Count> {
    await this.#own.check(key);
    await this.#cache.put(key, String(value), { ttlMs: windowMs });
    return { value, leftMs: windowMs === 0 ? null : windowMs };
  }

  /** null: there is no window. */
  async find(key: string): Promise<Count | null> {
    const found = await this.#cache.getVersioned(key);
    return found === null ? null : { value: Number(found.value), leftMs: found.ttlMs };
  }

  remove(key: string): Promise<boolean> {
    return this.#own.delete(key);
  }

  /** Removes the windows whose keys begin with `prefix` and a colon. */
  clear(prefix: string): Promise<void> {
    return this.#own.clear(prefix);
  }
}
