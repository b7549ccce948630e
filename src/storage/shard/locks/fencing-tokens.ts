/**
 * The counter from which a shard draws fencing tokens. It must also rise where the log has no continuity: in a new cluster, and after a
 * forced recovery. Each such era therefore starts at the leader's wall clock in microseconds, which grows faster than any shard counts.
 */

/** Covers tokens that only lost replicas knew, even if the wall clock is behind. */
const ERA_GAP = 2 ** 22;
/** Reached by the wall clock in the year 2223. Leaves 10^15 safe integers to count on. */
const FLOOR_MAX = 8e15;

export class FencingTokens {
  /** 0 until the first lock is requested. */
  era = 0;
  last = 0;

  /** `revision`: of the shard. Tokens of key-based locks are revisions. */
  next(revision: number): number {
    this.last = Math.max(this.last, revision) + 1;
    return this.last;
  }

  /** Idempotent. */
  beginEra(era: number, wallMs: number): void {
    if (era <= this.era) return;
    this.era = era;
    this.last += ERA_GAP;
    this.raiseTo(wallMs);
  }

  /** Later tokens are above those of every era that began before `wallMs`. */
  raiseTo(wallMs: number): void {
    this.last = Math.max(this.last, Math.min(wallMs * 1_000, FLOOR_MAX));
  }
}
