/**
 * Counts successful requests in the proportions in which a workload offers them. While expensive writes queue up, the cheap reads between
 * them still succeed. A plain count would rise with that change of the mix, and would also hide writes that never succeed.
 */
export class MixCounter {
  readonly #successes: number[];

  /** The kinds of requests repeat after `period` requests. */
  constructor(period: number) {
    this.#successes = new Array(period).fill(0);
  }

  /** The successful requests that make up whole periods. */
  get count(): number {
    return this.#successes.length * Math.min(...this.#successes);
  }

  add(number: number): void {
    this.#successes[number % this.#successes.length]++;
  }

  reset(): void {
    this.#successes.fill(0);
  }
}
