/** Sends a transaction whose conditions include leases and locks. The shards check them, because the holder may be paused at any moment. */

import { CremaError } from "../../../foundation/base/errors.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import type { TransactionCondition } from "../../../storage/shard/shard-api.ts";
import { LeaseHolder, type TicketHolder } from "./ticket-holder.ts";

/** A lock with its name in the lock table, or a lease with a key that is written with it. The name is binary. */
export type Guard = readonly [holder: TicketHolder, name: string];

export interface GuardedTransaction {
  readonly cache: { shardOf(key: string): ShardId };
  readonly guards: readonly Guard[];
  /** Returns the time that is left for the call. */
  leftMs(): number;
  /** Makes one attempt. */
  send(conditions: readonly TransactionCondition[]): Promise<Reply>;
}

/** Resolves with the replies of the steps, or with null if a condition does not hold. The first attempt leaves synchronously. */
export async function runGuarded(transaction: GuardedTransaction): Promise<Reply> {
  const { cache, guards } = transaction;
  if (!guards.every(([holder]) => holder.isHeldBy(cache))) return null;
  for (const [holder, key] of guards) if (holder instanceof LeaseHolder) holder.beginWrite(key);
  let hasEnded = true;
  try {
    return await attemptTwice(transaction);
  } catch (error) {
    hasEnded = !(error instanceof CremaError && error.ambiguous);
    throw error;
  } finally {
    for (const [holder, key] of guards) if (hasEnded && holder instanceof LeaseHolder) holder.endWrite(key);
  }
}

async function attemptTwice(transaction: GuardedTransaction): Promise<Reply> {
  const { cache, guards, leftMs } = transaction;
  const reply = await attempt(transaction);
  if (reply !== null) return reply;
  // The request that opens a lease on a shard may have failed, or a new placement rule may have led the write to another shard.
  const shards = new Map<LeaseHolder, Set<ShardId>>();
  for (const [holder, name] of guards)
    if (holder instanceof LeaseHolder)
      shards.set(holder, (shards.get(holder) ?? new Set()).add(cache.shardOf(name)));
  const confirming = [...shards].flatMap(([lease, own]) =>
    [...own].map((shard) => lease.confirm(shard, leftMs())),
  );
  return confirming.length > 0 && (await Promise.all(confirming)).every(Boolean)
    ? attempt(transaction)
    : null;
}

function attempt({ cache, guards, send }: GuardedTransaction): Promise<Reply> | null {
  if (!guards.every(([holder]) => holder.isHeldBy(cache))) return null;
  return send(
    guards.map(([holder, key]) => {
      const shard = cache.shardOf(key);
      if (holder instanceof LeaseHolder) holder.prepare(shard);
      return { shard, key, version: 0, ticket: holder.ticket };
    }),
  );
}
