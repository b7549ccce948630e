/**
 * A leader's records of read leases.
 *
 * Invariant: the leader commits no entry that the holder of a lease may lack. It does not know the holders of earlier terms, so it
 * commits nothing until their leases have ended.
 * @see docs/decisions/0076-read-leases.md
 */
import type { NodeId } from "../../../foundation/base/ids.ts";
import type { QuorumMeasure } from "../quorum.ts";
import { HONOURED_MS, type LeaseClock } from "./lease-host.ts";

/** A holder that stays behind the majority for this long is slow. */
const LAG_MS_MAX = 100;
/** A slow holder gets no lease for this long. */
const BARRED_MS = 3_000;

export interface ReceivedRequest {
  readonly node: NodeId;
  /** The requester's clock, which identifies the request. */
  readonly askedMs: number;
  /** The leader's clock, its machine time and the end of its log when the request arrived. */
  readonly receivedMs: number;
  readonly machineMs: number;
  readonly lastIndex: number;
  /**
   * The ReadIndex round that a quorum must confirm before the grant. It is 0 if the requester and the leader already form a
   * quorum.
   */
  readonly round: number;
}

export class GrantedLeases {
  /** The requests that wait for their round, or for their node to catch up. */
  waiting: ReceivedRequest[] = [];
  /** When the leader last saw a change of members or a transfer in progress. */
  disturbedAtMs = Number.NEGATIVE_INFINITY;
  readonly clock: LeaseClock;
  readonly #matches: QuorumMeasure;
  #granted: ReceivedRequest[] = [];
  /** The time until which leases of earlier terms may be valid, or null once they have ended. */
  #inheritedUntilMs: number | null;
  readonly #barredUntilMs = new Map<NodeId, number>();
  #sample = { atMs: Number.NEGATIVE_INFINITY, agreed: 0 };

  /** `inherits` is true if the leader has just been elected, and leases of earlier terms may be valid. */
  constructor(clock: LeaseClock, matches: QuorumMeasure, inherits: boolean) {
    this.clock = clock;
    this.#matches = matches;
    this.#inheritedUntilMs = inherits ? clock.nowMs() + HONOURED_MS : null;
  }

  /**
   * Returns the highest index that may be committed now. A quorum has the log up to `agreed`, but every lease holder must have
   * the entries too.
   */
  committable(agreed: number): number {
    if (this.#inheritedUntilMs !== null) return 0;
    let held = agreed;
    for (const { node } of this.#granted) held = Math.min(held, this.#matches.of(node));
    return held;
  }

  /** Whether `node` holds a lease, and no other follower does. */
  isSoleHolder(node: NodeId): boolean {
    return this.#granted.length > 0 && this.#granted.every((request) => request.node === node);
  }

  add(request: ReceivedRequest): void {
    this.#granted.push(request);
  }

  /** Forgets one request, which `node` has returned. */
  remove(node: NodeId, askedMs: number): void {
    const isOther = (request: ReceivedRequest): boolean =>
      request.node !== node || request.askedMs !== askedMs;
    this.#granted = this.#granted.filter(isOther);
    this.waiting = this.waiting.filter(isOther);
  }

  /** Forgets all holders, after the entry that ends their leases has been committed. */
  clear(): void {
    this.#granted.length = 0;
  }

  isBarred(node: NodeId): boolean {
    return this.#barredUntilMs.has(node);
  }

  /** Forgets the leases that have ended, and bars slow holders. A quorum holds the log up to `agreed`. */
  expire(agreed: number): void {
    const nowMs = this.clock.nowMs();
    if (this.#inheritedUntilMs !== null && nowMs >= this.#inheritedUntilMs) this.#inheritedUntilMs = null;
    for (const [node, untilMs] of this.#barredUntilMs) if (nowMs >= untilMs) this.#barredUntilMs.delete(node);
    if (nowMs - this.#sample.atMs >= LAG_MS_MAX) {
      for (const { node } of this.#granted)
        if (this.#matches.of(node) < this.#sample.agreed) this.#barredUntilMs.set(node, nowMs + BARRED_MS);
      this.#sample = { atMs: nowMs, agreed };
    }
    this.#granted = this.#granted.filter(({ receivedMs }) => nowMs - receivedMs < HONOURED_MS);
  }
}
