/** Where versions continue after a restore, a promotion or a recovery, so that none of a lost write is issued again. */

/** More versions than a copy that follows a shard can plausibly lack. */
export const VERSION_GAP = 2 ** 32;
/** An upper bound on the changes per millisecond that a shard sustains. */
const VERSIONS_PER_MS = 1_000;
/** The age of a copy is capped at about four years, so that a wrong clock cannot use up the safe integers. */
const AGE_MS_MAX = 2 ** 37;

/**
 * Returns the version above which new ones begin. `highest` is the highest version in the surviving copy. `ageMs` is the age of
 * a copy that has stopped following, such as a backup; it also puts a second restore of one backup above the first.
 */
export function versionFloor(highest: number, ageMs = 0): number {
  return highest + VERSION_GAP + Math.floor(Math.min(Math.max(0, ageMs), AGE_MS_MAX)) * VERSIONS_PER_MS;
}
