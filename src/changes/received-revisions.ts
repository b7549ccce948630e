/** How far the changes of each shard have been heard, and who waits for more. */
import type { ShardId } from "../base/ids.ts";

interface Waiting {
  readonly revision: number;
  readonly reached: () => void;
}

export class HeardRevisions {
  /** By shard. */
  readonly #heard: number[] = [];
  readonly #waiting = new Map<ShardId, Set<Waiting>>();

  /** Whether anything was heard of `shard`. */
  knows(shard: ShardId): boolean {
    return this.#heard[shard] !== undefined;
  }

  /** All changes of `shard` up to `revision` were heard. */
  note(shard: ShardId, revision: number): void {
    if (revision <= (this.#heard[shard] ?? -1)) return;
    this.#heard[shard] = revision;
    const all = this.#waiting.get(shard);
    if (all === undefined) return;
    for (const waiting of all) if (waiting.revision <= revision && all.delete(waiting)) waiting.reached();
  }

  /** Calls `reached` when `revision` was heard, perhaps at once. Answers how to stop waiting. */
  expect(shard: ShardId, revision: number, reached: () => void): () => void {
    const waiting = { revision, reached };
    const all = this.#waiting.get(shard) ?? new Set();
    this.#waiting.set(shard, all);
    if (revision <= (this.#heard[shard] ?? -1)) reached();
    else all.add(waiting);
    return () => void all.delete(waiting);
  }
}
