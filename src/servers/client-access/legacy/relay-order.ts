/** Keeps the relays of a shard in the order of its log when its leader changes: none begins before those of former leaders have ended. */
import type { ShardId } from "../../../foundation/base/ids.ts";

export class RelayOrder {
  /** By shard, what the next relay has to wait for. */
  readonly #tails = new Map<ShardId, Promise<unknown>>();

  /** Later relays of `shard` wait for `foreign`, which must not reject. */
  waitFor(shard: ShardId, foreign: Promise<unknown>): void {
    this.#extend(shard, Promise.all([this.#tails.get(shard), foreign]));
  }

  /** Calls `begin` at once, unless it has to wait. */
  inTurn(shard: ShardId, begin: () => void): void {
    const tail = this.#tails.get(shard);
    if (tail === undefined) begin();
    else this.#extend(shard, tail.then(begin));
  }

  #extend(shard: ShardId, tail: Promise<unknown>): void {
    this.#tails.set(shard, tail);
    void tail.then(() => {
      if (this.#tails.get(shard) === tail) this.#tails.delete(shard);
    });
  }
}
