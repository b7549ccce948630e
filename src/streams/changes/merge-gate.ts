/** Holds back what a parent has done after a merge until a watch has had all changes of the child, so that each key keeps its order. */
import type { PastMerge } from "../../storage/shard/merge/merge-state.ts";

/** A watch that would have to hold more has fallen behind. */
const HELD_MAX = 100_000;

interface HeldStep {
  readonly revision: number;
  readonly run: () => void;
}

export class MergeGate {
  /** When the present wait began, on the monotonic clock. */
  sinceMs = 0;
  /** Of the last merge that is known. */
  #halvings = 0;
  readonly #awaited: PastMerge[] = [];
  #held: HeldStep[] = [];

  /** The oldest merge whose child is not complete. */
  get awaited(): PastMerge | undefined {
    return this.#awaited[0];
  }

  get isFull(): boolean {
    return this.#held.length > HELD_MAX;
  }

  /** Takes note of `merges` for a watch that began after revision `from`. Returns those that are news and lie before that. */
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

  /** The child of {@link awaited} is complete. */
  open(): void {
    const held = this.#held;
    this.#held = [];
    this.#awaited.shift();
    for (const { revision, run } of held) this.pass(revision, run);
  }
}
