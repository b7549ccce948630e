/**
 * Puts the entries of one block back through the door that all writes take, so many at a time.
 *
 * Safe to repeat: a SET of the same value twice is one SET, and with `skip` the second finds the first. So whatever the
 * cluster answers in a hurry (busy, an election, a timeout that may have been applied) is simply tried again.
 */
import { CremaError } from "../base/errors.ts";
import type { RequestApi } from "../contracts/request-api.ts";
import { type LogOp, NO_TTL } from "../shard/log-op.ts";
import { ErrorReply, type Reply } from "../shard/reply.ts";
import { type BackupEntry, backupEntryBytes } from "../wire/backup/backup-codec.ts";
import { HttpFailure } from "./http-failure.ts";

/** Writes of one block without an answer, and the bytes of their keys and values. */
const IN_FLIGHT_MAX = 512;
const IN_FLIGHT_BYTES_MAX = 4 * 1024 * 1024;
export const RETRY_MS = 50;

export interface PutBackOptions {
  /** What becomes of a key that is there already. */
  readonly existing: "skip" | "overwrite";
  /** How much of the times to live has passed since they were taken. */
  readonly elapsedMs: number;
  /** Of one write. */
  readonly requestTimeoutMs: number;
  /** When to stop trying again, on `performance.now()`. */
  readonly deadlineMs: number;
}

export interface PutBackResult {
  readonly written: number;
  /** Were there already. */
  readonly skipped: number;
  /** Their time to live is over. */
  readonly expired: number;
}

/**
 * Rejects with the cluster's failure once it lasts until the deadline, and with 507 `CLUSTER_FULL` when a shard takes no
 * more keys. What was written until then stays.
 */
export function putBack(
  shardApi: RequestApi,
  entries: readonly BackupEntry[],
  options: PutBackOptions,
): Promise<PutBackResult> {
  return new Promise((resolve, reject) =>
    new BlockRestore(shardApi, entries, options, resolve, reject).pump(),
  );
}

class BlockRestore {
  readonly #shardApi: RequestApi;
  readonly #entries: readonly BackupEntry[];
  readonly #options: PutBackOptions;
  readonly #resolve: (result: PutBackResult) => void;
  readonly #reject: (error: Error) => void;
  #next = 0;
  /** Sent, or waiting to be sent again. */
  #inFlight = 0;
  #inFlightBytes = 0;
  #pumping = false;
  #over = false;
  #written = 0;
  #skipped = 0;
  #expired = 0;

  constructor(
    shardApi: RequestApi,
    entries: readonly BackupEntry[],
    options: PutBackOptions,
    resolve: (result: PutBackResult) => void,
    reject: (error: Error) => void,
  ) {
    this.#shardApi = shardApi;
    this.#entries = entries;
    this.#options = options;
    this.#resolve = resolve;
    this.#reject = reject;
  }

  /** Sends what may be sent. An answer may come within the call, so this does not call itself. */
  pump(): void {
    if (this.#pumping) return;
    this.#pumping = true;
    try {
      while (!this.#over && this.#mayBegin()) this.#begin(this.#entries[this.#next++] as BackupEntry);
    } catch (error) {
      this.#fail(error instanceof Error ? error : new Error(String(error)));
    } finally {
      this.#pumping = false;
    }
    if (this.#over || this.#inFlight > 0) return;
    this.#over = true;
    this.#resolve({ written: this.#written, skipped: this.#skipped, expired: this.#expired });
  }

  #mayBegin(): boolean {
    const next = this.#entries[this.#next];
    if (next === undefined) return false;
    // More of a collection is added to what came before.
    if (next.from !== undefined && this.#inFlight > 0) return false;
    return this.#inFlight < IN_FLIGHT_MAX && this.#inFlightBytes < IN_FLIGHT_BYTES_MAX;
  }

  #begin(entry: BackupEntry): void {
    const { remainingMs } = entry;
    const ttlMs = remainingMs === null ? NO_TTL : remainingMs - this.#options.elapsedMs;
    if (remainingMs !== null && ttlMs < 1) {
      if (entry.from === undefined) this.#expired++;
      return;
    }
    this.#inFlight++;
    this.#inFlightBytes += backupEntryBytes(entry);
    this.#send(entry, ttlMs);
  }

  #send(entry: BackupEntry, ttlMs: number): void {
    this.#shardApi.write(
      this.#shardApi.shardOf(entry.key),
      this.#commandOf(entry, ttlMs),
      this.#options.requestTimeoutMs,
      { reply: (reply) => this.#answered(entry, reply), fail: (error) => this.#failed(entry, ttlMs, error) },
    );
  }

  #commandOf({ key, value, from = 0 }: BackupEntry, ttlMs: number): LogOp {
    const overwrites = this.#options.existing === "overwrite";
    if (typeof value !== "string") return { type: "restore", key, value, from, ttlMs, overwrites };
    const condition = overwrites ? "always" : "if-absent";
    return { type: "set", key, value, ttlMs, condition, expectedVersion: 0, returnOld: false };
  }

  #answered(entry: BackupEntry, reply: Reply): void {
    this.#inFlight--;
    this.#inFlightBytes -= backupEntryBytes(entry);
    if (reply instanceof ErrorReply) {
      this.#fail(refusal(reply));
      return;
    }
    if (entry.from === undefined) {
      if (reply === null) this.#skipped++;
      else this.#written++;
    }
    this.pump();
  }

  #failed(entry: BackupEntry, ttlMs: number, error: CremaError): void {
    if (this.#over) return;
    if (!passes(error, this.#options)) {
      this.#fail(error);
      return;
    }
    setTimeout(() => this.#sendAgain(entry, ttlMs), error.retryAfterMs ?? RETRY_MS);
  }

  #sendAgain(entry: BackupEntry, ttlMs: number): void {
    if (this.#over) return;
    try {
      this.#send(entry, ttlMs);
    } catch (error) {
      this.#fail(error instanceof Error ? error : new Error(String(error)));
    }
  }

  #fail(error: Error): void {
    if (this.#over) return;
    this.#over = true;
    this.#reject(error);
  }
}

/** Whether to try again after `error`. */
export function passes(error: unknown, { deadlineMs }: PutBackOptions): error is CremaError {
  return (
    error instanceof CremaError && (error.retryable || error.ambiguous) && performance.now() < deadlineMs
  );
}

function refusal(fault: ErrorReply): Error {
  if (fault.code === "shard-full") {
    return new HttpFailure(507, "CLUSTER_FULL", "a shard has reached its key limit");
  }
  return new CremaError("CREMA_INTERNAL", `failed to restore a key: ${fault.code}`);
}
