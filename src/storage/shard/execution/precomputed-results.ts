/** Calls that were gone through before their entry is applied. */

import type { Collection } from "../../store/value-table.ts";
import type { MeteredCharges } from "../metering/call-charges.ts";
import type { Reply } from "../reply.ts";

/** Finds them while the entry is applied. */
export interface PrecomputedResults {
  /** Nearly always 0: ask this first. */
  readonly count: number;
  /** Carries out the call with just these arguments; undefined: it was not rehearsed, or the shard has changed since. */
  carryOut(args: readonly string[], charges: MeteredCharges): Reply | undefined;
  /** What `restore` makes of a collection that comes from elsewhere, or undefined likewise. It draws one number. */
  restored(value: Collection): Collection | undefined;
}

export const NOTHING_PRECOMPUTED: PrecomputedResults = Object.freeze({
  count: 0,
  carryOut: () => undefined,
  restored: () => undefined,
});
