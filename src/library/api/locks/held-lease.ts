/**
 * A lease in the process that holds it. One round renews its shards and its locks, and the lease is lost if any of them is.
 *
 * As with a lock, its time is counted from the moment at which a successful round began. So it ends here before it ends on any shard.
 * @see docs/decisions/0043-lock-table.md
 */
import { CremaError } from "../../../foundation/base/errors.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import { CALL_OPTIONS, type CallOptions, checkOptions } from "../../../requests/contracts/call-options.ts";
import type { Lease } from "../../../requests/contracts/lease.ts";
import { promisedReply } from "../../../requests/contracts/promised-reply.ts";
import type { LockUse } from "../../../requests/routing/locks/process-locks.ts";
import type { TicketName } from "../../../storage/shard/locks/lock-records.ts";
import type { DataSource } from "../data-source.ts";
import { LeaseShards } from "./lease-shards.ts";
import { CERTAIN_SHARE, checkedLockTtl, type Renewable, Renewal } from "./renewal.ts";
import { LeaseHolder, leaseEnded, leaseOf } from "./ticket-holder.ts";

/** Options of {@link CremaCache.lease}. `timeoutMs` and `signal` concern only that call. */
export interface LeaseOptions extends CallOptions {
  /** How long the lease outlives a dead or partitioned process, in milliseconds. Default 10,000; at least 100. */
  readonly ttlMs?: number | undefined;
}

const OPTIONS: Readonly<Record<keyof LeaseOptions, true>> = Object.freeze({ ttlMs: true, ...CALL_OPTIONS });
const TTL_MS = 10_000;

export class HeldLease extends LeaseHolder implements Lease, Renewable {
  readonly ttlMs: number;
  readonly #source: DataSource;
  readonly #shards: LeaseShards;
  /** The locks that are held or waited for, each with its grant if it has one. */
  readonly #uses = new Map<LockUse, Renewable | null>();
  readonly #renewal: Renewal;
  readonly #use: LockUse = {
    end: (reason, releases) => this.#lose(reason, releases),
    verify: () => this.#renewal.verify(),
  };
  readonly #lost = new AbortController();
  /** The time until which all shards have the lease, on the monotonic clock. */
  #shardsUntilMs: number;
  #releasing: Promise<boolean> | null = null;

  private constructor(source: DataSource, shards: LeaseShards, ttlMs: number, renewedMs: number) {
    super(source.cache);
    source.router.locks.add(this.#use);
    this.ttlMs = ttlMs;
    this.#source = source;
    this.#shards = shards;
    this.#shardsUntilMs = renewedMs + ttlMs * CERTAIN_SHARE;
    this.#renewal = new Renewal(source.clock, this, ttlMs, () => void this.#lose(undefined, true));
  }

  /** Opens a lease on one shard, so that it is lost in a partition even if it has no keys. If the call fails, that lease expires. */
  static async open(source: DataSource, given: LeaseOptions = {}): Promise<Lease> {
    const { cache, router, clock } = source;
    const options = checkOptions(given, OPTIONS);
    const ttlMs = checkedLockTtl(options.ttlMs ?? TTL_MS);
    if (cache.connecting !== null)
      return cache.connecting.run(options, (timeoutMs) => HeldLease.open(source, { ...options, timeoutMs }));
    const shards = new LeaseShards(source, ttlMs);
    shards.add(router.shardOf(shards.name.owner));
    let sentMs = 0;
    // If the first response has waited for a leader, little of the lease is left.
    for (let left = 2; left > 0 && (sentMs === 0 || clock.nowMs() - sentMs > ttlMs / 3); left--) {
      sentMs = clock.nowMs();
      await promisedReply(
        (sink) =>
          void shards.open(options.timeoutMs).then(
            () => sink.reply(null),
            (error) => sink.fail(error),
          ),
        options.signal,
      );
    }
    return new HeldLease(source, shards, ttlMs, sentMs);
  }

  /** @see leaseOf */
  static of(options: Parameters<typeof leaseOf>[0]): HeldLease | null {
    return leaseOf(options) as HeldLease | null;
  }

  get isHeld(): boolean {
    return this.#releasing === null && this.#source.clock.nowMs() < this.untilMs;
  }

  get signal(): AbortSignal {
    return this.#lost.signal;
  }

  get ticket(): TicketName {
    return this.#shards.name;
  }

  get untilMs(): number {
    let untilMs = this.#shardsUntilMs;
    for (const grant of this.#uses.values()) untilMs = Math.min(untilMs, grant?.untilMs ?? untilMs);
    return untilMs;
  }

  release(): Promise<boolean> {
    if (this.#releasing !== null) return this.#releasing;
    const { isHeld } = this;
    return this.#end(leaseEnded(), true, isHeld);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.release();
  }

  async renew(): Promise<boolean> {
    const sentMs = this.#source.clock.nowMs();
    // A process that was paused must not believe in its lease again.
    if (sentMs >= this.untilMs) return false;
    const locks = [...this.#uses].map(
      async ([use, grant]) => grant === null || (await grant.renew()) || !this.#uses.has(use),
    );
    const isHeld = (await Promise.all([this.#shards.renewAll(), ...locks])).every(Boolean) && this.isHeld;
    if (isHeld) this.#shardsUntilMs = Math.max(this.#shardsUntilMs, sentMs + this.ttlMs * CERTAIN_SHARE);
    return isHeld;
  }

  beginWrite(key: string): void {
    this.#shards.countWrite(key, 1);
  }

  endWrite(key: string): void {
    this.#shards.countWrite(key, -1);
    // A new placement rule may have led the write to a shard that still knows the lease, but is no longer renewed.
    if (this.isHeld) this.prepare(this.#source.router.shardOf(key));
  }

  prepare(shard: ShardId): void {
    if (!this.#shards.add(shard)) return;
    this.#shards.renew(shard).catch((error: unknown) => {
      // The write then fails its condition, and `confirm` reports the cause.
      if (!(error instanceof CremaError)) throw error;
    });
  }

  async confirm(shard: ShardId, timeoutMs: number): Promise<boolean> {
    if (!this.isHeld) return false;
    this.#shards.add(shard);
    if (!(await this.#shards.renew(shard, timeoutMs))) void this.#lose(undefined, true);
    return this.isHeld;
  }

  /** Lets a lock, or the wait for one, end with the lease. The lease renews its `grant`. */
  add(use: LockUse, grant: Renewable | null = null): void {
    this.#uses.set(use, grant);
    if (!this.isHeld) void use.end(leaseEnded(), true);
    else if (grant !== null) this.#renewal.schedule();
  }

  delete(use: LockUse): void {
    this.#uses.delete(use);
  }

  async #lose(cause: CremaError | undefined, releases: boolean): Promise<void> {
    const isNew = this.#releasing === null;
    const reason = leaseEnded(cause);
    const ending = this.#releasing ?? this.#end(reason, releases, false);
    // A later `release` must not fail because this one has.
    const ended = ending.catch((error: unknown) => {
      // The lease expires instead.
      if (!(error instanceof CremaError)) throw error;
      return false;
    });
    if (isNew) {
      this.#releasing = ended;
      this.#lost.abort(reason);
    }
    await ended;
  }

  #end(reason: CremaError, releases: boolean, wasHeld: boolean): Promise<boolean> {
    this.#renewal.end();
    // The listeners of the locks' signals must find the lease ended.
    this.#releasing = Promise.resolve(wasHeld);
    const locks = [...this.#uses.keys()].map((use) => use.end(reason, releases));
    this.#releasing = Promise.all([releases ? this.#shards.endAll() : null, ...locks])
      .then(() => wasHeld)
      // Closing waits for a release that is under way.
      .finally(() => this.#source.router.locks.delete(this.#use));
    return this.#releasing;
  }
}
