/**
 * How new a replica must be to answer the local reads of this node: they may be old, but not older than what callers of this node were told.
 * Whoever has written through a node reads there what was written, or something newer.
 *
 * The measure is the index of log entries. It is optional in a response: a write that was acknowledged without it is found only by a leader
 * with a majority behind it, until one of those has told how far it is.
 */

/** Where an index should be: the node that answered does not tell it. */
export const NOT_TOLD = 0;

/** One for each shard. */
export class ReadFloor {
  /** A replica that has applied the entry at this index holds all that callers were told. `Infinity`: none can say so of itself. */
  index = 0;
  /** The highest index that was told. */
  #told = 0;
  #moment = 1;
  /** When a leader last did not tell. */
  #untoldAt = 0;

  /** Rises with everything that callers are told. Never 0. */
  get moment(): number {
    return this.#moment;
  }

  /** The entry at `index` has applied a write, and its caller is about to hear of it. */
  acknowledged(index: number): void {
    this.#moment++;
    if (index === NOT_TOLD) {
      this.#untoldAt = this.#moment;
      this.index = Number.POSITIVE_INFINITY;
    } else if (index > this.#told) {
      this.#told = index;
      if (this.index !== Number.POSITIVE_INFINITY) this.index = index;
    }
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
    if (index === NOT_TOLD || this.#untoldAt > moment) return;
    if (index > this.#told || this.#moment === moment) this.#told = index;
    this.index = this.#told;
  }
}
