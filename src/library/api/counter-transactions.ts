/**
 * Transactions with increments that their shard cannot apply: those with a schema, a custom codec or a lease, and all of them in a cluster
 * that cannot undo a refused step. Such counters are read first, and their sums are written on the condition that they have not changed.
 */
import { SINCE } from "../../foundation/base/cluster-version.ts";
import {
  checkOptions,
  TRANSACTION_OPTIONS,
  type TransactionOptions,
} from "../../requests/contracts/call-options.ts";
import { bytesFromBinary } from "../../storage/shard-codec/binary-text.ts";
import { binaryOf, checkedStep, checkedTtl } from "./cache-values.ts";
import type { DataSource } from "./data-source.ts";
import type { KeyUpdates } from "./key-updates.ts";
import { leaseOf } from "./locks/ticket-holder.ts";
import { checkedOperation, type IncrementOperation, type Operation } from "./transaction-operations.ts";
import { ValueCodec } from "./value-codec.ts";

/** Runs any transaction. One without such increments leaves synchronously. */
export async function runTransaction(
  source: () => DataSource,
  updates: KeyUpdates,
  operations: readonly Operation[],
  given: TransactionOptions = {},
): Promise<readonly unknown[] | null> {
  const { cache } = source();
  const options = checkOptions(given, TRANSACTION_OPTIONS);
  if (cache.connecting !== null)
    return cache.connecting.run(options, (timeoutMs) =>
      runTransaction(source, updates, operations, { ...options, timeoutMs }),
    );
  const readsAll = operations.length > 1 && !cache.version.allows(SINCE.requiredSteps);
  const counters = operations.filter(
    (each) =>
      each.type === "increment" && (readsAll || leaseOf(each) !== null || each.codec?.zeroForShards === null),
  );
  if (counters.length === 0) return await cache.transaction(operations, options);
  const keys = [...new Set(counters.map(({ key }) => key))].sort();
  const { results } = await updates.repeat(keys[0] as string, options, async (deadline) => {
    const read = () =>
      Promise.all(keys.map((key) => source().cache.lookUp(key, "linearizable", deadline.remaining())));
    const found = await read();
    const values = new Map(keys.map((key, at) => [key, found[at] ? binaryOf(found[at].bytes) : null]));
    const { writes, sums } = withSums(operations, values, new ValueCodec(source));
    const guards = keys.map(
      (key, at) => ({ type: "ifVersion", key, version: found[at]?.version ?? 0 }) as const,
    );
    const results = await source().cache.transaction([...writes, ...guards], {
      ...options,
      ...deadline.remaining(),
    });
    if (results !== null) return { results: operations.map((_, at) => sums.get(at) ?? results[at]) };
    // If no counter has changed, a guard of the caller has failed.
    const hasChanged = (await read()).some((now, at) => now?.version !== found[at]?.version);
    return hasChanged ? null : { results: null };
  });
  return results;
}

/** Replaces the increments of the keys in `values` by writes of their sums. `values` follows the operations, with null for an absent key. */
function withSums(
  operations: readonly Operation[],
  values: Map<string, string | null>,
  packed: ValueCodec<unknown>,
) {
  const sums = new Map<number, number | bigint>();
  const writes = operations.map((given, at): Operation => {
    const operation = checkedOperation(given);
    const { key } = operation;
    const stored = values.get(key);
    if (stored === undefined) return operation;
    if (operation.type === "delete" || (operation.type === "expire" && checkedTtl(operation.ttlMs) === 0))
      values.set(key, null);
    if (operation.type === "put" && !(stored === null ? operation.ifPresent : operation.ifAbsent))
      values.set(key, binaryOf(operation.value));
    if (operation.type !== "increment") return operation;
    const { by = 1, codec } = operation;
    const { sum, encoded } = (codec ?? packed).add(key, stored ?? (codec ? null : "0"), checkedStep(by));
    const value = binaryOf(encoded);
    sums.set(at, sum);
    values.set(key, value);
    return { type: "put", key, value: bytesFromBinary(value), ...lifetimeOf(operation, stored !== null) };
  });
  return { writes, sums };
}

function lifetimeOf({ lease, ttlMs = 0 }: IncrementOperation, exists: boolean) {
  if (lease !== undefined) return { lease };
  return exists ? { keepTtl: true } : { ttlMs };
}
