/** Keys that undecided transactions claim, or that somebody waits for behind them. What leaders remove by themselves leaves those alone. */
export interface LockedKeys {
  /** How many claims there are. Nearly always none: ask this first. */
  readonly count: number;
  /** A prepared transaction holds every key of the shard, as one with a script does. */
  readonly holdsAll: boolean;
  /** A script is running that has not locked the whole shard. */
  readonly isGuarding: boolean;
  has(key: string): boolean;
  /** Whether that script may use `keys` now; null: all of the shard. If not, it must be rolled back, and runs again later. */
  admits(keys: readonly string[] | null): boolean;
}

export const NOTHING_LOCKED: LockedKeys = Object.freeze({
  count: 0,
  holdsAll: false,
  isGuarding: false,
  has: () => false,
  admits: () => true,
});
