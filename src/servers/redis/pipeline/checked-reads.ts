/**
 * Keeps the reads of a spread wave in order. A read that passes its check shows the moment at which it was sent. One that fails may show
 * a later moment than the reads behind it, so those run again. The failed read itself stands, so every round answers at least one.
 * @see src/requests/routing/read-checks.ts
 */
import { keyListOf } from "../../../execution/commands/command-facts.ts";
import { nameIn } from "../../../foundation/base/databases.ts";
import { ANY_SHARD, type ShardId } from "../../../foundation/base/ids.ts";
import { NO_MARK, type ReadChecker } from "../../../requests/contracts/request-api.ts";
import type { Client } from "../client.ts";
import type { Request } from "../request.ts";

const WINDOW_MIN = 4;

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

/** Returns the outdated reads from `oldest` on that can run again now. */
export function repeatable(oldest: Request, countMax: number): readonly Request[] {
  const reads: Request[] = [];
  for (let at: Request | null = oldest; at !== null && reads.length < countMax; at = at.next) {
    if (!at.isOutdated || !at.settled || at.isBeingChecked || at.outcome !== "ok") break;
    reads.push(at);
  }
  return reads;
}

/** The number of outdated reads that run again together. It follows the number that have lately passed in a row, which bounds the wasted work. */
export class RepeatWindow {
  #passed = 0;
  #passedBefore = 0;

  get size(): number {
    return Math.max(WINDOW_MIN, 4 * Math.max(this.#passed, this.#passedBefore));
  }

  /** Counts a read whose reply is final. */
  count({ hasReadLate }: Request): void {
    if (hasReadLate) this.#passedBefore = (this.#passedBefore + this.#passed) >> 1;
    this.#passed = hasReadLate ? 0 : Math.min(this.#passed + 1, 1_024);
  }
}
