/** One worker writes the same number to keys on all shards, in one pipeline. The others read those keys in the opposite order. */
import { Load, type Outcome } from "../integration/load.ts";

/** The depth that this load needs. */
export const ORDERED_KEYS = 8;

export class OrderedLoad extends Load {
  /** Reads that have found a key older than one that was written after it. */
  readonly disorders: string[] = [];
  readonly #lastSeen = new Map<number, number>();
  #round = 0;

  protected next(worker: number, lane: number): readonly string[] {
    if (worker > 0) return ["GET", `ordered:${ORDERED_KEYS - 1 - lane}`];
    if (lane === 0) this.#round++;
    return ["SET", `ordered:${lane}`, `${this.#round}`];
  }

  protected done(worker: number, lane: number, [, key]: readonly string[], outcome: Outcome): void {
    if (worker === 0 || outcome.type !== "acknowledged") return;
    const [seen, before] = [Number(outcome.value), lane === 0 ? 0 : this.#lastSeen.get(worker)];
    if (seen < before) this.disorders.push(`${key} is ${seen}, and a later key was ${before}`);
    this.#lastSeen.set(worker, seen);
  }
}
