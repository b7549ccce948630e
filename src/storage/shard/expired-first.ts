/**
 * The answer of a leader that was asked about keys which expired since the newest applied entry. Expiry is
 * linearizable, so an entry must be committed first that is stamped behind that time. From then on the keys are
 * absent at machine time, on every replica, whether or not they have been removed yet.
 */
import type { ExpiryItem } from "../store/keyspace.ts";

/** Keys removed by one such entry, at most. */
export const EXPIRED_FIRST_MAX = 1_000;

/** "Commit a `remove-expired` of these items, then ask again at machine time." */
export class ExpiredFirst {
  /** Some of the expired keys, at least one. */
  readonly items: readonly ExpiryItem[];

  constructor(items: readonly ExpiryItem[]) {
    this.items = items;
  }
}
