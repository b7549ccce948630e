import type { ShardContext } from "../../../storage/shard/execution/shard-context.ts";
import { scanSteps } from "../../../storage/shard/metering/prices.ts";
import type { ErrorReply } from "../../../storage/shard/reply.ts";
import { takeCheckedBytes } from "../../../storage/store/collections/hash-view.ts";

/** Charges for the field expiry checks that reads of `value` have made so far. Their cost grows with the length of the names. */
export function chargeExpiryChecks(context: ShardContext, value: unknown): ErrorReply | null {
  const bytes = takeCheckedBytes(value);
  return bytes === 0 ? null : context.spend(2 * scanSteps(bytes));
}
