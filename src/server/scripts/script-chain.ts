/**
 * The running scripts of one connection. A script that needs another shard is undone and runs again, and nothing that was sent after it may
 * take effect first. So only scripts for the same shard follow it at once, each on condition that its predecessor has run. A script that has
 * not run is sent again when all earlier requests are answered.
 * @see docs/decisions/0060-cross-shard-execution.md
 */
import type { ShardId } from "../../base/ids.ts";
import type { CommandNumber } from "../../shard/shard-api.ts";

/** A script that its shard has not answered yet. */
interface Link {
  readonly request: object;
  readonly shard: ShardId;
  readonly number: CommandNumber;
}

export class ScriptChain {
  /** Scripts that have started, and whose replies are not written yet. */
  size = 0;
  /** The script that the next one may follow; null: the next one waits for the chain to end. */
  last: Link | null = null;
  readonly #retries = new Map<object, () => void>();
  readonly #onRetry: () => void;

  /** `onRetry` has to call {@link resume} with the oldest request. */
  constructor(onRetry: () => void) {
    this.#onRetry = onRetry;
  }

  /** The shard has responded to `request`, and may forget its outcome from now on. */
  responded(request: object): void {
    if (this.last?.request === request) this.last = null;
  }

  /** Calls `retry` when `request` is the oldest of its connection. */
  retryInTurn(request: object, retry: () => void): void {
    this.last = null;
    this.#retries.set(request, retry);
    this.#onRetry();
  }

  /** Sends `oldest` again if it waits for that, and returns whether it did. */
  resume(oldest: object): boolean {
    const retry = this.#retries.get(oldest);
    if (retry === undefined) return false;
    this.#retries.delete(oldest);
    retry();
    return true;
  }
}
