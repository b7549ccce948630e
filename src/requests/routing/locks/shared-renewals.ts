/**
 * Sends the renewals of one process that are due together as one request for each shard, which passes the other writes of the process.
 * If that request fails or is late, each renewal also goes through the shard's lane, which finds leaders and follows splits. The first
 * reply counts.
 */
import { RETRY_MS } from "../../../foundation/base/backoff.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import type { Clock } from "../../../foundation/ports/clock.ts";
import type { RenewAllOp, SharedRenewal } from "../../../storage/shard/locks/lease-ops.ts";
import { RENEWALS_MAX } from "../../../storage/shard/locks/lease-records.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import type { LeaderAttempts } from "./leader-attempts.ts";

/** Timers with the same deadline fire within this time. */
const GATHER_MS = 2;
/** The lane is tried after this share of the shortest time to live, and at the latest after `maxMs`. */
const PATIENCE = Object.freeze({ share: 0.1, maxMs: 1_000 });

export interface SharedRenewalsDeps extends Pick<RenewAllOp, "owner"> {
  readonly clock: Clock;
  readonly attempts: LeaderAttempts;
  layoutVersion(): number;
  pause(delayMs: number): Promise<void>;
  isClosed(): boolean;
}

interface Request {
  readonly renewal: SharedRenewal;
  readonly sendInLane: () => Promise<Reply>;
  readonly settle: (reply: Reply | Promise<Reply>) => void;
}

/** The renewals for one shard, and the layout in which they were addressed. */
interface Gathering {
  readonly layoutVersion: number;
  readonly requests: Request[];
}

export class SharedRenewals {
  readonly #deps: SharedRenewalsDeps;
  readonly #gathering = new Map<ShardId, Gathering>();

  constructor(deps: SharedRenewalsDeps) {
    this.#deps = deps;
  }

  /** Resolves with the reply of `renew-all` to this renewal, or settles as `sendInLane` does. */
  renew(shard: ShardId, renewal: SharedRenewal, sendInLane: () => Promise<Reply>): Promise<Reply> {
    return new Promise((settle) => this.#requestsOf(shard).push({ renewal, sendInLane, settle }));
  }

  #requestsOf(shard: ShardId): Request[] {
    const layoutVersion = this.#deps.layoutVersion();
    const open = this.#gathering.get(shard);
    if (open?.layoutVersion === layoutVersion && open.requests.length < RENEWALS_MAX) return open.requests;
    const gathering: Gathering = { layoutVersion, requests: [] };
    this.#gathering.set(shard, gathering);
    this.#deps.clock.setTimer(GATHER_MS, () => {
      if (this.#gathering.get(shard) === gathering) this.#gathering.delete(shard);
      void this.#send(shard, gathering);
    });
    return gathering.requests;
  }

  async #send(shard: ShardId, { layoutVersion, requests }: Gathering): Promise<void> {
    const { owner, clock, attempts, pause, isClosed } = this.#deps;
    const renewals = requests.map(({ renewal }) => renewal);
    let inLane: number | null = null;
    const useLane = (): void => {
      if (inLane !== null) return;
      inLane = requests.length;
      for (const { sendInLane, settle } of requests) {
        const reply = sendInLane();
        const end = (): void => {
          inLane = (inLane as number) - 1;
          settle(reply);
        };
        reply.then(end, end);
      }
    };
    const patienceMs = Math.min(PATIENCE.maxMs, ...renewals.map(({ ttlMs }) => ttlMs * PATIENCE.share));
    const timer = clock.setTimer(patienceMs, useLane);
    while (inLane !== 0) {
      const replies = await attempts.send(shard, { type: "renew-all", owner, layoutVersion, renewals }, null);
      timer.cancel();
      if (Array.isArray(replies)) for (const [at, { settle }] of requests.entries()) settle(replies[at]);
      else useLane();
      if (replies !== undefined || isClosed()) return;
      await pause(RETRY_MS.urgent);
    }
  }
}
