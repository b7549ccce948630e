/**
 * Takes a lock in a cluster that has no lock table yet, in the same way as release 0.2.0: the holder stores a lease key, and waiters poll.
 * @see shard/locks/key-leases.ts for how the table treats such holders after the upgrade
 */

import { backoffMs } from "../../../foundation/base/backoff.ts";
import { firstRelease, SINCE } from "../../../foundation/base/cluster-version.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import type { TransactionOptions } from "../../../requests/contracts/call-options.ts";
import { promisedReply } from "../../../requests/contracts/promised-reply.ts";
import { lineKeyOf, lockName } from "../../../storage/shard/locks/key-leases.ts";
import { SHARED } from "../../../storage/shard/locks/lock-records.ts";
import { binaryFromText } from "../../../storage/shard-codec/binary-text.ts";
import type { DataSource } from "../data-source.ts";
import type { LockTerms, LockWait } from "../locks/lock-wait.ts";
import { WaitingLine } from "./key-lock-queue.ts";
import { Lease } from "./lease.ts";

/** The polling interval starts at the minimum and doubles, up to a limit for the first waiter and one for the others. */
const POLL_MS_MIN = 20;
const POLL_FIRST_MS_MAX = 100;
const POLL_MS_MAX = 500;

/** Returns the lease; null if the lock is taken and the call does not wait; "upgraded" if this waiter should now use the lock table. */
export async function takeKeyLock(
  source: DataSource,
  terms: LockTerms,
  ttlMs: number,
  wait: LockWait,
): Promise<Lease | null | "upgraded"> {
  if (terms.permits === SHARED) {
    const release = firstRelease(SINCE.lockTable);
    const message = `read locks need a cluster whose members all run ${release}, see crema upgrade or node.upgrade()`;
    throw new CremaError("CREMA_NOT_READY", message);
  }
  const { router } = source;
  const keys = leaseKeysOf(terms);
  const lineKey = lineKeyOf(terms.tableName);
  // Release 0.1.0 has no sorted sets: there the first to poll is served.
  const isOrdered = router.allows(SINCE.collections);
  const nobodyWaits = isOrdered ? { ifVersions: { [lineKey]: 0 } } : {};
  const atOnce = await takeOne(
    source,
    keys.length === 1 ? keys : await freeOf(source, keys),
    ttlMs,
    nobodyWaits,
  );
  if (atOnce !== null) return atOnce;
  if (!wait.waits && (await freeOf(source, keys)).length === 0) return null;
  const line = isOrdered ? await WaitingLine.join(source, lineKey) : null;
  try {
    for (let polls = 0; ; polls++) {
      const isFirst = (await line?.isFirst()) ?? true;
      if (wait.reason !== null) throw wait.reason;
      if (isFirst && router.allows(SINCE.lockTable)) return "upgraded";
      // A read costs less than a failed write, which every replica logs.
      const lease = await takeOne(source, isFirst ? await freeOf(source, keys) : [], ttlMs);
      if (lease !== null || !wait.waits) return lease;
      wait.foundTaken();
      await wait.pause(
        backoffMs({ firstMs: POLL_MS_MIN, maxMs: isFirst ? POLL_FIRST_MS_MAX : POLL_MS_MAX }, polls),
      );
    }
  } finally {
    await line?.leave();
  }
}

/** One key for a lock, and one for each permit of a semaphore. */
function leaseKeysOf({ name, tableName, permits }: LockTerms): readonly string[] {
  return tableName === lockName(name)
    ? [tableName]
    : Array.from({ length: permits }, (_, at) => tableName + at);
}

async function freeOf({ router, cache }: DataSource, keys: readonly string[]): Promise<readonly string[]> {
  const binary = keys.map(binaryFromText);
  const query = { type: "get-many", keys: binary } as const;
  const found = (await promisedReply((sink) =>
    cache.requests.read(router.shardOf(binary[0] ?? ""), query, "linearizable", cache.requestTimeoutMs, sink),
  )) as readonly unknown[];
  return keys.filter((_, at) => found[at] === null);
}

async function takeOne(
  source: DataSource,
  free: readonly string[],
  ttlMs: number,
  options?: TransactionOptions,
): Promise<Lease | null> {
  const key = free[source.router.randomU32() % Math.max(1, free.length)];
  return key === undefined ? null : Lease.take(source, key, ttlMs, options);
}
