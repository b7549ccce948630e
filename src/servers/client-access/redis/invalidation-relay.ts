/**
 * Carries the invalidations of one tracking client to a connection of another member. One message is in flight at a time, and the
 * next takes what has changed meanwhile. If too many keys are waiting, or a message may have been lost, the client is told to
 * flush its whole cache instead.
 */
import { RETRY_MS } from "../../../foundation/base/backoff.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import { type Clock, sleep } from "../../../foundation/ports/clock.ts";
import type { Redirection } from "../../admin/member-clients-api.ts";

const WAITING_BYTES_MAX = 512 * 1024;
/** The overhead that is counted for each waiting key, in addition to its length. */
const KEY_OVERHEAD_BYTES = 16;

export interface InvalidationRelayDeps extends Redirection {
  readonly clock: Pick<Clock, "setTimer">;
  /** Sends invalidations, and resolves with whether the receiving connection still exists. */
  send(keys: readonly string[] | null): Promise<boolean>;
  /** Whether a member that has not responded may still do so. */
  mayReturn(): boolean;
}

export class InvalidationRelay {
  readonly #deps: InvalidationRelayDeps;
  /** The keys that wait to be sent, or null if the client must flush its whole cache. */
  #waiting: string[] | null = [];
  #waitingBytes = 0;
  #isSending = false;
  #exists = true;

  constructor(deps: InvalidationRelayDeps) {
    this.#deps = deps;
  }

  /** @see Invalidate */
  invalidate(keys: readonly string[] | null): boolean {
    for (const key of keys ?? []) this.#waitingBytes += key.length + KEY_OVERHEAD_BYTES;
    if (keys === null || this.#waitingBytes > WAITING_BYTES_MAX) this.#waiting = null;
    else for (const key of keys) this.#waiting?.push(key);
    if (!this.#isSending) void this.#sendWaiting();
    return this.#exists;
  }

  async #sendWaiting(): Promise<void> {
    const { clock, send, mayReturn, isActive, onBroken } = this.#deps;
    this.#isSending = true;
    while (this.#waiting === null || this.#waiting.length > 0) {
      const keys = this.#waiting;
      this.#waiting = [];
      this.#waitingBytes = 0;
      try {
        this.#exists = await send(keys);
      } catch (error) {
        if (!(error instanceof CremaError)) throw error;
        this.#waiting = null;
        this.#exists = mayReturn();
        if (this.#exists) await sleep(clock, RETRY_MS.link);
        if (!isActive()) break;
      }
      if (this.#exists) continue;
      if (isActive()) onBroken();
      break;
    }
    this.#isSending = false;
  }
}
