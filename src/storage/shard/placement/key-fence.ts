/**
 * Decides which keys a shard must refuse: those of other shards, and those that a change of the placement rules in progress would
 * move. A sender's map may be old or know no rules at all, so only this check keeps a key on its shard.
 * @see docs/decisions/0059-placement-rules.md
 */

import { guardedKeyOf } from "../../../foundation/base/computed-keys.ts";
import { fitsKeyLimit } from "../../../foundation/base/databases.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import { type HashModulo, ShardMap } from "../../../foundation/sharding/shard-map.ts";
import type { ShardPlacement } from "./shard-placement.ts";

type Payload = Readonly<Record<"key" | "value", (text: string) => void>>;

interface Carrier<Request, Commands> {
  readonly carry: (request: Request, payload: Payload, commands: Commands) => void;
}

export class KeyFence {
  readonly placement: ShardPlacement;
  readonly map: ShardMap;
  /** Whether the shard has handed all its keys to its parent, and refuses every request. */
  readonly isRetired: boolean;
  readonly #next: ShardMap | null;
  #isRefused = false;
  readonly #check: Payload = {
    key: (key) => {
      this.#isRefused ||= !this.admits(key);
    },
    value: () => {},
  };

  constructor(placement: ShardPlacement, hashModulo: HashModulo, isRetired = false) {
    const { rules, next } = placement;
    this.isRetired = isRetired;
    this.placement = placement;
    this.map = new ShardMap({ ...placement, keyRules: rules }, hashModulo);
    this.#next = next === null ? null : new ShardMap({ ...placement, keyRules: next }, hashModulo);
  }

  /** Whether the shard may have keys that it must refuse. */
  get mayRefuseOwnKeys(): boolean {
    return this.isRetired || this.#next !== null;
  }

  /** Returns this shard if it may use `key` now, and otherwise the key's current or future owner. */
  shardOf(key: string): ShardId {
    const owner = this.map.shardOf(key);
    return this.#next === null || owner !== this.placement.shard ? owner : this.#next.shardOf(key);
  }

  admits(key: string): boolean {
    if (this.isRetired || !fitsKeyLimit(key)) return false;
    const { shard } = this.placement;
    if (this.shardOf(key) === shard) return true;
    // The name of a load guard does not always hash to the shard of its key.
    const guarded = guardedKeyOf(key);
    return guarded !== null && this.shardOf(guarded) === shard;
  }

  /** Whether `request`, a log operation or query with the declaration `spec`, names a key that is not admitted. */
  refuses<Request, Commands>(
    spec: Carrier<Request, Commands>,
    request: Request,
    commands: Commands,
  ): boolean {
    this.#isRefused = false;
    spec.carry(request, this.#check, commands);
    return this.#isRefused;
  }
}
