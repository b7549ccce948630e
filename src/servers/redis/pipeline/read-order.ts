/**
 * Reads are not in the log, so their order needs care in two cases. A write behind a read has to wait for it, unless the read goes through
 * the log too. And a read that is retried or delayed may return newer values than the reads behind it, which are then repeated. Making
 * those wait in advance would serialize every pipeline of reads.
 */
import { hasKeys, KEYS_AT_ONCE_MAX, keyListOf } from "../../../execution/commands/command-facts.ts";
import { arityAllows } from "../../../storage/shard/execution/command-metadata.ts";
import type { Client } from "../client.ts";
import type { CommandEntry } from "../command-table.ts";
import type { Request } from "../request.ts";
import { isOnOneShard } from "./request-footprint.ts";

/** Whether the reads of a connection keep their order among all its requests, and not only among those with a common key. */
export function ordersAllReads({ order, consistency }: Client): boolean {
  return order === "redis" && consistency !== "local";
}

/** Whether the work and the reply of a read do not grow with the size of a collection. Such a read cannot exceed the limits of the log. */
export function isBoundedRead({ spec }: CommandEntry): boolean {
  return spec.inShard?.effort === undefined;
}

/** Sets `precedesWrite` from `first` to the end of its queue, unless that was done for `first`. The result affects only speed. */
export function markReadsBeforeWrites(first: Request | null): void {
  if (first?.precedesWrite !== null) return;
  // A single node has no round trips to save, so it risks no reply that is too large for the log.
  const logsAnyRead = first.client.services.admin.members().length > 1;
  const concernsAllKeys = ordersAllReads(first.client);
  const waiting: Request[] = [];
  for (let at: Request | null = first; at !== null; at = at.next) waiting.push(at);
  const written = new Set<string>();
  for (const request of waiting.reverse()) {
    const { spec, sent, writes } = request;
    const isListed = hasKeys(spec) && sent.length <= KEYS_AT_ONCE_MAX && arityAllows(spec.arity, sent.length);
    const keys = isListed ? keyListOf(spec, sent) : [];
    const isBounded = isBoundedRead(request.entry);
    const isAffected = concernsAllKeys && isBounded ? written.size > 0 : keys.some((key) => written.has(key));
    request.precedesWrite = !writes && isAffected && (isBounded || logsAnyRead);
    if (writes) for (const key of keys) written.add(key);
  }
}

/**
 * Whether the next read of the connection has its reply before `read`, which may have waited for a key lock or for the removal of an expired
 * key. Comparing neighbours is enough, because any reads that are out of order include two neighbours that are.
 */
export function isBehindNextRead(read: Request): boolean {
  let next = read.next;
  while (next?.footprint.path === "none" && next.settled) next = next.next;
  return next?.footprint.path === "read" && next.settled && !next.isOutdated;
}

/** Whether a later read of a common key has its reply before `read`, which a key lock may have delayed. A read across shards reports that itself. */
export function wasOvertaken(read: Request, later: readonly Request[]): boolean {
  const isAnsweredRead = ({ settled, footprint }: Request): boolean => settled && footprint.path === "read";
  if (!later.some(isAnsweredRead) || !isOnOneShard(read.client, read.footprint.keys)) return false;
  return outdatedBy(read, later).some(isAnsweredRead);
}

/** The reads among `later` that share a key with `late`, or with an earlier one of these. */
export function outdatedBy(late: Request, later: readonly Request[]): readonly Request[] {
  const keys = new Set(late.footprint.keys);
  const outdated: Request[] = [];
  for (const request of later) {
    const { path, keys: own } = request.footprint;
    if (path !== "read" || request.outcome !== "ok" || own?.some((key) => keys.has(key)) !== true) continue;
    outdated.push(request);
    for (const key of own) keys.add(key);
  }
  return outdated;
}
