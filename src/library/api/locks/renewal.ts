/** Renews a lease until its holder ends it, and reports its loss by a local timer: before anybody else can hold it, whatever the network does. */
import { RETRY_MS } from "../../../foundation/base/backoff.ts";
import { SINCE } from "../../../foundation/base/cluster-version.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import type { Clock, Timer } from "../../../foundation/ports/clock.ts";
import type { SharedRenewal } from "../../../storage/shard/locks/lease-ops.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import { checkedTtl } from "../cache-values.ts";
import type { DataSource } from "../data-source.ts";

/** Clock rates differ, so a holder relies on only this share of a time to live. */
export const CERTAIN_SHARE = 0.99;
const TTL_MS_MIN = 100;
/** Renewals within one time to live. */
const RENEWALS = 3;
/** Renewals are due at multiples of this share of their time to live, so that those of one process share their requests. */
const BEAT_SHARE = 0.32;
/** The loss is reported this much before the lease ends, because timers are late on a busy machine. */
const NOTICE_SHARE = 0.1;
const NOTICE_MS_MAX = 500;

export interface Renewable {
  /** Until when nobody else can hold it, on the monotonic clock. */
  readonly untilMs: number;
  /** Resolves false if it is lost. */
  renew(): Promise<boolean>;
}

export class Renewal {
  readonly #clock: Clock;
  readonly #lease: Renewable;
  readonly #ttlMs: number;
  readonly #onLost: () => void;
  #next: Timer | null = null;
  #deadline: Timer | null = null;
  #ended = false;

  /** `onLost` is called at most once, and never synchronously. */
  constructor(clock: Clock, lease: Renewable, ttlMs: number, onLost: () => void) {
    this.#clock = clock;
    this.#lease = lease;
    this.#ttlMs = ttlMs;
    this.#onLost = onLost;
    this.schedule();
  }

  /** Stops renewing, without calling `onLost`. Idempotent. */
  end(): void {
    this.#ended = true;
    this.#next?.cancel();
    this.#deadline?.cancel();
  }

  /** Renews at once, to learn whether the lease still exists. */
  verify(): void {
    if (!this.#ended) this.#renewIn(0);
  }

  /** Sets the timers by the present end of the lease. */
  schedule(): void {
    const leftMs = this.#lease.untilMs - this.#clock.nowMs();
    const noticeMs = Math.min(NOTICE_MS_MAX, this.#ttlMs * NOTICE_SHARE);
    this.#deadline?.cancel();
    this.#deadline = this.#clock.setTimer(leftMs - noticeMs, () => this.#lose());
    const dueMs = this.#lease.untilMs - this.#ttlMs * (1 - 1 / RENEWALS);
    this.#renewIn(dueMs - (dueMs % (this.#ttlMs * BEAT_SHARE)) - this.#clock.nowMs());
  }

  #renewIn(delayMs: number): void {
    this.#next?.cancel();
    this.#next = this.#clock.setTimer(delayMs, () => void this.#renew());
  }

  async #renew(): Promise<void> {
    let isHeld: boolean;
    try {
      isHeld = await this.#lease.renew();
    } catch (error) {
      if (!(error instanceof CremaError)) throw error;
      if (this.#ended) return;
      if (error.code === "CREMA_CLOSED") this.#lose();
      else this.#renewIn(Math.min(RETRY_MS.urgent, this.#ttlMs * NOTICE_SHARE));
      return;
    }
    if (this.#ended) return;
    if (isHeld) this.schedule();
    else this.#lose();
  }

  #lose(): void {
    this.end();
    this.#onLost();
  }
}

/** Sends a renewal ahead of the other writes of the process. `sendInLane` sends it behind them, which every cluster version allows. */
export function sendRenewal(
  { cache, router }: DataSource,
  shard: ShardId,
  renewal: SharedRenewal,
  sendInLane: () => Promise<Reply>,
): Promise<Reply> {
  if (!cache.version.allows(SINCE.sharedRenewals)) return sendInLane();
  return router.locks.renewals.renew(shard, renewal, sendInLane);
}

/** Throws `RangeError`. */
export function checkedLockTtl(ttlMs: number): number {
  if (!(ttlMs >= TTL_MS_MIN)) throw new RangeError(`ttlMs must be at least ${TTL_MS_MIN}, got ${ttlMs}`);
  return checkedTtl(ttlMs);
}
