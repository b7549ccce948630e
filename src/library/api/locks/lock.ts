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
import type { Lease } from "../../../requests/contracts/lease.ts";
import type { LockUse } from "../../../requests/routing/locks/process-locks.ts";
import { lockName, semaphoreName } from "../../../storage/shard/locks/lock-names.ts";
import { SHARED, type TicketName } from "../../../storage/shard/locks/lock-records.ts";
import { binaryFromText } from "../../../storage/shard-codec/binary-text.ts";
import type { DataSource } from "../data-source.ts";
import type { LockGuard } from "../transaction-operations.ts";
import { HeldLease } from "./held-lease.ts";
import { LockTicket } from "./lock-ticket.ts";
import { type Grant, type LockTerms, LockWait, takenError } from "./lock-wait.ts";
import { checkedLockTtl, Renewal } from "./renewal.ts";
import { leaseEnded, TicketHolder } from "./ticket-holder.ts";

/** Options of calls that acquire a lock without waiting. */
export interface TryLockOptions {
  /** How long the lock outlives a dead or partitioned holder, in milliseconds. Default 30,000; at least 100. */
  readonly ttlMs?: number | undefined;
  /** Renews the lock with this lease, and gives it up when the lease ends. Excludes `ttlMs`. */
  readonly lease?: Lease | undefined;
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
  lease: true,
  signal: true,
});
const LOCK_OPTIONS: Readonly<Record<keyof LockOptions, true>> = Object.freeze({
  ...TRY_OPTIONS,
  timeoutMs: true,
});
const TTL_MS = 30_000;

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
  /** An operation that makes a transaction return null and change nothing unless this lock is still held. */
  readonly ifHeld: LockGuard;
  readonly #source: DataSource;
  readonly #grant: Grant;
  readonly #lease: HeldLease | null;
  /** null if a lease renews the lock. */
  readonly #renewal: Renewal | null;
  readonly #use: LockUse = {
    end: (reason, releases) => this.#lose(reason, releases),
    verify: () => this.#renewal?.verify(),
  };
  readonly #lost = new AbortController();
  #releasing: Promise<boolean> | null = null;

  private constructor(
    source: DataSource,
    terms: LockTerms,
    grant: Grant,
    ttlMs: number,
    lease: HeldLease | null,
  ) {
    source.router.locks.add(this.#use);
    this.#source = source;
    this.name = terms.name;
    this.token = grant.token;
    this.#grant = grant;
    this.ifHeld = new HeldGuard(source, terms, this, grant);
    this.#lease = lease;
    const lose = (): void => void this.#lose(undefined, true);
    this.#renewal = lease === null ? new Renewal(source.clock, grant, ttlMs, lose) : null;
    lease?.add(this.#use, grant);
  }

  /** Rejects with CREMA_TIMEOUT while others hold it, CREMA_ABORTED, CREMA_LEASE_ENDED and CREMA_CLOSED. `value`: see {@link LockTerms}. */
  static async acquire(
    source: DataSource,
    name: string,
    kind: LockKind,
    options: LockOptions = {},
    value?: string,
  ): Promise<Lock> {
    const lock = await withCallerStack(
      Lock.#acquire(source, termsOf(name, kind, value), checkOptions(options, LOCK_OPTIONS)),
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
    const lease = HeldLease.of(options);
    const ttlMs = lease?.ttlMs ?? checkedLockTtl(options.ttlMs ?? TTL_MS);
    if (lease?.isHeldBy(source.cache) === false) throw leaseEnded();
    if (!(timeoutMs >= 0)) throw new RangeError(`timeoutMs must be >= 0, got ${timeoutMs}`);
    const { connecting } = source.cache;
    // An attempt does not wait for the lock, but waits for the connection like any request.
    if (connecting !== null)
      return connecting.run({ timeoutMs: timeoutMs === 0 ? undefined : timeoutMs, signal }, (leftMs) =>
        Lock.#acquire(source, terms, { ...options, timeoutMs: Math.min(timeoutMs, leftMs) }),
      );
    const wait = new LockWait(source, terms.name, timeoutMs, signal, lease);
    // The constructor throws before the node has joined, and the wait must end then, too.
    const take = async () => new LockTicket(source, terms, ttlMs).acquire(wait);
    return wait.settle(take(), (grant) => new Lock(source, terms, grant, ttlMs, lease));
  }

  /** Whether the lock is still held, so that no conflicting holder can exist. */
  get isHeld(): boolean {
    return (
      this.#releasing === null &&
      this.#source.clock.nowMs() < this.#grant.untilMs &&
      this.#lease?.isHeld !== false
    );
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
    this.#endRenewal();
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

  #endRenewal(): void {
    this.#renewal?.end();
    this.#lease?.delete(this.#use);
  }

  async #lose(cause: CremaError | undefined, releases: boolean): Promise<void> {
    let releasing = this.#releasing;
    if (releasing === null) {
      this.#endRenewal();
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

class HeldGuard extends TicketHolder implements LockGuard {
  readonly type = "ifHeld";
  readonly key: string;
  readonly #lock: Lock;
  readonly #grant: Grant;

  constructor(source: DataSource, { tableName }: LockTerms, lock: Lock, grant: Grant) {
    super(source.cache);
    this.key = tableName;
    this.#lock = lock;
    this.#grant = grant;
  }

  get isHeld(): boolean {
    return this.#lock.isHeld;
  }

  get ticket(): TicketName {
    return this.#grant.ticket;
  }
}

/** Throws `RangeError` and CREMA_KEY_INVALID. */
export function termsOf(name: string, kind: LockKind, value?: string): LockTerms {
  nameArgument("the name of a lock", name);
  const isSemaphore = typeof kind === "object";
  const tableName = isSemaphore ? semaphoreName(name) : lockName(name);
  if (binaryFromText(tableName).length > KEY_BYTES_MAX)
    throw new CremaError(
      "CREMA_KEY_INVALID",
      `the name of a lock must fit into a key of ${KEY_BYTES_MAX} bytes`,
    );
  if (!isSemaphore) return { name, tableName, permits: kind === "read" ? SHARED : 1, value };
  const { permits } = kind;
  if (!Number.isSafeInteger(permits) || permits < 1 || permits > LOCK_PERMITS_MAX)
    throw new RangeError(`permits must be a whole number from 1 to ${LOCK_PERMITS_MAX}, got ${permits}`);
  return { name, tableName, permits, value };
}
