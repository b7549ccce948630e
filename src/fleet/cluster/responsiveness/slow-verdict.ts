/** Decides whether a member is slow, by comparing its delays with those of its peers. */
import { SLOW_CAUSES, type SlowCause } from "../cluster-map.ts";

/** In milliseconds; null if nothing was measured. */
export type Delays = Readonly<Record<SlowCause, number | null>>;

export interface SlowVerdict {
  readonly cause: SlowCause;
  readonly ownMs: number;
  /** The same delay of a typical peer. */
  readonly peersMs: number;
}

/** A member is slow if a delay is more than this multiple of its peers'. */
const SLOW_FACTOR = 3;

/** null if no delay of at least `floorMs` stands out. The event loop is judged first, because its delay is part of the other two. */
export function slowVerdict(own: Delays, peers: readonly Delays[], floorMs: number): SlowVerdict | null {
  for (const cause of SLOW_CAUSES) {
    const ownMs = own[cause] ?? 0;
    const peersMs = lowerMedian(peers.flatMap((peer) => comparableMs(peer, cause) ?? []));
    if (peersMs !== null && ownMs >= floorMs && ownMs > SLOW_FACTOR * peersMs)
      return { cause, ownMs, peersMs };
  }
  return null;
}

export function lowerMedian(values: readonly number[]): number | null {
  return [...values].sort((left, right) => left - right)[(values.length - 1) >> 1] ?? null;
}

/** A delay that is below that of a peer's event loop is no reason to prefer that peer. */
function comparableMs(peer: Delays, cause: SlowCause): number | null {
  const delayMs = peer[cause];
  return delayMs === null ? null : Math.max(delayMs, peer["event-loop"] ?? 0);
}
