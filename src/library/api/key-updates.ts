/**
 * `update`: an atomic read, change and write of one key, built on `cas`. Callers in one process take turns, so they never conflict with
 * each other. A conflict with another process is retried after a random pause. A write that has failed is never repeated, because it
 * may have been applied.
 */
import { addAbortListener, removeAbortListener } from "../../foundation/base/abort-signal.ts";
import { backoffMs } from "../../foundation/base/backoff.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { sleep } from "../../foundation/ports/clock.ts";
import { CAS_OPTIONS, type CallOptions, checkOptions } from "../../requests/contracts/call-options.ts";
import type { Lease } from "../../requests/contracts/lease.ts";
import { bytesFromBinary } from "../../storage/shard-codec/binary-text.ts";
import { binaryOf, type CacheValue, checkedTtl, stringValueOf } from "./cache-values.ts";
import { gaveUp, TIMER_MS_MAX } from "./computed/load-wait.ts";
import type { DataSource } from "./data-source.ts";
import { leaseOf } from "./locks/ticket-holder.ts";
import type { ValueCodec } from "./value-codec.ts";

/** Options of {@link CremaCache.update}. `timeoutMs` covers all attempts. */
export interface UpdateOptions extends CallOptions {
  /** Time to live in milliseconds, or 0 for none. Default: an existing key keeps its expiry and its lease, and a new key expires as after `put`. */
  readonly ttlMs?: number | undefined;
  /** Deletes the key when this lease ends. Excludes `ttlMs`. */
  readonly lease?: Lease | undefined;
}

/** Computes the new value of a key from its current one, which is null if the key does not exist. It may be called several times. */
export type Updater<Value> = (current: Value | null) => Value | Promise<Value>;

/** A key and the encoding of its values. */
export interface UpdatedKey<Value> {
  readonly key: string;
  /** The time to live of a new key, if it differs from the default of the node or client. */
  readonly ttlMs?: number;
  readonly decode: (key: string, bytes: Uint8Array) => Value;
  readonly encode: (value: Value) => CacheValue;
}

const CONFLICT_BACKOFF = Object.freeze({ firstMs: 4, maxMs: 250 });

export class KeyUpdates {
  readonly #source: () => DataSource;
  /** For each key with running updates, a promise that resolves when the last of them has ended. */
  readonly #tails = new Map<string, Promise<unknown>>();

  constructor(source: () => DataSource) {
    this.#source = source;
  }

  /** Updates the key, and returns the bytes that it has stored. */
  async run<Value>(
    target: UpdatedKey<Value>,
    change: Updater<Value>,
    given: UpdateOptions = {},
  ): Promise<Uint8Array> {
    const options = checkOptions(given, CAS_OPTIONS);
    if (typeof change !== "function") throw new TypeError("change must be a function");
    if (options.ttlMs !== undefined) checkedTtl(options.ttlMs);
    const { key } = target;
    const lease = leaseOf(options) && { lease: options.lease };
    return await this.repeat(key, options, async (deadline) => {
      const { cache } = this.#source();
      const found = await cache.lookUp(key, "linearizable", deadline.remaining());
      const value = await deadline.within(change(found && target.decode(key, found.bytes)));
      if (value === undefined) throw new TypeError(`change must return the new value of '${key}'`);
      // The bytes are copied, because a codec may reuse its buffer.
      const bytes = bytesFromBinary(stringValueOf(target.encode(value)));
      const ttlMs = options.ttlMs ?? (found === null ? (target.ttlMs ?? cache.defaultTtlMs) : undefined);
      const terms = { ...deadline.remaining(), ...(lease ?? { ttlMs }) };
      return (await cache.cas(key, found?.version ?? 0, bytes, terms)) && bytes;
    });
  }

  /** Adds to a counter in the way that the shard cannot: by `codec`, or with a lease. A new counter begins as `zero`, which is binary. */
  async add(
    key: string,
    by: number | bigint,
    codec: Pick<ValueCodec<unknown>, "add">,
    options: UpdateOptions,
    zero: string | null = null,
  ): Promise<number | bigint> {
    const lease = leaseOf(options) && { lease: options.lease };
    return await this.repeat(key, options, async (deadline) => {
      const { cache } = this.#source();
      const found = await cache.lookUp(key, "linearizable", deadline.remaining());
      const { sum, encoded } = codec.add(key, found === null ? zero : binaryOf(found.bytes), by);
      const terms = {
        ...deadline.remaining(),
        ...(lease ?? { ttlMs: found === null ? options.ttlMs : undefined }),
      };
      return (await cache.cas(key, found?.version ?? 0, encoded, terms)) && sum;
    });
  }

  /** Calls `attempt` after the earlier updates of `key`, and again while it returns null for a conflict. */
  async repeat<Result>(
    key: string,
    options: CallOptions,
    attempt: (deadline: UpdateDeadline) => Promise<Result | null>,
  ): Promise<Result> {
    const deadline = new UpdateDeadline(this.#source(), key, options);
    const earlier = this.#tails.get(key);
    const stored = deadline.within(earlier).then(() => this.#retry(attempt, deadline));
    const tail: Promise<unknown> = Promise.allSettled([earlier, stored]).then(
      () => this.#tails.get(key) === tail && this.#tails.delete(key),
    );
    this.#tails.set(key, tail);
    return await stored;
  }

  async #retry<Result>(
    attempt: (deadline: UpdateDeadline) => Promise<Result | null>,
    deadline: UpdateDeadline,
  ): Promise<Result> {
    for (let conflicts = 0; ; conflicts++) {
      const result = await attempt(deadline);
      if (result !== null) return result;
      const { clock, router } = this.#source();
      await deadline.within(
        sleep(clock, (backoffMs(CONFLICT_BACKOFF, conflicts) * router.randomU32()) / 2 ** 32),
      );
    }
  }
}

/** The timeout and the signal of one update. Its errors are unambiguous, because it never interrupts a write. */
class UpdateDeadline {
  readonly #clock: DataSource["clock"];
  readonly #what: string;
  readonly #signal: CallOptions["signal"];
  readonly #atMs: number;

  constructor({ cache, clock }: DataSource, key: string, { timeoutMs, signal }: CallOptions) {
    this.#clock = clock;
    this.#what = `the update of '${key}'`;
    this.#signal = signal;
    this.#atMs = clock.nowMs() + Math.min(TIMER_MS_MAX, timeoutMs ?? cache.requestTimeoutMs);
  }

  /** Returns the options for the next request. Throws if the update must end. */
  remaining(): CallOptions {
    const timeoutMs = Math.ceil(this.#atMs - this.#clock.nowMs());
    if (timeoutMs <= 0 || this.#signal?.aborted) throw this.#error();
    return { timeoutMs, signal: this.#signal };
  }

  /** Settles as `work` does, unless the update must end first. */
  within<Result>(work: Result | Promise<Result>): Promise<Result> {
    return new Promise((resolve, reject) => {
      const stop = (): void => {
        timer.cancel();
        removeAbortListener(this.#signal, end);
      };
      const end = (): void => {
        stop();
        reject(this.#error());
      };
      const timer = this.#clock.setTimer(Math.max(0, this.#atMs - this.#clock.nowMs()), end);
      Promise.resolve(work).finally(stop).then(resolve, reject);
      if (this.#signal?.aborted) end();
      else addAbortListener(this.#signal, end);
    });
  }

  #error(): CremaError {
    if (this.#signal?.aborted) return gaveUp(this.#what, this.#signal);
    return new CremaError("CREMA_TIMEOUT", `${this.#what} timed out; nothing was changed`, {
      retryable: true,
    });
  }
}
