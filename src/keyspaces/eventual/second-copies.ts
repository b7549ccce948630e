/**
 * Implements the level `one-if-reachable`: a write waits until one other holder has it, so that it survives the death of its node.
 *
 * A partition must not stop writes. A holder is therefore given up if it cannot be dialled, or confirms nothing for a while. Later
 * writes do not wait for it until it confirms one of them. A holder that is merely behind keeps confirming, and is waited for.
 */
import type { NodeId } from "../../foundation/base/ids.ts";
import type { Timer } from "../../foundation/ports/clock.ts";
import { APPLIED_HERE, TooFewAnswersError } from "./consistency.ts";
import type { EventualPeers } from "./exchanges.ts";
import type { Place } from "./owners.ts";

/** A holder that confirms nothing for this long, or for half of a write's timeout, counts as unreachable. */
const SILENCE_MS = 2_000;

/** The writes of one message that wait for their second copy. */
export interface SecondCopy {
  readonly timeoutMs: number;
  /** Rejects with {@link TooFewAnswersError} if a holder responds, but is too far behind. */
  readonly confirmed: Promise<void>;
  /** The holders that may still confirm. It is empty when the wait is over. */
  readonly awaited: Set<NodeId>;
  /** Ends the wait. Idempotent. */
  settle(hasFailed: boolean): void;
}

export class SecondCopies {
  readonly #node: Pick<EventualPeers, "clock" | "self" | "members" | "whenUp">;
  readonly #silent = new Set<NodeId>();
  readonly #confirmedAtMs = new Map<NodeId, number>();
  readonly #open = new Set<SecondCopy>();

  constructor(node: Pick<EventualPeers, "clock" | "self" | "members" | "whenUp">) {
    this.#node = node;
  }

  /** Begins a wait for one of the holders at `place`. Returns null if none is reachable. */
  begin(place: Place, timeoutMs: number): SecondCopy | null {
    const awaited = new Set(this.#candidates(place));
    if (awaited.size === 0) return null;
    const { clock } = this.#node;
    const deadlineMs = clock.nowMs() + timeoutMs;
    const silenceMs = Math.min(SILENCE_MS, timeoutMs / 2);
    let end = (_error: TooFewAnswersError | null): void => {};
    const confirmed = new Promise<void>((resolve, reject) => {
      end = (error) => (error === null ? resolve() : reject(error));
    });
    const check = (): void => {
      const nowMs = clock.nowMs();
      for (const peer of [...awaited])
        if (nowMs - (this.#confirmedAtMs.get(peer) ?? Number.NEGATIVE_INFINITY) >= silenceMs)
          this.#giveUp(peer);
      if (nowMs >= deadlineMs) wait.settle(true);
      else if (awaited.size > 0) timer = clock.setTimer(Math.min(silenceMs, deadlineMs - nowMs), check);
    };
    let timer: Timer = clock.setTimer(silenceMs, check);
    const wait: SecondCopy = {
      timeoutMs,
      confirmed,
      awaited,
      settle: (hasFailed) => {
        if (!this.#open.delete(wait)) return;
        timer.cancel();
        awaited.clear();
        end(hasFailed ? new TooFewAnswersError(APPLIED_HERE, [], 1, false) : null);
      },
    };
    this.#open.add(wait);
    return wait;
  }

  /** Records that `peer` has confirmed the message of `waits`. */
  confirmed(peer: NodeId, waits: readonly SecondCopy[]): void {
    this.#silent.delete(peer);
    this.#confirmedAtMs.set(peer, this.#node.clock.nowMs());
    for (const wait of waits) if (wait.awaited.has(peer)) wait.settle(false);
  }

  /** Records that a message to `peer` got no confirmation. That also happens if the link is only full. */
  missed(peer: NodeId): void {
    if (this.#silent.has(peer)) return;
    this.#node.whenUp(peer, (channel) => {
      if (channel === null) this.#giveUp(peer);
    });
  }

  /** There is a new connection with `peer`. */
  met(peer: NodeId): void {
    this.#silent.delete(peer);
    const members = new Set(this.#node.members().map(({ id }) => id));
    for (const known of [this.#silent, this.#confirmedAtMs])
      for (const id of known.keys()) if (!members.has(id)) known.delete(id);
  }

  /** Fails all waits. Idempotent. */
  close(): void {
    for (const wait of [...this.#open]) wait.settle(true);
  }

  /** Holders on other machines are preferred, because workers and containers of one machine fail together. */
  #candidates({ living }: Place): readonly NodeId[] {
    const reachable = living.filter(({ id }) => !this.#silent.has(id));
    const ownHost = this.#node.members().find(({ id }) => id === this.#node.self)?.host;
    const apart = reachable.filter(({ host }) => host === undefined || host !== ownHost);
    return (apart.length > 0 ? apart : reachable).map(({ id }) => id);
  }

  #giveUp(peer: NodeId): void {
    this.#silent.add(peer);
    for (const wait of [...this.#open])
      if (wait.awaited.delete(peer) && wait.awaited.size === 0) wait.settle(false);
  }
}
