/**
 * A key that somebody holds for a time. It belongs to whoever stored it where there was none, and its version then is the fencing token: versions of
 * a key rise for ever, also when it was removed meanwhile. Who dies does not renew it, and the key expires.
 */
import { CremaError } from "../../../foundation/base/errors.ts";
import type { TransactionOptions } from "../../../requests/contracts/call-options.ts";
import type { DataSource } from "../data-source.ts";
import { CERTAIN_SHARE } from "../locks/lock-wait.ts";

export class Lease {
  readonly key: string;
  /** Higher than that of everybody who held the key before. */
  readonly token: number;
  readonly #source: DataSource;
  /** Who holds it: drawn anew each time. */
  readonly #owner: string;
  readonly #ttlMs: number;
  #version: number;
  #untilMs: number;

  private constructor(
    source: DataSource,
    key: string,
    owner: string,
    version: number,
    ttlMs: number,
    untilMs: number,
  ) {
    this.#source = source;
    this.key = key;
    this.#owner = owner;
    this.token = version;
    this.#version = version;
    this.#ttlMs = ttlMs;
    this.#untilMs = untilMs;
  }

  /** null: somebody else holds `key`, or a version is not as `options` say. */
  static async take(
    source: DataSource,
    key: string,
    ttlMs: number,
    options?: TransactionOptions,
  ): Promise<Lease | null> {
    const { cache, clock, router } = source;
    const owner = [0, 1, 2, 3].map(() => router.randomU32().toString(36)).join("-");
    // The shard counts from when it stores the key, which is later.
    const untilMs = clock.nowMs() + ttlMs * CERTAIN_SHARE;
    let version: number | undefined;
    try {
      const put = { type: "put", key, value: owner, ifAbsent: true, ttlMs } as const;
      if (options?.ifVersions === undefined)
        version = (await cache.put(key, owner, { ...options, ifAbsent: true, ttlMs }))?.version;
      else version = (await cache.transaction([put], options))?.[0]?.version;
    } catch (error) {
      if (!(error instanceof CremaError) || !error.ambiguous || options?.signal?.aborted) throw error;
      const found = await cache.getVersioned(key);
      if (found?.value !== owner) throw error;
      version = found.version;
    }
    return version === undefined ? null : new Lease(source, key, owner, version, ttlMs, untilMs);
  }

  /** Until when nobody else can have it, on the monotonic clock. */
  get untilMs(): number {
    return this.#untilMs;
  }

  /** Holds it for its whole time again. False: it is lost. */
  async renew(): Promise<boolean> {
    const { cache, clock } = this.#source;
    do {
      const nowMs = clock.nowMs();
      const timeoutMs = Math.max(1, this.#untilMs - nowMs);
      const renewed = await cache.cas(this.key, this.#version, this.#owner, {
        ttlMs: this.#ttlMs,
        timeoutMs,
      });
      if (renewed !== null) {
        this.#version = renewed.version;
        this.#untilMs = nowMs + this.#ttlMs * CERTAIN_SHARE;
        return true;
      }
    } while (await this.#isStillOurs());
    return false;
  }

  /** Lets others have it. False: it was lost before. */
  async release(): Promise<boolean> {
    do {
      if (await this.#source.cache.deleteIfVersion(this.key, this.#version)) return true;
    } while (await this.#isStillOurs());
    return false;
  }

  /** An earlier renewal may have been applied although nobody heard of it: then it has another version. */
  async #isStillOurs(): Promise<boolean> {
    const found = await this.#source.cache.getVersioned(this.key);
    if (found?.value !== this.#owner) return false;
    this.#version = found.version;
    return true;
  }
}
