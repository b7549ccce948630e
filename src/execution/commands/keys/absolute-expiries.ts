/**
 * When keys end, by the wall clock, as clients were told. A shard tells how long a key has left by a clock of its own, in whole milliseconds, and its
 * answer takes a while: added to the time here, the same key would end at another moment each time. So what was told
 * stays true as long as it can be: until an answer contradicts it. The same holds for a moment that a client has chosen.
 */

/** Keys whose moment is remembered: those asked about last. */
const KEYS_MAX = 1_024;

interface ToldMoment {
  /** In whole milliseconds since 1970. */
  readonly atMs: number;
  /** The key may really end so much later: as long as it took to tell its shard. */
  readonly lateMs: number;
}

export class AbsoluteExpiries {
  /** The key that was asked about last is last. */
  readonly #moments = new Map<string, ToldMoment>();

  /** A client has chosen that `key` ends at `atMs`, of which its shard has heard within `tookMs`. */
  choose(key: string, atMs: number, tookMs: number): void {
    this.#remember(key, { atMs, lateMs: Math.ceil(tookMs) });
  }

  /**
   * The moment at which `key` ends, of which its shard has said between `askedMs` and `answeredMs` that it has `remainingMs` left.
   */
  momentOf(key: string, remainingMs: number, askedMs: number, answeredMs: number): number {
    const measured = Math.floor(answeredMs) + remainingMs;
    const earliest = Math.floor(askedMs) + remainingMs - 1;
    const told = this.#moments.get(key) ?? { atMs: measured, lateMs: 0 };
    const isTrue = told.atMs + told.lateMs >= earliest && told.atMs <= measured + 1;
    const atMs = isTrue ? told.atMs : Math.min(Math.max(told.atMs, earliest), measured + 1);
    this.#remember(key, isTrue ? told : { atMs, lateMs: 0 });
    return atMs;
  }

  #remember(key: string, moment: ToldMoment): void {
    this.#moments.delete(key);
    this.#moments.set(key, moment);
    if (this.#moments.size > KEYS_MAX) this.#forgetOldest();
  }

  #forgetOldest(): void {
    for (const key of this.#moments.keys()) {
      this.#moments.delete(key);
      return;
    }
  }
}
