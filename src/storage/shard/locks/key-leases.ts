/**
 * The locks that release 0.2.0 stored: keys with a time to live whose value is a random owner id. The lock table
 * honours them, which decides grants in log entries. A key with such a name and any other value is user data.
 */

import { SEMAPHORE_PREFIX } from "../../../foundation/base/computed-keys.ts";
import type { Entry, Keyspace } from "../../store/keyspace.ts";

const LOCK_PREFIX = "lock:";
const OWNER = /^[0-9a-z]{1,7}(?:-[0-9a-z]{1,7}){3}$/;

/** The table name of a lock or election, which is also its lease key. */
export function lockName(name: string): string {
  return LOCK_PREFIX + name;
}

/** The table name of a semaphore. Its lease keys are this name followed by the number of the permit. */
export function semaphoreName(name: string): string {
  return `${SEMAPHORE_PREFIX}${name}}:`;
}

/** The inverse of {@link lockName} and {@link semaphoreName}. */
export function parseTableName(tableName: string): { kind: "lock" | "semaphore"; name: string } {
  return tableName.startsWith(SEMAPHORE_PREFIX)
    ? { kind: "semaphore", name: tableName.slice(SEMAPHORE_PREFIX.length, -"}:".length) }
    : { kind: "lock", name: tableName.slice(LOCK_PREFIX.length) };
}

/** The key of the sorted set in which key-based clients queue for the lock with table name `name`. */
export function lineKeyOf(name: string): string {
  return name.startsWith(LOCK_PREFIX) ? `line:{${name}}` : `line:${name.slice(0, -1)}`;
}

/** Whether `value` has the form of the owner id that release 0.2.0 stores in a lease key. */
function isLeaseOwner(value: unknown): value is string {
  return typeof value === "string" && OWNER.test(value);
}

/** The table name of the lock that is taken by storing `value` at `key`; null for user data. */
export function leasedName(key: string, value: unknown): string | null {
  const isLock = key.startsWith(LOCK_PREFIX);
  if (!isLock && !key.startsWith(SEMAPHORE_PREFIX)) return null;
  if (!isLeaseOwner(value)) return null;
  return isLock ? key : key.slice(0, key.lastIndexOf(":") + 1);
}

export function isKeyLease(key: string, entry: Entry): boolean {
  return entry.hasExpiry && leasedName(key, entry.value) !== null;
}

/** Counts the lease keys of `name` that have not expired at `nowMs`. Costs one look-up per permit if the shard has keys of permits. */
export function countKeyLeases(keyspace: Keyspace, name: string, permits: number, nowMs: number): number {
  const isLeased = (key: string): boolean => {
    const entry = keyspace.get(key);
    return entry !== undefined && isKeyLease(key, entry) && keyspace.expiryOf(entry) > nowMs;
  };
  if (name.startsWith(LOCK_PREFIX)) return isLeased(name) ? 1 : 0;
  if (!keyspace.computed.hasPermitKeys) return 0;
  let count = 0;
  for (let permit = 0; permit < permits; permit++) if (isLeased(name + permit)) count++;
  return count;
}
