/** Where versions continue after a restore, a promotion or a recovery, so that none of a lost write is issued again. */

/** More versions than a copy that follows a shard can plausibly lack. */
export const VERSION_GAP = 2 ** 32;
/** A shard sustains fewer changes than this. */
const VERSIONS_PER_MS = 1_000;
/** Four years. A wrong clock must not use up the safe integers. */
const AGE_MS_MAX = 2 ** 37;

/**
 * `highest`: the highest version in the surviving copy. `ageMs`: the age of a copy that has stopped following, such as a backup. It
 * also puts a second restore of one backup above the first.
 */
export function versionFloor(highest: number, ageMs = 0): number {
  return highest + VERSION_GAP + Math.floor(Math.min(Math.max(0, ageMs), AGE_MS_MAX)) * VERSIONS_PER_MS;
}
