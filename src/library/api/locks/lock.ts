/**
 * A held lock, read lock or permit of a semaphore. It is renewed until it is released. If its holder dies or is cut off for longer than its
 * time to live, it passes on. A holder that was paused can learn of that too late, so a protected resource should refuse lower tokens.
 */
// @public

import type { AbortSignalLike } from "../../../foundation/base/abort-signal.ts";
import { nameArgument } from "../../../foundation/base/arguments.ts";
import { withCallerStack } from "../../../foundation/base/caller-stack.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import { KEY_BYTES_MAX, LOCK_PERMITS_MAX } from "../../../foundation/base/limits.ts";
import { checkOptions } from "../../../requests/contracts/call-options.ts";
import type { LockUse } from "../../../requests/routing/locks/process-locks.ts";
import { lockName, semaphoreName } from "../../../storage/shard/locks/key-leases.ts";
import { SHARED } from "../../../storage/shard/locks/lock-records.ts";
import { binaryFromText } from "../../../storage/shard-codec/binary-text.ts";
import { checkedTtl } from "../cache-values.ts";
import type { DataSource } from "../data-source.ts";
import { LockTicket } from "./lock-ticket.ts";
import { type Grant, type LockTerms, LockWait, takenError } from "./lock-wait.ts";
import { Renewal } from "./renewal.ts";

/** Options of calls that acquire a lock without waiting. */
export interface TryLockOptions {
  /** How long the lock outlives a dead or partitioned holder, in milliseconds. Default 30,000; at least 100. */
  readonly ttlMs?: number | undefined;
  /** Ends the call. It has no effect on a lock that was granted. */
  readonly signal?: AbortSignalLike | undefined;
}

/** Options of calls that wait for a lock. */
export interface LockOptions extends TryLockOptions {
  /** Maximum wait for the lock, in milliseconds; 0 does not wait. Default: no limit. */
  readonly timeoutMs?: number | undefined;
}

const TRY_OPTIONS: Readonly<Record<keyof TryLockOptions, true>> = Object.freeze({
  ttlMs: true,
  signal: true,
});
const LOCK_OPTIONS: Readonly<Record<keyof LockOptions, true>> = Object.freeze({
  ...TRY_OPTIONS,
  timeoutMs: true,
});
const TTL_MS = 30_000;
const TTL_MS_MIN = 100;

/** An exclusive lock, a read lock, or one permit of a semaphore. */
export type LockKind = "exclusive" | "read" | { readonly permits: number };

/**
 * A held lock, read lock or semaphore permit, renewed until it is released. A paused holder can notice too late that it
 * has lost the lock, so a protected resource should refuse lower values of `token`.
 */
export class Lock {
  /** The name of the lock. */
  readonly name: string;
  /** A fencing token that increases with every holder of this lock. */
  readonly token: number;
  readonly #source: DataSource;
  readonly #grant: Grant;
  readonly #renewal: Renewal;
  readonly #use: LockUse = {
    end: (reason, releases) => this.#lose(reason, releases),
    verify: () => this.#renewal.verify(),
  };
  readonly #lost = new AbortController();
  #releasing: Promise<boolean> | null = null;

  private constructor(source: DataSource, name: string, grant: Grant, ttlMs: number) {
    source.router.locks.add(this.#use);
    this.#source = source;
    this.name = name;
    this.token = grant.token;
    this.#grant = grant;
    this.#renewal = new Renewal(source.clock, grant, ttlMs, () => void this.#lose(undefined, true));
  }

  /** Rejects with CREMA_TIMEOUT while others hold it, CREMA_ABORTED and CREMA_CLOSED. */
  static async acquire(
    source: DataSource,
    name: string,
    kind: LockKind,
    options: LockOptions = {},
  ): Promise<Lock> {
    const lock = await withCallerStack(
      Lock.#acquire(source, termsOf(name, kind), checkOptions(options, LOCK_OPTIONS)),
    );
    if (lock === null) throw takenError(name);
    return lock;
  }

  /** Resolves with null if others hold it or wait for it. */
  static async attempt(
    source: DataSource,
    name: string,
    kind: LockKind,
    options: TryLockOptions = {},
  ): Promise<Lock | null> {
    return withCallerStack(
      Lock.#acquire(source, termsOf(name, kind), { ...checkOptions(options, TRY_OPTIONS), timeoutMs: 0 }),
    );
  }

  static #acquire(source: DataSource, terms: LockTerms, options: LockOptions): Promise<Lock | null> {
    const { timeoutMs = Number.POSITIVE_INFINITY, signal } = options;
    const ttlMs = checkedLockTtl(options.ttlMs ?? TTL_MS);
    if (!(timeoutMs >= 0)) throw new RangeError(`timeoutMs must be >= 0, got ${timeoutMs}`);
    const { connecting } = source.cache;
    // An attempt does not wait for the lock, but waits for the connection like any request.
    if (connecting !== null)
      return connecting.run({ timeoutMs: timeoutMs === 0 ? undefined : timeoutMs, signal }, (leftMs) =>
        Lock.#acquire(source, terms, { ...options, timeoutMs: Math.min(timeoutMs, leftMs) }),
      );
    const wait = new LockWait(source, terms.name, timeoutMs, signal);
    // The constructor throws before the node has joined, and the wait must end then, too.
    const take = async () => new LockTicket(source, terms, ttlMs).acquire(wait);
    return wait.settle(take(), (grant) => new Lock(source, terms.name, grant, ttlMs));
  }

  /** Whether the lock is still held, so that no conflicting holder can exist. */
  get isHeld(): boolean {
    return this.#releasing === null && this.#source.clock.nowMs() < this.#grant.untilMs;
  }

  /**
   * Aborts when the lock is lost or its node or client closes, before another holder can acquire it. `release` does not
   * abort it.
   */
  get signal(): AbortSignal {
    return this.#lost.signal;
  }

  /** Releases the lock. Returns whether it was still held. Idempotent. */
  release(): Promise<boolean> {
    if (this.#releasing !== null) return this.#releasing;
    this.#renewal.end();
    this.#releasing = this.#grant.release();
    // Closing waits for a release that is under way.
    const forget = (): void => this.#source.router.locks.delete(this.#use);
    this.#releasing.then(forget, forget);
    return this.#releasing;
  }

  /** Calls `release`. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.release();
  }

  async #lose(cause: CremaError | undefined, releases: boolean): Promise<void> {
    let releasing = this.#releasing;
    if (releasing === null) {
      this.#renewal.end();
      this.#releasing = Promise.resolve(false);
      const message = `the lock '${this.name}' was lost${cause === undefined ? "" : `: ${cause.message}`}`;
      this.#lost.abort(new CremaError("CREMA_ABORTED", message, { cause }));
      // A late renewal may have extended the lease.
      if (releases) releasing = this.#grant.release();
    }
    try {
      await releasing;
    } catch (error) {
      // The lease expires instead.
      if (!(error instanceof CremaError)) throw error;
    }
    this.#source.router.locks.delete(this.#use);
  }
}

/** Throws `RangeError`. */
export function checkedLockTtl(ttlMs: number): number {
  if (!(ttlMs >= TTL_MS_MIN)) throw new RangeError(`ttlMs must be at least ${TTL_MS_MIN}, got ${ttlMs}`);
  return checkedTtl(ttlMs);
}

/** Throws `RangeError` and CREMA_KEY_INVALID. */
export function termsOf(name: string, kind: LockKind): LockTerms {
  nameArgument("the name of a lock", name);
  const isSemaphore = typeof kind === "object";
  const tableName = isSemaphore ? semaphoreName(name) : lockName(name);
  if (binaryFromText(tableName).length > KEY_BYTES_MAX)
    throw new CremaError(
      "CREMA_KEY_INVALID",
      `the name of a lock must fit into a key of ${KEY_BYTES_MAX} bytes`,
    );
  if (!isSemaphore) return { name, tableName, permits: kind === "read" ? SHARED : 1 };
  const { permits } = kind;
  if (!Number.isSafeInteger(permits) || permits < 1 || permits > LOCK_PERMITS_MAX)
    throw new RangeError(`permits must be a whole number from 1 to ${LOCK_PERMITS_MAX}, got ${permits}`);
  return { name, tableName, permits };
}
