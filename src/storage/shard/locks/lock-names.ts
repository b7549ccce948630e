/** The names of locks, elections and semaphores in the lock table. */
import { SEMAPHORE_PREFIX } from "../../../foundation/base/computed-keys.ts";

export const LOCK_PREFIX = "lock:";

/** The table name of a lock or election. */
export function lockName(name: string): string {
  return LOCK_PREFIX + name;
}

/** The table name of a semaphore. */
export function semaphoreName(name: string): string {
  return `${SEMAPHORE_PREFIX}${name}}:`;
}

/** The inverse of {@link lockName} and {@link semaphoreName}. */
export function parseTableName(tableName: string): { kind: "lock" | "semaphore"; name: string } {
  return tableName.startsWith(SEMAPHORE_PREFIX)
    ? { kind: "semaphore", name: tableName.slice(SEMAPHORE_PREFIX.length, -"}:".length) }
    : { kind: "lock", name: tableName.slice(LOCK_PREFIX.length) };
}
