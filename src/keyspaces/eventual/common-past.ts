/**
 * How far back all replicas are known to have the same: what was written anywhere before that has reached everybody. Tombstones from that time can go,
 * for there is no older value left that they would have to hold down.
 */
import type { NodeId } from "../../foundation/base/ids.ts";

/** Tombstones go in so many steps, at about the same time everywhere: replicas that purge differently seem to differ. */
const STEPS = 24;

export class CommonPast {
  readonly #peers: () => readonly NodeId[];
  /** By member: this replica has all that it had, or was written there, before that. */
  readonly #takenMs = new Map<NodeId, number>();
  /** By member: it says to have all that was written anywhere before that. */
  readonly #claimedMs = new Map<NodeId, number>();

  /** The time that a replica without living peers trusts, minus the monotonic clock; null before the first purge of an empty replica. */
  #trustedOffsetMs: number | null;
  /** When its clock was first found far ahead of that time, on the monotonic clock. */
  #jumpedAtMs: number | null = null;

  /** `peers`: all other members that live. `latestMs`: the latest stamp that the replica starts with, or 0. `nowMs`: the monotonic clock. */
  constructor(peers: () => readonly NodeId[], latestMs: number, nowMs: number) {
    this.#peers = peers;
    this.#trustedOffsetMs = latestMs === 0 ? null : latestMs - nowMs;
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
  floorMs(clockMs: number, keptMs: number, nowMs: number): number {
    const commonMs = this.#least(this.hasAllMs(clockMs), this.#claimedMs);
    const stepMs = Math.max(1, Math.floor(keptMs / STEPS));
    const trustedMs = this.#trusted(commonMs, nowMs, keptMs, stepMs);
    return Math.max(0, Math.floor((trustedMs - keptMs) / stepMs) * stepMs);
  }

  /**
   * Returns `commonMs`, unless it rests on one clock that has jumped forward by more than `stepMs`. Such a jump counts only after `keptMs`
   * on the monotonic clock, or it would purge tombstones that absent members still need.
   */
  #trusted(commonMs: number, nowMs: number, keptMs: number, stepMs: number): number {
    if (commonMs === 0) return 0;
    const expectedMs = this.#trustedOffsetMs === null ? commonMs : this.#trustedOffsetMs + nowMs;
    if (this.#peers().length === 0 && commonMs > expectedMs + stepMs) {
      this.#jumpedAtMs ??= nowMs;
      if (nowMs - this.#jumpedAtMs < keptMs) return expectedMs;
    }
    this.#jumpedAtMs = null;
    this.#trustedOffsetMs = commonMs - nowMs;
    return commonMs;
  }

  /** Who does not count any more is forgotten: when it comes back, it has missed something. */
  #least(ownMs: number, byPeer: Map<NodeId, number>): number {
    const peers = this.#peers();
    for (const peer of byPeer.keys()) if (!peers.includes(peer)) byPeer.delete(peer);
    return Math.min(ownMs, ...peers.map((peer) => byPeer.get(peer) ?? 0));
  }
}
