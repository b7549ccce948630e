/** A clock hand over only the keys that have an expiry, so that a step costs the same however few they are. */
import type { Entry, ExpiryItem } from "../../store/keyspace.ts";
import type { ShardState } from "../shard-state.ts";

/** A prime above any number of keys: a lap visits every position once, in an order that has nothing to do with the expiries. */
const STRIDE = 2_654_435_761;
/** The keys at the top of the expiry index that are sorted for one proposal. */
const SOONEST_MAX = 2_048;

export class ExpiringHand {
  readonly #shard: ShardState;
  #position = 0;
  /** The keys that are left to visit, the soonest last; null: the hand strides. */
  #soonest: ExpiryItem[] | null = null;
  key = "";
  entry: Entry | undefined = undefined;

  constructor(shard: ShardState) {
    this.#shard = shard;
  }

  /** Begins a choice of victims. `bySoonest`: visits keys in the order of their expiry. */
  begin(bySoonest: boolean): void {
    const { keyspace } = this.#shard;
    const length = Math.min(keyspace.expiring, SOONEST_MAX);
    this.#soonest = bySoonest
      ? Array.from({ length }, (_, at) => keyspace.expiringAt(at)).sort(
          (a, b) => b.expiresAtMs - a.expiresAtMs,
        )
      : null;
  }

  /** Moves to the next key, and sets `key` and `entry`. Returns false if there is none. */
  next(): boolean {
    const { keyspace } = this.#shard;
    if (keyspace.expiring === 0) return false;
    this.#position = (this.#position + STRIDE) % keyspace.expiring;
    const item = this.#soonest === null ? keyspace.expiringAt(this.#position) : this.#soonest.pop();
    if (item === undefined) return false;
    this.key = item.key;
    this.entry = keyspace.get(item.key);
    return true;
  }

  /** Drops its references to the keys. */
  end(): void {
    this.#soonest = null;
    this.entry = undefined;
  }
}
