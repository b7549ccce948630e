/**
 * Lines of the log about requests of clients: those that took long, those that the cluster failed, and those of strangers. All come by the
 * thousand when something is wrong, so there are few lines, and the rest is counted. A line names command, shard and client, never a key, a
 * value or a password.
 */
import type { CremaError, CremaErrorCode } from "../base/errors.ts";
import type { ShardId } from "../base/ids.ts";
import type { Clock } from "../ports/clock.ts";
import { LogRateLimit, WorstCaseSampler } from "./log-sampling.ts";

/** What the doors say of requests. The functions that they give are called at once or never. */
export interface RequestNotes {
  /** A request took `tookMs`, which is long. `shardOf`: null when there is none, or several. */
  slow(tookMs: number, describe: () => string, shardOf: () => ShardId | null): void;
  /** A request that came at `startedMs`, on the monotonic clock, failed. What its client is to blame for is not logged. */
  failed(error: CremaError, startedMs: number, describe: () => string): void;
  /** Somebody was not let in. `describe` names who and from where, never a password. */
  notLetIn(describe: () => string): void;
}

/** Nobody listens. */
export const NO_REQUEST_NOTES: RequestNotes = Object.freeze({ slow() {}, failed() {}, notLetIn() {} });

/**
 * Anything else is a request that could not have succeeded anywhere, or one that its client has given up. Nor is CREMA_NOT_READY here: what
 * keeps a node from serving anybody is logged once, by itself.
 */
const FAULTS_OF_THE_CLUSTER: ReadonlySet<CremaErrorCode> = new Set([
  "CREMA_BUSY",
  "CREMA_CAPACITY",
  "CREMA_CLOSED",
  "CREMA_DISK_FULL",
  "CREMA_INTERNAL",
  "CREMA_NO_LEADER",
  "CREMA_NO_QUORUM",
  "CREMA_NOT_LEADER",
  "CREMA_QUARANTINED",
  "CREMA_REMOVED",
  "CREMA_TIMEOUT",
  "CREMA_UNREACHABLE",
]);

export class RequestLog implements RequestNotes {
  readonly #clock: Clock;
  readonly #slow: WorstCaseSampler<string>;
  readonly #failures: LogRateLimit;
  readonly #strangers: LogRateLimit;

  constructor(clock: Clock, write: (line: string) => void) {
    this.#clock = clock;
    this.#slow = new WorstCaseSampler(clock, (slowest, others) =>
      write(`slow request: ${slowest}${others === 0 ? "" : `; ${others} more were slow`}`),
    );
    this.#failures = new LogRateLimit(clock, "requests failed", write);
    this.#strangers = new LogRateLimit(clock, "clients were refused", write);
  }

  slow(tookMs: number, describe: () => string, shardOf: () => ShardId | null): void {
    this.#slow.note(tookMs, () => {
      const shard = shardOf();
      return `${describe()}${shard === null ? "" : ` on shard ${shard}`} took ${tookMs.toFixed(0)} ms`;
    });
  }

  failed({ code, message }: CremaError, startedMs: number, describe: () => string): void {
    if (!FAULTS_OF_THE_CLUSTER.has(code)) return;
    this.#failures.note(() => {
      const afterMs = (this.#clock.nowMs() - startedMs).toFixed(0);
      return `failed request: ${describe()} after ${afterMs} ms: ${code}: ${message}`;
    });
  }

  notLetIn(describe: () => string): void {
    this.#strangers.note(() => `authentication failed: ${describe()}`);
  }

  /** Whatever was not told yet is told now. Idempotent. */
  close(): void {
    this.#slow.close();
    this.#failures.close();
    this.#strangers.close();
  }
}
