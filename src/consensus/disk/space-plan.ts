/**
 * Decides which checkpoints a log store needs and which fallbacks it gives up, so that its size follows the data. A *fallback* is
 * what replaces a group's newest checkpoint if that is damaged: older checkpoints with the log since, or a copy of the file.
 *
 * With two checkpoints kept, the budget is three times the data plus a constant. The checkpoints take at most two thirds of it, and
 * the log gets the rest. A disk with room adds up to the size of the data, which halves the number of checkpoints. The log is shared
 * and shrinks only at its front, so ages are measured in bytes of the whole log.
 * @see docs/decisions/0011-log-in-leveldb.md
 */
import type { GroupId } from "../../foundation/base/ids.ts";

/** The disk space of one group, in bytes. */
export interface GroupSpace {
  readonly group: GroupId;
  /** An upper bound for the size of a checkpoint that is taken now. */
  readonly dataBytes: number;
  readonly newestFileBytes: number;
  /** The size of the fallback's files, or null if the group has no fallback. */
  readonly fallbackFileBytes: number | null;
  /** Whether the group has given up its fallback, and waits for a copy of its checkpoint. */
  readonly isCopyOwed: boolean;
  /** The size of the group's entries since its oldest checkpoint. */
  readonly logBytes: number;
  /** The size of the group's entries since its newest checkpoint. */
  readonly newLogBytes: number;
  /** How much the whole log has grown since the first record that the group needs. */
  readonly ageBytes: number;
  /** How much the whole log has grown since the first entry after the newest checkpoint. */
  readonly newAgeBytes: number;
}

export interface StoreSpace {
  readonly groups: readonly GroupSpace[];
  /** The size of the log from its first needed record on. */
  readonly logBytes: number;
  readonly checkpointsKept: number;
  /** The constant part of the budget. */
  readonly baseBytes: number;
  /** How much the store may grow before free space runs short. It is negative if the store should shrink. */
  readonly spareBytes: number;
  /** The free space of the disk if that is near or below its minimum, otherwise null. */
  readonly lastFreeBytes: number | null;
}

export interface SpacePlan {
  /** Groups that need a checkpoint. */
  readonly checkpoints: readonly GroupId[];
  /** Groups whose fallback takes too much space. */
  readonly releases: readonly GroupId[];
  /** Records that are older than this many bytes of the log should be rewritten at its end. */
  readonly ageBytesMax: number;
}

/** LevelDB needs this much beside the records, for a full buffer and the table that is made of it. */
export const DATABASE_BYTES = 32 * 1024 * 1024;
/** A group with more than this in its log is never rewritten. */
export const LOG_REWRITE_BYTES_MAX = 32 * 1024 * 1024;
/** A log is rewritten instead of checkpointed if the checkpoint is this many times larger. */
const CHECKPOINT_TO_LOG_RATIO_MIN = 16;
/** On a small disk, the log may still reach this share of the checkpoints, which bounds the work per written byte. */
const LOG_SHARE_MIN = 1 / 8;
/** The log may grow by this share of a checkpoint while that is written. @see host/checkpoint-queue.ts */
const GROWTH_SHARE = 1 / 4;
/** A checkpoint is taken, or a fallback deleted, only if that frees more than this. */
const GAIN_BYTES_MIN = 64 * 1024;
/** A disk of the documented size has this much beyond the budget. Only further space counts as room for a longer log. */
const MARGIN_BYTES = 128 * 1024 * 1024;
/** A longer log takes at most this share of the room, because other stores and programs may use the same disk. */
const ROOM_SHARE = 1 / 4;

export function planSpace(space: StoreSpace): SpacePlan {
  const { groups, lastFreeBytes } = space;
  const kept = keptCount(space);
  const budgetBytes = budgetOf(space);
  const isOverBudget = usedBytes(space) > budgetBytes;
  const fileBytes = sum(
    groups,
    (each) => each.newestFileBytes + Math.max((kept - 1) * nextFileBytes(each), each.fallbackFileBytes ?? 0),
  );
  const logBytesMax = Math.max(budgetBytes - fileBytes, LOG_SHARE_MIN * fileBytes, space.baseBytes / kept);
  const periodBytes = logBytesMax / kept;

  const needsCheckpoint = (each: GroupSpace): boolean => {
    if (each.newLogBytes === 0) return false;
    const nextBytes = nextFileBytes(each);
    if (lastFreeBytes !== null) {
      const gainBytes = each.newestFileBytes + each.newLogBytes - nextBytes;
      // The checkpoint must leave space for the log, or the record that names it could not be written.
      const fits = nextBytes + Math.min(nextBytes, DATABASE_BYTES) < lastFreeBytes;
      return fits && gainBytes > GAIN_BYTES_MIN + LOG_SHARE_MIN * nextBytes;
    }
    // A fallback that is too old or already gone would be replaced by a copy. A checkpoint that is due soon replaces it with less work.
    const dueAgeBytes = each.isCopyOwed || each.ageBytes > logBytesMax ? periodBytes / 2 : periodBytes;
    if (each.newAgeBytes > dueAgeBytes && !isWorthRewriting(each)) return true;
    return isOverBudget && hasShrunk(each.newestFileBytes, each);
  };
  const needsRelease = (each: GroupSpace): boolean => {
    if (each.fallbackFileBytes === null) return false;
    const oldLogBytes = each.logBytes - each.newLogBytes;
    if (lastFreeBytes !== null) return each.fallbackFileBytes + oldLogBytes > GAIN_BYTES_MIN;
    if (each.ageBytes > logBytesMax && oldLogBytes > 0 && !isWorthRewriting(each)) return true;
    // A fallback is replaced by a copy of the newest checkpoint, so that one must be small first.
    return (
      isOverBudget &&
      hasShrunk(each.fallbackFileBytes / (kept - 1), each) &&
      !hasShrunk(each.newestFileBytes, each)
    );
  };
  return {
    checkpoints: groups.filter(needsCheckpoint).map(({ group }) => group),
    releases: groups.filter(needsRelease).map(({ group }) => group),
    ageBytesMax: logBytesMax,
  };
}

/** Whether the budget has room for a new checkpoint of `group` beside the group's fallback. */
export function fitsBesideFallback(space: StoreSpace, group: GroupSpace): boolean {
  return usedBytes(space) + (1 + GROWTH_SHARE) * nextFileBytes(group) <= budgetOf(space);
}

/** Whether rewriting the group's log costs much less than a checkpoint. */
export function isWorthRewriting({ logBytes, newestFileBytes }: GroupSpace): boolean {
  return logBytes <= Math.min(LOG_REWRITE_BYTES_MAX, newestFileBytes / CHECKPOINT_TO_LOG_RATIO_MIN);
}

function hasShrunk(fileBytes: number, { dataBytes }: GroupSpace): boolean {
  return fileBytes > dataBytes + GAIN_BYTES_MIN;
}

function nextFileBytes({ dataBytes, newestFileBytes, newLogBytes }: GroupSpace): number {
  return Math.min(dataBytes, newestFileBytes + newLogBytes);
}

/** A store that keeps one checkpoint has two while it writes the next. */
function keptCount({ checkpointsKept }: StoreSpace): number {
  return Math.max(2, checkpointsKept);
}

function budgetOf(space: StoreSpace): number {
  const dataBytes = sum(space.groups, (each) => each.dataBytes);
  const neededBytes = (keptCount(space) + 1) * dataBytes + space.baseBytes;
  const availableBytes = usedBytes(space) + space.spareBytes;
  const roomBytes = Math.max(0, availableBytes - neededBytes - MARGIN_BYTES);
  return Math.min(neededBytes + Math.min(dataBytes, ROOM_SHARE * roomBytes), availableBytes);
}

function usedBytes({ groups, logBytes }: StoreSpace): number {
  return logBytes + sum(groups, (each) => each.newestFileBytes + (each.fallbackFileBytes ?? 0));
}

function sum(groups: readonly GroupSpace[], bytesOf: (group: GroupSpace) => number): number {
  return groups.reduce((total, group) => total + bytesOf(group), 0);
}
