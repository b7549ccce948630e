/** Conditional writes at cluster version 1, which has no transactions. They are not atomic. */
import type { Reply } from "../../../storage/shard/reply.ts";
import type { TransactionCondition, TransactionStep } from "../../../storage/shard/shard-api.ts";
import type { FoundValue } from "../cache-values.ts";

interface Requests {
  lookUp(key: TransactionCondition): Promise<FoundValue | null>;
  write(at: TransactionStep, command: NonNullable<TransactionStep["command"]>): Promise<Reply>;
}

/** Reads the conditions, then sends each step. Returns null if a condition does not hold. */
export async function writeSequentially(
  requests: Requests,
  steps: readonly TransactionStep[],
  conditions: readonly TransactionCondition[],
): Promise<readonly Reply[] | null> {
  for (const condition of conditions)
    if (((await requests.lookUp(condition))?.version ?? 0) !== condition.version) return null;
  return Promise.all(steps.map((step) => step.command && requests.write(step, step.command)));
}
