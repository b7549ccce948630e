/**
 * When keys end, by the wall clock, as clients were told. A shard tells how long a key has left by a clock of its own, in whole milliseconds, and its
 * answer takes a while: added to the time here, the same key would end at another moment each time. So what was told
 * stays true as long as it can be: until an answer contradicts it.
 */

/** Keys whose moment is remembered: those asked about last. */
const KEYS_MAX = 1_024;

export class AbsoluteExpiries {
  /** In whole milliseconds since 1970. The key that was asked about last is last. */
  readonly #moments = new Map<string, number>();

  /**
   * The moment at which `key` ends, of which its shard has said between `askedMs` and `answeredMs` that it has `remainingMs` left.
   */
  momentOf(key: string, remainingMs: number, askedMs: number, answeredMs: number): number {
    const measured = Math.floor(answeredMs) + remainingMs;
    const earliest = Math.floor(askedMs) + remainingMs - 1;
    const atMs = Math.min(Math.max(this.#moments.get(key) ?? measured, earliest), measured + 1);
    this.#moments.delete(key);
    this.#moments.set(key, atMs);
    if (this.#moments.size > KEYS_MAX) this.#forgetOldest();
    return atMs;
  }

  #forgetOldest(): void {
    for (const key of this.#moments.keys()) {
      this.#moments.delete(key);
      return;
    }
  }
}
