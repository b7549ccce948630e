/** The price of combining sets or sorted sets. A key counts as often as it is named. */

import { MEMBERS_AT_ONCE_MAX } from "../../../storage/shard/execution/arguments.ts";
import type { ShardContext } from "../../../storage/shard/execution/shard-context.ts";
import { STEPS_PER_CHANGED, STEPS_PER_LOOKUP, scanSteps } from "../../../storage/shard/metering/prices.ts";
import { collectionKindOf, isString } from "../../../storage/store/value-table.ts";

export type SetOperation = "union" | "inter" | "diff";

interface Extent {
  readonly size: number;
  readonly bytes: number;
}

const EMPTY: Extent = Object.freeze({ size: 0, bytes: 0 });

/** Each member of the result is collected, then sorted or stored. */
const STEPS_PER_RESULT = 2 * STEPS_PER_CHANGED;

export function algebraPrice(
  context: ShardContext,
  operation: SetOperation,
  keys: readonly string[],
): number {
  const inputs = keys.map((key): Extent => {
    const value = context.valueOf(key);
    if (value === undefined || isString(value)) return EMPTY;
    const kind = collectionKindOf(value);
    return { size: kind.sizeOf(value), bytes: kind.bytesOf(value) };
  });
  const { size, bytes } = visited(operation, inputs);
  if (size > MEMBERS_AT_ONCE_MAX) return 0;
  const lookups = operation === "union" ? 1 : keys.length;
  const visits = size * (STEPS_PER_RESULT + lookups * STEPS_PER_LOOKUP) + (lookups + 1) * scanSteps(bytes);
  return keys.length * STEPS_PER_LOOKUP + visits;
}

/** The members that the operation visits one by one. */
function visited(operation: SetOperation, inputs: readonly Extent[]): Extent {
  const [first = EMPTY] = inputs;
  if (operation === "diff") return first;
  if (operation === "inter")
    return inputs.reduce((smallest, input) => (input.size < smallest.size ? input : smallest), first);
  return inputs.reduce(
    (sum, { size, bytes }) => ({ size: sum.size + size, bytes: sum.bytes + bytes }),
    EMPTY,
  );
}
