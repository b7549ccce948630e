/**
 * Delays the changes that a parent shard makes after a merge until a watch has received all changes of the child, so that the
 * changes of each key stay in order.
 */
import type { PastMerge } from "../../storage/shard/merge/merge-state.ts";

/** A watch for which more changes than this are waiting counts as having fallen behind. */
const HELD_MAX = 100_000;

interface HeldStep {
  readonly revision: number;
  readonly run: () => void;
}

export class MergeGate {
  /** When the present wait began, on the monotonic clock. */
  sinceMs = 0;
  /** The halving number of the latest known merge. */
  #halvings = 0;
  readonly #awaited: PastMerge[] = [];
  #held: HeldStep[] = [];

  /** The oldest merge for which changes of the child are still missing. */
  get awaited(): PastMerge | undefined {
    return this.#awaited[0];
  }

  get isFull(): boolean {
    return this.#held.length > HELD_MAX;
  }

  /**
   * Records `merges` for a watch that began after revision `from`. Returns the newly learned merges that happened before that
   * revision, for which the gate does not wait.
   */
  learn(merges: readonly PastMerge[], from: number, nowMs: number): readonly PastMerge[] {
    const news = merges.filter(({ halvings }) => halvings > this.#halvings);
    this.#halvings = news.at(-1)?.halvings ?? this.#halvings;
    if (this.#awaited.length === 0) this.sinceMs = nowMs;
    this.#awaited.push(...news.filter(({ revision }) => revision >= from));
    return news.filter(({ revision }) => revision < from);
  }

  /** Calls `run`, which concerns `revision`, now or when the merges before that are complete. */
  pass(revision: number, run: () => void): void {
    if (revision > (this.awaited?.revision ?? Number.POSITIVE_INFINITY)) this.#held.push({ revision, run });
    else run();
  }

  /** Releases the waiting changes, once all changes of the child of {@link awaited} have been delivered. */
  open(): void {
    const held = this.#held;
    this.#held = [];
    this.#awaited.shift();
    for (const { revision, run } of held) this.pass(revision, run);
  }
}
