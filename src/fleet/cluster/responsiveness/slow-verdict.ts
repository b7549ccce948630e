/** Decides whether a member is slow, by comparing its delays with those of its peers. */
import { SLOW_CAUSES, type SlowCause } from "../cluster-map.ts";

/** The delay for each cause in milliseconds, or null if nothing was measured. */
export type Delays = Readonly<Record<SlowCause, number | null>>;

export interface SlowVerdict {
  readonly cause: SlowCause;
  readonly ownMs: number;
  /** The same delay of a typical peer. */
  readonly peersMs: number;
}

/** A member is slow if a delay is more than this multiple of its peers'. */
const SLOW_FACTOR = 3;

/**
 * Returns the first cause whose delay is at least `floorMs` and far above that of the peers, or null if there is none. The event
 * loop is checked first, because its delay is part of the other two.
 */
export function slowVerdict(own: Delays, peers: readonly Delays[], floorMs: number): SlowVerdict | null {
  for (const cause of SLOW_CAUSES) {
    const ownMs = own[cause] ?? 0;
    const peersMs = lowerMedian(peers.flatMap((peer) => comparableMs(peer, cause) ?? []));
    if (peersMs !== null && ownMs >= floorMs && ownMs > SLOW_FACTOR * peersMs)
      return { cause, ownMs, peersMs };
  }
  return null;
}

/**
 * Returns the part of a member's delays that a successor would not have as well. Under a processor quota, the leader is the only member
 * with enough work to be throttled. A peer that gets the share `peersShare` of a processor would stall in the same way once it led, so
 * only that share of a stall counts. `stallMs` is the member's longest recent stall; a round trip can include two.
 */
export function withoutSharedThrottling(own: Delays, stallMs: number, peersShare: number): Delays {
  const rest = (delayMs: number | null): number | null =>
    delayMs === null ? null : delayMs - Math.min(delayMs, 2 * stallMs) * (1 - peersShare);
  return { "event-loop": rest(own["event-loop"]), disk: rest(own.disk), link: rest(own.link) };
}

export function lowerMedian(values: readonly number[]): number | null {
  return [...values].sort((left, right) => left - right)[(values.length - 1) >> 1] ?? null;
}

/**
 * Returns a peer's delay for `cause`, but at least the delay of its event loop. A peer with a fast disk and a slow event loop
 * would be no better as a leader.
 */
function comparableMs(peer: Delays, cause: SlowCause): number | null {
  const delayMs = peer[cause];
  return delayMs === null ? null : Math.max(delayMs, peer["event-loop"] ?? 0);
}
