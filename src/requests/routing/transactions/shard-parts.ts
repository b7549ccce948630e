/** Takes a transaction apart, a part for each shard, and puts the replies together again. */

import type { ShardId } from "../../../foundation/base/ids.ts";
import type { LogOp } from "../../../storage/shard/log-op.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import type { TransactionCondition, TransactionStep } from "../../../storage/shard/shard-api.ts";
import type { StagedRef } from "../../../storage/shard/transactions/part-options.ts";
import type { Step } from "../../../storage/shard/transactions/step.ts";
import type { Condition, Part } from "../../../storage/shard/transactions/transaction.ts";

export interface ShardPart extends Part {
  readonly shard: ShardId;
  readonly steps: Step[];
  readonly conditions: Condition[];
  /** Set if the shard already has all steps but a `hold`. */
  readonly staged?: StagedRef;
  /** Set if the shard already has the long strings, which the steps lack. */
  readonly stagedValues?: StagedRef;
}

/** The parts by ascending shards. */
export function partsOf(
  steps: readonly TransactionStep[],
  conditions: readonly TransactionCondition[],
): readonly ShardPart[] {
  const shard = steps[0]?.shard;
  const isThere = (each: { readonly shard: ShardId }): boolean => each.shard === shard;
  if (shard !== undefined && steps.every(isThere) && conditions.every(isThere))
    return [{ shard, steps: [...steps], conditions: [...conditions] }];
  const parts = new Map<ShardId, ShardPart>();
  const newPart = (shard: ShardId): ShardPart => ({ shard, steps: [], conditions: [] });
  const partOf = (shard: ShardId): ShardPart => parts.getOrInsertComputed(shard, newPart);
  for (const step of steps) partOf(step.shard).steps.push(step);
  for (const condition of conditions) partOf(condition.shard).conditions.push(condition);
  return [...parts.values()].sort((one, other) => one.shard - other.shard);
}

/** The replies in the order of `steps`. `replies`: by shard, in the order that they have there. */
export function inOrderOf(
  steps: readonly TransactionStep[],
  replies: ReadonlyMap<ShardId, readonly Reply[]>,
): readonly Reply[] {
  const taken = new Map<ShardId, number>();
  return steps.map(({ shard }) => {
    const at = taken.get(shard) ?? 0;
    taken.set(shard, at + 1);
    return replies.get(shard)?.[at] ?? null;
  });
}

/** `part` as a transaction of its own. */
export function wholeOf({ steps, conditions }: ShardPart): LogOp {
  return { type: "transaction", steps, conditions };
}
