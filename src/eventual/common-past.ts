/**
 * How far back all replicas are known to have the same: what was written anywhere before that has reached everybody. Tombstones from that time can go,
 * for there is no older value left that they would have to hold down.
 */
import type { NodeId } from "../base/ids.ts";

/** Tombstones go in so many steps, at about the same time everywhere: replicas that purge differently seem to differ. */
const STEPS = 24;

export class CommonPast {
  readonly #peers: () => readonly NodeId[];
  /** By member: this replica has all that it had, or was written there, before that. */
  readonly #takenMs = new Map<NodeId, number>();
  /** By member: it says to have all that was written anywhere before that. */
  readonly #claimedMs = new Map<NodeId, number>();

  /** `peers`: all other members that live. */
  constructor(peers: () => readonly NodeId[]) {
    this.#peers = peers;
  }

  /** Everything was taken from `peer` that it had when its clock said `clockMs`. */
  taken(peer: NodeId, clockMs: number): void {
    this.#takenMs.set(peer, clockMs);
  }

  /** Forgets all comparisons: they do not cover what this replica has taken since. */
  reset(): void {
    this.#takenMs.clear();
  }

  claimed(peer: NodeId, hasAllMs: number): void {
    this.#claimedMs.set(peer, hasAllMs);
  }

  /** This replica has all that was written anywhere before that. `clockMs`: its own clock. */
  hasAllMs(clockMs: number): number {
    return this.#least(clockMs, this.#takenMs);
  }

  /** What was deleted before that can be purged, if it is kept for `keptMs` at least. */
  floorMs(clockMs: number, keptMs: number): number {
    const commonMs = this.#least(this.hasAllMs(clockMs), this.#claimedMs);
    const stepMs = Math.max(1, Math.floor(keptMs / STEPS));
    return Math.max(0, Math.floor((commonMs - keptMs) / stepMs) * stepMs);
  }

  /** Who does not count any more is forgotten: when it comes back, it has missed something. */
  #least(ownMs: number, byPeer: Map<NodeId, number>): number {
    const peers = this.#peers();
    for (const peer of byPeer.keys()) if (!peers.includes(peer)) byPeer.delete(peer);
    return Math.min(ownMs, ...peers.map((peer) => byPeer.get(peer) ?? 0));
  }
}
