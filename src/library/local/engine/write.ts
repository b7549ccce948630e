/** The arguments and outcomes of a write to a stripe. */
import { NEVER, ValueType } from "./record.ts";
import type { Source } from "./value-bytes.ts";

/** Conditions of a write, besides a version and 0 for an absent key. */
export const ANY_VERSION = -1;
export const PRESENT = -2;

/** A sentinel expiry time: keep that of the existing key, or use the store's default for a new key. */
export const KEEP_EXPIRY = -1;

export const DONE = 0;
/** The condition was not met. */
export const REFUSED = 1;
/** Nothing was changed. The engine makes room and tries again. */
export const NO_ROOM = 2;
export type Outcome = typeof DONE | typeof REFUSED | typeof NO_ROOM;

/** The arguments of a write. They are mutable, so that a store reuses one object for all writes. */
export class Write {
  value: Source = "";
  type: number = ValueType.BYTES;
  isAscii = false;
  expiresAtMs = NEVER;
  ifVersion = ANY_VERSION;
  /** Allows overwriting an extended record in place, which needs no memory but frees none either. */
  reusesCapacity = false;
  /** Set by the stripe: the version that the write created. */
  version = 0;
}
