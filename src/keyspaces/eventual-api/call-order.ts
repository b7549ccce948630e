/**
 * Keeps a client's calls on one key in the order in which they were made. A write takes two round trips, so a call that did not await it would
 * otherwise overtake it. Calls of the same method need no order beyond that of the connection, and run concurrently.
 */

interface PendingWrite {
  readonly method: string;
  /** What this write waited for. */
  readonly after: Promise<void> | null;
  /** Resolves when its commit has been sent, or it has failed. */
  readonly sent: Promise<void>;
}

export class CallOrder {
  /** The latest write of each key whose commit has not been sent. */
  readonly #pending = new Map<string, PendingWrite>();

  /** Runs a call of one round trip. */
  follow<Result>(key: string, call: () => Promise<Result>): Promise<Result> {
    return this.#pending.get(key)?.sent.then(call) ?? call();
  }

  /** Runs a write, which calls `onSent` once its commit is on the way. */
  async write<Result>(
    key: string,
    method: string,
    call: (onSent: () => void) => Promise<Result>,
  ): Promise<Result> {
    const last = this.#pending.get(key);
    const after = last?.method === method ? last.after : (last?.sent ?? null);
    let resolve: () => void = () => {};
    const sent = new Promise<void>((settle) => {
      resolve = settle;
    });
    const pending = { method, after, sent };
    this.#pending.set(key, pending);
    const onSent = (): void => {
      if (this.#pending.get(key) === pending) this.#pending.delete(key);
      resolve();
    };
    try {
      if (after !== null) await after;
      return await call(onSent);
    } finally {
      onSent();
    }
  }
}
