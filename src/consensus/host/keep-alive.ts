/**
 * Keeps a node's leaderships while it runs work that cannot pause, such as a script. The work reports its progress, and once the Raft tick is
 * overdue, the node sends keep-alive datagrams, which need no event loop. Its peers then do not count its silence. A node that hangs, is
 * paused or has died sends none. This changes only when elections start, never what a vote or an acknowledgement means.
 * @see docs/decisions/0040-work-of-a-request.md
 */
import type { NodeId } from "../../foundation/base/ids.ts";
import type { Clock } from "../../foundation/ports/clock.ts";

/** The first keep-alive is sent this long after the last tick, and further ones at the same interval. */
const INTERVAL_TICKS = 2;

export class KeepAlive {
  readonly #clock: Pick<Clock, "nowMs">;
  readonly #intervalMs: number;
  readonly #validTicks: number;
  /** The ticks for which the last keep-alive of each peer is still valid. */
  readonly #busyPeers = new Map<NodeId, number>();
  #tickedAtMs = Number.POSITIVE_INFINITY;
  #sentAtMs = Number.NEGATIVE_INFINITY;

  /** A keep-alive is valid for one election timeout, which covers garbage collections between two reports of progress. */
  constructor(clock: Pick<Clock, "nowMs">, tickMs: number, electionTimeoutTicks: number) {
    this.#clock = clock;
    this.#intervalMs = INTERVAL_TICKS * tickMs;
    this.#validTicks = electionTimeoutTicks;
  }

  /** Whether to send a keep-alive now, before `expectedMs` more of blocking work. If so, it counts as sent. */
  takeDue(expectedMs: number): boolean {
    const nowMs = this.#clock.nowMs();
    if (Math.min(nowMs + expectedMs - this.#tickedAtMs, nowMs - this.#sentAtMs) < this.#intervalMs)
      return false;
    this.#sentAtMs = nowMs;
    return true;
  }

  received(peer: NodeId): void {
    this.#busyPeers.set(peer, this.#validTicks);
  }

  isBusy(peer: NodeId): boolean {
    return this.#busyPeers.has(peer);
  }

  /** Counts a Raft tick, and returns the peers that are busy during it. */
  tick(): readonly NodeId[] {
    this.#tickedAtMs = this.#clock.nowMs();
    for (const [peer, ticks] of this.#busyPeers) {
      if (ticks === 0) this.#busyPeers.delete(peer);
      else this.#busyPeers.set(peer, ticks - 1);
    }
    return [...this.#busyPeers.keys()];
  }
}
