/**
 * The locks that release 0.2.0 stored: keys with a time to live whose value is a random owner id. The key of a lock is its table name, and
 * that of a permit is the semaphore's table name and a number. In entries before `STORED_SINCE.plainLockKeys`, such keys decide grants.
 */
import { SEMAPHORE_PREFIX } from "../../../foundation/base/computed-keys.ts";
import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import type { Keyspace } from "../../store/keyspace.ts";
import type { CurrentEntry } from "../current-entry.ts";
import { LOCK_PREFIX } from "../locks/lock-names.ts";
import { NO_TTL } from "../time-to-live.ts";

interface ShardView {
  readonly entry: CurrentEntry;
  readonly keyspace: Keyspace;
  readonly machineTimeMs: number;
}

/** The fields of a `set` operation that decide whether it takes a lock. */
interface SetFields {
  readonly key: string;
  readonly value: unknown;
  readonly condition: string;
  readonly ttlMs: number;
}

const OWNER = /^[0-9a-z]{1,7}(?:-[0-9a-z]{1,7}){3}$/;

/** The key of the sorted set in which key-based clients queue for the lock with table name `name`. */
export function lineKeyOf(name: string): string {
  return name.startsWith(LOCK_PREFIX) ? `line:{${name}}` : `line:${name.slice(0, -1)}`;
}

/** The table name of the lock that `op` takes in an entry of cluster version `version`; null for any other write. */
export function leaseTakenBy(op: SetFields, version: number): string | null {
  if (version >= STORED_SINCE.plainLockKeys) return null;
  return op.condition === "if-absent" && op.ttlMs > NO_TTL ? leasedName(op.key, op.value) : null;
}

/** Counts the keys that hold `name` in the current entry. Costs one look-up per permit if the shard has keys of permits. */
export function countKeyLeases(
  { entry, keyspace, machineTimeMs }: ShardView,
  name: string,
  permits: number,
): number {
  if (entry.allows(STORED_SINCE.plainLockKeys)) return 0;
  const isLeased = (key: string): boolean => {
    const found = keyspace.get(key);
    return (
      found?.hasExpiry === true &&
      leasedName(key, found.value) !== null &&
      keyspace.expiryOf(found) > machineTimeMs
    );
  };
  if (name.startsWith(LOCK_PREFIX)) return isLeased(name) ? 1 : 0;
  if (!keyspace.computed.hasPermitKeys) return 0;
  let count = 0;
  for (let permit = 0; permit < permits; permit++) if (isLeased(name + permit)) count++;
  return count;
}

/** The table name of the lock that is taken by storing `value` at `key`; null for user data. */
function leasedName(key: string, value: unknown): string | null {
  const isLock = key.startsWith(LOCK_PREFIX);
  if (!isLock && !key.startsWith(SEMAPHORE_PREFIX)) return null;
  if (typeof value !== "string" || !OWNER.test(value)) return null;
  return isLock ? key : key.slice(0, key.lastIndexOf(":") + 1);
}
