/**
 * Keeps the reads of a spread wave in order. A read that passes its check shows the moment at which it was sent. One that fails may show
 * a later moment than the reads behind it, so those run again, as a run. The failed read itself stands.
 * @see src/requests/routing/read-checks.ts
 */
import { keyListOf } from "../../../execution/commands/command-facts.ts";
import { nameIn } from "../../../foundation/base/databases.ts";
import { ANY_SHARD, type ShardId } from "../../../foundation/base/ids.ts";
import { NO_MARK, type ReadChecker } from "../../../requests/contracts/request-api.ts";
import type { Client } from "../client.ts";
import type { CommandEntry } from "../command-table.ts";
import type { Request } from "../request.ts";

/** These reads show an expiry time, whose changes no check can find. */
const SHOWS_EXPIRY = /ttl$|expiretime$|^dump$/;
const checkable = new WeakMap<CommandEntry, boolean>();

/** Whether the reply to a linearizable read with this command follows from the values of its keys alone. */
export function isCheckable(entry: CommandEntry): boolean {
  return checkable.getOrInsertComputed(
    entry,
    ({ spec, name }) => spec.family === "read" && !SHOWS_EXPIRY.test(name),
  );
}

/** Returns the mark for a read that is sent to `shard` now. A read of several shards needs none, because it reports a late reply itself. */
export function markFor({ shardApi }: Client, shard: ShardId): number {
  return shard === ANY_SHARD ? NO_MARK : (shardApi.readChecks?.markOf(shard) ?? NO_MARK);
}

/** Sets `hasReadLate` unless the reply to `read` was current when it was sent. Calls `onChecked` if that is known only later. */
export function checkRead(read: Request, onChecked: () => void): void {
  const { client, shard, mark } = read;
  const checks = client.shardApi.readChecks as ReadChecker;
  if (checks.isShardUnchanged(shard, mark)) return;
  const keys = keyListOf(read.spec, read.received).map((key) => nameIn(client.database, key));
  let isLater = false;
  read.isBeingChecked = true;
  checks.checkKeys(shard, keys, mark, read.timeoutMs, (areUnchanged) => {
    read.isBeingChecked = false;
    read.hasReadLate ||= !areUnchanged;
    if (isLater) onChecked();
  });
  isLater = true;
}

/**
 * Whether the next read of the connection has its reply before `read`, which may have waited for a key lock or for the removal of an expired
 * key. Comparing neighbours is enough, because any reads that are out of order include two neighbours that are.
 */
export function isBehindNextRead(read: Request): boolean {
  let next = read.next;
  while (next?.path === "none" && next.settled) next = next.next;
  return next?.path === "read" && next.settled && !next.isOutdated;
}
