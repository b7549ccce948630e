/** In entries of cluster version 2 a script may not use an undeclared key that a transaction has locked or waits for, as in release 0.2.0. */
import type { ShardState } from "../../../storage/shard/shard-state.ts";

const LOCKED = "BUSY Script attempted to access a key of a transaction: declare all keys, or try again";

export class LockedKeyCheck {
  readonly #shard: ShardState;
  readonly #declared: ReadonlySet<string>;

  constructor(shard: ShardState, declaredKeys: readonly string[]) {
    this.#shard = shard;
    this.#declared = new Set(declaredKeys);
  }

  /** Returns the error for a command on `key`, or null if the script may use the key. */
  refusalOf(key: string): string | null {
    return this.#shard.isClaimed(key) && !this.#declared.has(key) ? LOCKED : null;
  }
}
