/** Keys that undecided transactions claim, or that somebody waits for behind them. What leaders remove by themselves leaves those alone. */
export interface LockedKeys {
  /** How many claims there are. Nearly always none: ask this first. */
  readonly count: number;
  /** A prepared transaction holds every key of the shard, as one with a script does. */
  readonly holdsAll: boolean;
  has(key: string): boolean;
}

export const NOTHING_LOCKED: LockedKeys = Object.freeze({ count: 0, holdsAll: false, has: () => false });
