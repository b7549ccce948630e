/**
 * When a value was written: 64 bits of hybrid time, and who wrote it. Any two different writes of a key have different stamps, and every replica
 * orders them alike.
 */
import type { BootNonce } from "../../foundation/base/ids.ts";

export interface Stamp {
  /** Milliseconds since 1970, about; 48 bits. */
  readonly ms: number;
  /** Orders what was written within one millisecond; 16 bits. */
  readonly count: number;
  /** The process that wrote. A node that starts again is another one: its clock may have been set back meanwhile. */
  readonly writer: BootNonce;
}

export const STAMP_MS_MAX = 2 ** 48 - 1;
export const STAMP_COUNT_MAX = 2 ** 16 - 1;

/** Below 0: `one` is older. 0: they are the same write. */
export function compareStamps(one: Stamp, other: Stamp): number {
  if (one.ms !== other.ms) return one.ms - other.ms;
  if (one.count !== other.count) return one.count - other.count;
  if (one.writer === other.writer) return 0;
  return one.writer < other.writer ? -1 : 1;
}
