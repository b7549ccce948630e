/** Watches, subscriptions and change feeds that a program begins before its client has connected. */
import {
  type AbortSignalLike,
  addAbortListener,
  removeAbortListener,
} from "../../foundation/base/abort-signal.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import type { ChangeBatch, ChangeFeed } from "../../streams/changes/change-feed.ts";
import type { WatchChange } from "../../streams/changes/watch-feed.ts";
import type { Watch, WatchOptions, WatchPosition } from "../../streams/changes/watch-reader.ts";
import type { Connecting, StartedIterator } from "../api/connecting.ts";

const DONE = Object.freeze({ done: true, value: undefined });

/** An iterator that is opened later. An abort or a close before that ends it without an error. */
export class DeferredIterator<Item, Opened extends StartedIterator<Item>> implements StartedIterator<Item> {
  readonly started: Promise<void>;
  protected opened: Opened | null = null;
  readonly #ended = new AbortController();
  readonly #wait: Promise<void>;
  #isReturned = false;
  #failure: { readonly error: unknown } | null = null;

  constructor(calls: Connecting, signal: AbortSignalLike | undefined, open: () => Opened) {
    const onAbort = (): void => this.#ended.abort(signal?.reason);
    if (signal?.aborted === true) onAbort();
    addAbortListener(signal, onAbort);
    this.#wait = calls
      .run({ timeoutMs: Number.POSITIVE_INFINITY, signal: this.#ended.signal }, () => {
        this.opened = open();
      })
      .catch((error: unknown) => {
        if (!this.isEnd(error)) this.#failure = { error };
      })
      .finally(() => removeAbortListener(signal, onAbort));
    this.started = this.#wait.then(() => this.opened?.started);
  }

  get isLive(): boolean {
    return this.opened?.isLive ?? false;
  }

  async next(): Promise<IteratorResult<Item>> {
    if (this.opened === null) await this.#wait;
    const failure = this.#failure;
    this.#failure = null;
    if (failure !== null && !this.#isReturned) throw failure.error;
    return this.opened?.next() ?? DONE;
  }

  async return(): Promise<IteratorResult<Item>> {
    this.#isReturned = true;
    this.#ended.abort();
    return this.opened?.return?.() ?? DONE;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }

  protected isEnd(error: unknown): boolean {
    return error instanceof CremaError && (error.code === "CREMA_ABORTED" || error.code === "CREMA_CLOSED");
  }
}

/** A watch that is opened later. */
export class DeferredWatch extends DeferredIterator<WatchChange, Watch> implements Watch {
  readonly #from: WatchPosition | undefined;

  constructor(calls: Connecting, options: WatchOptions | undefined, open: () => Watch) {
    super(calls, options?.signal, open);
    this.#from = options?.from;
  }

  get position(): WatchPosition | undefined {
    return this.opened?.position ?? this.#from;
  }
}

/** A change feed that is opened later. Unlike other iterators, it reports an abort or a close as an error. */
export class DeferredFeed extends DeferredIterator<ChangeBatch, ChangeFeed> implements ChangeFeed {
  get lagMs(): number {
    return this.opened?.lagMs ?? Number.POSITIVE_INFINITY;
  }

  shardAfter(...given: Parameters<ChangeFeed["shardAfter"]>): number {
    if (this.opened === null)
      throw new CremaError("CREMA_NOT_READY", "the client has not connected yet", { retryable: true });
    return this.opened.shardAfter(...given);
  }

  close(): void {
    void this.return();
  }

  protected override isEnd(): boolean {
    return false;
  }
}
