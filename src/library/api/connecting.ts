/**
 * The interface through which the data API defers calls until a client has reached its cluster. Calls cannot be routed earlier,
 * because that needs the cluster map.
 */

import type { AbortSignalLike } from "../../foundation/base/abort-signal.ts";
import type { ChangeFeed } from "../../streams/changes/change-feed.ts";
import type { Watch, WatchOptions } from "../../streams/changes/watch-reader.ts";

export interface WaitLimits {
  /** The longest wait, which may be infinite. It defaults to the client's `requestTimeoutMs`. */
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignalLike | undefined;
}

/** A watch, a subscription or a change feed. */
export interface StartedIterator<Item> extends AsyncIterableIterator<Item> {
  readonly started: Promise<void>;
  readonly isLive?: boolean;
}

export interface DisposableIterator<Item> extends StartedIterator<Item> {
  readonly isLive: boolean;
  [Symbol.asyncDispose](): Promise<void>;
}

export interface Connecting {
  /**
   * Runs `call` with the rest of the timeout once the client has connected. Calls run in the order in which they were made, and before
   * any later call. If the wait fails, the error is never ambiguous.
   */
  run<Result>(limits: WaitLimits, call: (timeoutMs: number) => Result | Promise<Result>): Promise<Result>;
  /** Stands in for the result of `open`, which is called once the client has connected. It waits without a timeout. */
  defer<Item>(
    signal: AbortSignalLike | undefined,
    open: () => StartedIterator<Item>,
  ): DisposableIterator<Item>;
  /** As {@link defer}, for a watch. */
  deferWatch(options: WatchOptions | undefined, open: () => Watch): Watch;
  /** As {@link defer}, for a change feed. */
  deferFeed(signal: AbortSignalLike | undefined, open: () => ChangeFeed): ChangeFeed;
}
