/**
 * The client side of one ticket in a shard's lock table. Every command for a ticket can be repeated.
 *
 * A lease is counted from the local time at which a request was sent that precedes its start on the shard: the first request of the ticket,
 * or a renewal. So it ends here first, without comparing clocks.
 */
import { RETRY_MS } from "../../../foundation/base/backoff.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import { faultError } from "../../../requests/contracts/promised-reply.ts";
import type { LockGrantPoller, TicketListener } from "../../../requests/routing/locks/lock-grant-poller.ts";
import type { TicketName } from "../../../storage/shard/locks/lock-records.ts";
import type { LogOp } from "../../../storage/shard/log-op.ts";
import { ErrorReply, type Reply } from "../../../storage/shard/reply.ts";
import { binaryFromText } from "../../../storage/shard-codec/binary-text.ts";
import type { DataSource } from "../data-source.ts";
import { type Grant, type LockTerms, type LockWait, unconfirmed } from "./lock-wait.ts";
import { CERTAIN_SHARE, sendRenewal } from "./renewal.ts";

/** A grant with less than this share of its lease left is renewed before the caller gets it. */
const USABLE_SHARE = 2 / 3;
/** The maximum renewals of a new grant. If round trips take most of the TTL, more would only keep the lock from other waiters. */
const GRANT_RENEWALS_MAX = 3;

type Status = readonly [place: number, token: number, isOffer: number];

/** A notification of a grant. Token 0 means that the ticket has to be sent again. */
interface GrantNotice {
  readonly token: number;
  readonly isOffer: boolean;
}

export class LockTicket implements Grant, TicketListener {
  token = 0;
  untilMs: number;
  readonly #source: DataSource;
  readonly #terms: LockTerms;
  readonly #ttlMs: number;
  readonly #name: string;
  /** The lock's shard. A split changes it and `#channel`. */
  #shard: ShardId;
  #channel: LockGrantPoller;
  readonly #id: number;
  #place = 0;
  /** Until the ticket is held, a renewal claims an offer, and must keep its order with the requests for the lock. */
  #isHeld = false;
  /** The latest `acquire-lock`. */
  #requested: Promise<unknown> = Promise.resolve();
  /** An `acquire-lock` has failed that the shard may still apply. */
  #isUncertain = false;
  #notice: GrantNotice | null = null;
  #onNotice: (() => void) | null = null;

  constructor(source: DataSource, terms: LockTerms, ttlMs: number) {
    const { router, clock } = source;
    this.#source = source;
    this.#terms = terms;
    this.#ttlMs = ttlMs;
    this.#name = binaryFromText(terms.tableName);
    this.#shard = router.shardOf(this.#name);
    this.#channel = router.locks.pollerOf(this.#shard);
    this.#id = router.locks.nextTicketId();
    this.untilMs = clock.nowMs() + ttlMs * CERTAIN_SHARE;
  }

  get ticket(): TicketName {
    return { owner: this.#channel.owner, id: this.#id };
  }

  /** Resolves with this ticket once it holds the lock; null if the lock is taken and the call does not wait. */
  async acquire(wait: LockWait): Promise<Grant | null> {
    if (wait.reason !== null) throw wait.reason;
    this.#channel.add(this.#id, this);
    try {
      this.#isHeld = await this.#acquire(wait);
      if (this.#isHeld) return this;
      this.#channel.delete(this.#id);
      return null;
    } catch (error) {
      if (!(error instanceof CremaError)) throw error;
      throw (await this.#withdraw()) ? error : unconfirmed(error);
    }
  }

  async renew(): Promise<boolean> {
    const sentMs = this.#source.clock.nowMs();
    const sendInLane = (): Promise<Reply> => this.#send({ type: "renew-lock", ...this.ticket });
    const renewal = { id: this.#id, ttlMs: this.#ttlMs, opens: false, isLock: true };
    const shard = this.#source.router.shardOf(this.#name);
    const token = await (this.#isHeld ? sendRenewal(this.#source, shard, renewal, sendInLane) : sendInLane());
    if (token === 0) return false;
    this.token = token as number;
    this.untilMs = sentMs + this.#ttlMs * CERTAIN_SHARE;
    return true;
  }

  /** Releases the lock. If this rejects, the release is retried in the background. */
  async release(): Promise<boolean> {
    try {
      return await this.#release();
    } catch (error) {
      void this.#releaseEventually();
      throw error;
    }
  }

  granted(token: number, isOffer: boolean): void {
    this.#notice = { token, isOffer };
    this.#onNotice?.();
  }

  dropped(): void {
    this.granted(0, false);
  }

  /** Requests the lock and awaits the grant. Only a failed first request or a denial is thrown; a queued ticket outlasts outages. */
  async #acquire(wait: LockWait): Promise<boolean> {
    for (;;) {
      try {
        const requested = this.#request(wait.waits);
        this.#requested = requested;
        const status = await wait.race(requested);
        if (status === null) return false;
        const [, token, isOffer] = status;
        if (token === 0) wait.foundTaken();
        const news = token === 0 ? await wait.race(this.#nextNotice()) : { token, isOffer: isOffer === 1 };
        if (news.token !== 0 && (await this.#acceptGrant(news, wait))) return true;
      } catch (error) {
        if (!(error instanceof CremaError) || wait.reason !== null || this.#place === 0 || !wait.waits)
          throw error;
        if (error.code === "CREMA_NOT_ALLOWED") throw error;
        await wait.pause(RETRY_MS.urgent);
      }
    }
  }

  async #request(waits: boolean): Promise<Status | null> {
    const { permits, value } = this.#terms;
    this.#notice = null;
    try {
      const status = (await this.#send({
        type: "acquire-lock",
        owner: this.#channel.owner,
        id: this.#id,
        name: this.#name,
        place: this.#place,
        permits,
        ttlMs: this.#ttlMs,
        waits,
        value,
      })) as Status | null;
      if (status !== null) this.#place = status[0];
      return status;
    } catch (error) {
      if (error instanceof CremaError && error.ambiguous) this.#isUncertain = true;
      throw error;
    }
  }

  /** Withdraws the ticket. Resolves to true if the shard certainly no longer has it. */
  async #withdraw(): Promise<boolean> {
    this.#channel.delete(this.#id);
    // During a change of leaders, a release could overtake a request that is still in flight.
    await Promise.allSettled([this.#requested]);
    if (this.#isUncertain) {
      void this.#releaseEventually();
      return false;
    }
    if (this.#place === 0) return true;
    const [released] = await Promise.allSettled([this.release()]);
    return released.status === "fulfilled";
  }

  #nextNotice(): Promise<GrantNotice> {
    return new Promise((resolve) => {
      this.#onNotice = () => {
        if (this.#notice !== null) resolve(this.#notice);
      };
      // A grant on the new shard may have come before this ticket listened there.
      if (this.#followSplit()) this.#notice ??= { token: 0, isOffer: false };
      if (this.#notice === null) this.#channel.expect(this.#id);
      else resolve(this.#notice);
    });
  }

  /** Accepts a grant, and renews it if it is an offer or too little of its lease is left. Resolves to false if it has expired. */
  async #acceptGrant({ token, isOffer }: GrantNotice, wait: LockWait): Promise<boolean> {
    this.token = token;
    if (!isOffer && this.#hasLeaseLeft(USABLE_SHARE)) return true;
    for (let left = GRANT_RENEWALS_MAX; left > 0; left--) {
      if (!(await wait.race(this.renew()))) return false;
      if (this.#hasLeaseLeft(1 - USABLE_SHARE)) break;
    }
    return true;
  }

  #hasLeaseLeft(share: number): boolean {
    return this.untilMs - this.#source.clock.nowMs() >= this.#ttlMs * share;
  }

  async #release(): Promise<boolean> {
    this.#channel.delete(this.#id);
    return (await this.#send({ type: "release-lock", owner: this.#channel.owner, id: this.#id })) === 1;
  }

  /** Retries the release for one time to live. By then a lease has expired, and the shard drops or grants a waiter by itself. */
  async #releaseEventually(): Promise<void> {
    const { clock, router } = this.#source;
    this.#channel.delete(this.#id);
    for (const untilMs = clock.nowMs() + this.#ttlMs; clock.nowMs() < untilMs;) {
      await router.locks.pause(RETRY_MS.urgent);
      if (router.locks.isClosed) return;
      try {
        await this.#release();
        return;
      } catch (error) {
        if (!(error instanceof CremaError)) throw error;
      }
    }
  }

  /** Returns whether a split has moved the lock since the last call. */
  #followSplit(): boolean {
    const { router } = this.#source;
    const shard = router.shardOf(this.#name);
    if (shard === this.#shard) return false;
    const wasListening = this.#channel.delete(this.#id);
    this.#shard = shard;
    this.#channel = router.locks.pollerOf(shard);
    if (wasListening) this.#channel.add(this.#id, this);
    return true;
  }

  #send(command: LogOp): Promise<Reply> {
    const { cache } = this.#source;
    this.#followSplit();
    return new Promise((resolve, reject) =>
      cache.requests.write(this.#shard, command, cache.requestTimeoutMs, {
        reply: (reply) => (reply instanceof ErrorReply ? reject(this.#errorOf(reply)) : resolve(reply)),
        fail: reject,
      }),
    );
  }

  #errorOf(fault: ErrorReply): CremaError {
    if (fault.code !== "shard-full") return faultError(fault);
    const message = `shard ${this.#shard} has reached its limit of locks and waiters`;
    return new CremaError("CREMA_CAPACITY", message, { retryable: true, retryAfterMs: 1_000 });
  }
}
