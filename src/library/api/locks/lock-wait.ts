/** One call that waits for a lock, and what can end it early: its timeout, its signal, its lease, or the closing of its process. */
import {
  type AbortSignalLike,
  addAbortListener,
  removeAbortListener,
} from "../../../foundation/base/abort-signal.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import type { Timer } from "../../../foundation/ports/clock.ts";
import type { LockUse, ProcessLocks } from "../../../requests/routing/locks/process-locks.ts";
import type { TicketName } from "../../../storage/shard/locks/lock-records.ts";
import type { DataSource } from "../data-source.ts";
import type { Renewable } from "./renewal.ts";

/** A call waits at least this long for the cluster's first response, even if its timeout is shorter. */
const FIRST_ANSWER_MS = 1_000;
/** How long an ended call waits for its request to be withdrawn. After that its error is `ambiguous`. */
const WITHDRAWAL_MS = 250;

/** The lock that a call requests. */
export interface LockTerms {
  /** The lock's name as the caller passed it. */
  readonly name: string;
  /** The lock's name in the lock table of its shard. */
  readonly tableName: string;
  /** 1 for an exclusive lock, `SHARED` for a read lock. */
  readonly permits: number;
  /** The binary value of a candidate in an election. */
  readonly value?: string | undefined;
}

/** A lock that was granted. */
export interface Grant extends Renewable {
  readonly token: number;
  readonly ticket: TicketName;
  /** Releases the lock. Resolves to false if it was already lost. */
  release(): Promise<boolean>;
}

type Uses = Pick<ProcessLocks, "add" | "delete">;

export class LockWait implements LockUse {
  /** Whether the call waits for a lock that is taken. */
  readonly waits: boolean;
  readonly #source: DataSource;
  readonly #name: string;
  readonly #signal: AbortSignalLike | undefined;
  readonly #lease: Uses | null;
  readonly #onAbort = (): void => void this.end(this.#aborted());
  #reason: CremaError | null = null;
  #timer: Timer | null = null;
  #isTaken = false;
  #isOverdue = false;
  #interrupt: ((reason: CremaError) => void) | null = null;
  #reject: ((error: unknown) => void) | null = null;
  #onSettled: (() => void)[] = [];

  /** Throws CREMA_ABORTED and CREMA_CLOSED. */
  constructor(
    source: DataSource,
    name: string,
    timeoutMs: number,
    signal: AbortSignalLike | undefined,
    lease: Uses | null,
  ) {
    this.waits = timeoutMs > 0;
    this.#source = source;
    this.#name = name;
    this.#signal = signal;
    this.#lease = lease;
    if (signal?.aborted) throw this.#aborted();
    source.router.locks.add(this);
    addAbortListener(signal, this.#onAbort);
    if (this.waits && Number.isFinite(timeoutMs))
      this.#timer = source.clock.setTimer(timeoutMs, () => this.#timeOut(timeoutMs));
    lease?.add(this);
  }

  /** Why the call has ended; null while it waits. */
  get reason(): CremaError | null {
    return this.#reason;
  }

  /**
   * Settles with `hold(grant)`, or with null if `taking` finds the lock taken. When the wait ends, `taking` must withdraw its request
   * and reject. A grant that comes too late is released.
   */
  settle<Held>(taking: Promise<Grant | null>, hold: (grant: Grant) => Held): Promise<Held | null> {
    return new Promise((resolve, reject) => {
      this.#reject = reject;
      const take = async (grant: Grant | null): Promise<void> => {
        const reason = this.#reason;
        if (reason === null) {
          this.#finish();
          resolve(grant === null ? null : hold(grant));
          return;
        }
        await grant?.release().catch(() => Promise.reject(unconfirmed(reason)));
        throw reason;
      };
      taking.then(take).catch((error: unknown) => {
        this.#finish();
        reject(error);
      });
    });
  }

  /** Called when the cluster has responded that the lock is taken. */
  foundTaken(): void {
    this.#isTaken = true;
    if (this.#isOverdue) void this.end(takenError(this.#name));
  }

  /** Settles like `work`, or rejects when the wait ends. One at a time. */
  race<Result>(work: Promise<Result>): Promise<Result> {
    return new Promise((resolve, reject) => {
      work.then(resolve, reject);
      if (this.#reason === null) this.#interrupt = reject;
      else reject(this.#reason);
    });
  }

  pause(delayMs: number): Promise<void> {
    return this.race(this.#source.router.locks.pause(delayMs));
  }

  end(reason: CremaError): Promise<void> {
    if (this.#reason === null) {
      this.#reason = reason;
      this.#interrupt?.(reason);
      this.#timer?.cancel();
      this.#timer = this.#source.clock.setTimer(WITHDRAWAL_MS, () => this.#reject?.(unconfirmed(reason)));
    }
    return new Promise((resolve) => this.#onSettled.push(resolve));
  }

  #timeOut(timeoutMs: number): void {
    this.#isOverdue = true;
    if (this.#isTaken) {
      void this.end(takenError(this.#name));
      return;
    }
    this.#timer = this.#source.clock.setTimer(FIRST_ANSWER_MS - timeoutMs, () => {
      const message = `the request for the lock '${this.#name}' timed out`;
      void this.end(new CremaError("CREMA_TIMEOUT", message, { retryable: true }));
    });
  }

  #finish(): void {
    this.#timer?.cancel();
    removeAbortListener(this.#signal, this.#onAbort);
    this.#source.router.locks.delete(this);
    this.#lease?.delete(this);
    for (const resolve of this.#onSettled.splice(0)) resolve();
  }

  #aborted(): CremaError {
    return new CremaError("CREMA_ABORTED", `aborted while waiting for the lock '${this.#name}'`, {
      cause: this.#signal?.reason,
    });
  }
}

export function takenError(name: string): CremaError {
  return new CremaError("CREMA_TIMEOUT", `the lock '${name}' is held by another owner`, { retryable: true });
}

/** Returns `error` marked as ambiguous, for a call whose request may still be queued or granted. */
export function unconfirmed(error: CremaError): CremaError {
  if (error.ambiguous) return error;
  const message = `${error.message}; the request may block the lock until it is withdrawn or expires`;
  return new CremaError(error.code, message, { ambiguous: true, cause: error });
}
