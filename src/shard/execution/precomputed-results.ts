/** Calls that were gone through before their entry is applied. */
import type { MeteredCharges } from "../metering/call-charges.ts";
import type { Reply } from "../reply.ts";
import type { Collection } from "../../store/value-table.ts";

/** Finds them while the entry is applied. */
export interface RehearsedCalls {
  /** Nearly always 0: ask this first. */
  readonly count: number;
  /** Carries out the call with just these arguments; undefined: it was not rehearsed, or the shard has changed since. */
  carryOut(args: readonly string[], charges: MeteredCharges): Reply | undefined;
  /** What `restore` makes of a collection that comes from elsewhere, or undefined likewise. It draws one number. */
  restored(value: Collection): Collection | undefined;
}

export const NOTHING_REHEARSED: RehearsedCalls = Object.freeze({
  count: 0,
  carryOut: () => undefined,
  restored: () => undefined,
});
