/**
 * How new a replica must be to answer the local reads of this node: they may be old, but not older than what callers of this node were told.
 * Whoever has written through a node reads there what was written, or something newer.
 */

/** One for each shard. */
export class ReadFloor {
  /** A replica that has applied the entry at this index holds all that callers were told. */
  index = 0;
  #moment = 1;

  /** Rises with everything that callers are told. Never 0. */
  get moment(): number {
    return this.#moment;
  }

  /** The entry at `index` has applied a write, and its caller is about to hear of it. */
  acknowledged(index: number): void {
    this.#moment++;
    if (index > this.index) this.index = index;
  }

  /** Whether a replica that has applied the entry at `index` may answer. If so, later reads do not go back behind it. */
  admits(index: number): boolean {
    if (index < this.index) return false;
    if (index > this.index) this.acknowledged(index);
    return true;
  }

  /**
   * A leader with a majority behind it has answered what was asked at `moment`, and has applied the entry at `index`: all that was told
   * before lies at or below it. That may be lower than what was known: after a recovery by force the log goes on from an earlier place.
   */
  confirmed(index: number, moment: number): void {
    // A refusal by a node without a replica has index 0.
    if (index > this.index || (index > 0 && this.#moment === moment)) this.index = index;
  }
}
