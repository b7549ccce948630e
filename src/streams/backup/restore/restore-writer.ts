/**
 * Writes the contents of a backup to shards, for `crema restore`, `--restore-from` and the refill of lost shards.
 * Every write can be repeated, so it is retried after any transient failure, even one that may have been applied.
 */
// @public

import { RETRY_MS } from "../../../foundation/base/backoff.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import { faultError } from "../../../requests/contracts/promised-reply.ts";
import { NO_TTL } from "../../../storage/shard/log-op.ts";
import type { FencedOp } from "../../../storage/shard/ops/fenced.ts";
import { ErrorReply, type Reply } from "../../../storage/shard/reply.ts";
import type { ReplySink } from "../../../storage/shard/shard-api.ts";
import { pagedStringKind } from "../../../storage/store/values/paged-string.ts";
import { type BackupEntry, backupEntryBytes } from "../format/backup-codec.ts";

/** The limits on the outstanding writes of one block: their number, and the bytes of their keys and values. */
const IN_FLIGHT_MAX = 2_048;
const IN_FLIGHT_BYTES_MAX = 4 * 1024 * 1024;
/** The pieces of a long string are written one after the other, so they are joined up to this size. */
const STRING_PIECE_BYTES_MAX = 512 * 1024;
/** How long a request is retried, busy shards and elections included. */
export const RETRY_TIMEOUT_MS = 30_000;
/** Matches the error reply for a library or function whose name is taken. */
const LIBRARY_EXISTS = / already exists$/;

export type LibrariesOp = Extract<FencedOp["op"], { type: "change-libraries" }>;

/** How the writes reach the shards. */
export interface RestoreTarget {
  /** Whether keys and libraries that exist are replaced. */
  readonly overwrites: boolean;
  shardOf(key: string): ShardId;
  write(shard: ShardId, op: FencedOp["op"], sink: ReplySink): void;
  /** Applies `op` to all shards of the target, and replies as one of them. */
  writeAll(op: LibrariesOp, sink: ReplySink): void;
  nowMs(): number;
  /** Rejects if the restore was stopped. */
  sleep(delayMs: number): Promise<void>;
}

export interface RestoredKeys {
  written: number;
  /** The number of keys that were skipped because they already existed. */
  skipped: number;
  expired: number;
}

/** A shard has reached its limit of keys. */
export class ShardFull extends Error {
  override readonly name = "ShardFull";
}

export function hasExpired({ remainingMs }: BackupEntry, elapsedMs: number): boolean {
  return remainingMs !== null && remainingMs - elapsedMs < 1;
}

/** Writes entries, with `elapsedMs` subtracted from TTLs. Rejects with {@link ShardFull} or a lasting failure; written keys remain. */
export async function writeKeys(
  target: RestoreTarget,
  entries: readonly BackupEntry[],
  elapsedMs: number,
): Promise<RestoredKeys> {
  const counts: RestoredKeys = { written: 0, skipped: 0, expired: 0 };
  const write = async (entry: BackupEntry): Promise<void> => {
    const op = opOf(entry, elapsedMs, target.overwrites);
    const reply = await retried(target, (sink) => target.write(target.shardOf(entry.key), op, sink));
    if (reply instanceof ErrorReply) throw refusalOf("a key", reply);
    if (entry.from === undefined) counts[reply === null ? "skipped" : "written"]++;
  };
  let writes: Promise<void>[] = [];
  let bytes = 0;
  for (const entry of withJoinedStrings(entries)) {
    if (hasExpired(entry, elapsedMs)) {
      if (entry.from === undefined) counts.expired++;
      continue;
    }
    // Further members of a collection are added to the ones before them.
    if (entry.from !== undefined || writes.length >= IN_FLIGHT_MAX || bytes >= IN_FLIGHT_BYTES_MAX) {
      await Promise.all(writes);
      writes = [];
      bytes = 0;
    }
    writes.push(write(entry));
    bytes += backupEntryBytes(entry);
  }
  await Promise.all(writes);
  return counts;
}

/** Resolves with the number of libraries that were added or replaced. */
export async function writeLibraries(target: RestoreTarget, sources: readonly string[]): Promise<number> {
  let libraries = 0;
  for (const source of sources) {
    const op = {
      type: "change-libraries",
      removed: [],
      added: [source],
      replaces: target.overwrites,
    } as const;
    const reply = await retried(target, (sink) => target.writeAll(op, sink));
    if (!(reply instanceof ErrorReply)) libraries++;
    else if (!LIBRARY_EXISTS.test(reply.text)) throw refusalOf("a library", reply);
  }
  return libraries;
}

/** Retries a request after transient failures, for at most {@link RETRY_TIMEOUT_MS}. */
export async function retried(target: RestoreTarget, start: (sink: ReplySink) => void): Promise<Reply> {
  const deadlineMs = target.nowMs() + RETRY_TIMEOUT_MS;
  for (;;) {
    try {
      return await new Promise<Reply>((reply, fail) => start({ reply, fail }));
    } catch (error) {
      const isTransient = error instanceof CremaError && (error.retryable || error.ambiguous);
      if (!isTransient || target.nowMs() >= deadlineMs) throw error;
      await target.sleep(error.retryAfterMs ?? RETRY_MS.request);
    }
  }
}

function withJoinedStrings(entries: readonly BackupEntry[]): BackupEntry[] {
  const joined: BackupEntry[] = [];
  for (const entry of entries) {
    const last = joined.at(-1);
    const [begun, next] = [last?.value, entry.value];
    if (
      last?.key === entry.key &&
      pagedStringKind.is(begun) &&
      pagedStringKind.is(next) &&
      entry.from === (last.from ?? 0) + begun.length &&
      begun.length + next.length <= STRING_PIECE_BYTES_MAX
    ) {
      const value = begun.copy();
      value.append(next);
      joined[joined.length - 1] = { ...last, value };
    } else joined.push(entry);
  }
  return joined;
}

function opOf(
  { key, value, from = 0, remainingMs }: BackupEntry,
  elapsedMs: number,
  overwrites: boolean,
): FencedOp["op"] {
  const ttlMs = remainingMs === null ? NO_TTL : remainingMs - elapsedMs;
  if (typeof value !== "string") return { type: "restore", key, value, from, ttlMs, overwrites };
  const condition = overwrites ? "always" : "if-absent";
  return { type: "set", key, value, ttlMs, condition, expectedVersion: 0, returnOld: false };
}

function refusalOf(what: string, fault: ErrorReply): Error {
  if (fault.code === "shard-full") return new ShardFull("a shard has reached its key limit");
  const error = faultError(fault);
  if (error.code === "CREMA_CAPACITY" || error.retryable) return error;
  return new CremaError("CREMA_INTERNAL", `failed to restore ${what}: ${fault.text || fault.code}`);
}
