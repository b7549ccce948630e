/**
 * One watcher: reads the changes of its prefix at its own pace. One that falls behind is told so by an error: a change is never left out
 * silently, and nobody else waits for a slow reader.
 */

import type { AbortSignalLike } from "../../foundation/base/abort-signal.ts";
import { rejectionForCaller, withCallerStack } from "../../foundation/base/caller-stack.ts";
import type { CremaError } from "../../foundation/base/errors.ts";
import { STALE_MS_MAX } from "../../foundation/base/staleness.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import type { ChildStart, Place, WatchChange, WatchFeed } from "./watch-feed.ts";
import type { PacedReader, WatchPace } from "./watch-pace.ts";
import { WatchProgress } from "./watch-progress.ts";
import type { Revisions } from "./watch-topic.ts";

interface Waiting {
  resolve(result: IteratorResult<WatchChange> | PromiseLike<never>): void;
}

/** The last revision seen of each shard, and the cluster to which these revisions belong. It can be stored as JSON. */
export type WatchPosition = Readonly<Record<number, number>> & { readonly clusterId?: string | null };

/** Options of {@link CremaCache.watch}. */
export interface WatchOptions {
  /**
   * The {@link Watch.position} of an earlier watch, or just the last revision seen by shard. Other shards start with their next change.
   * With the position of another cluster, the watch fails with CREMA_WATCH_LAGGED.
   */
  readonly from?: WatchPosition | Readonly<Record<number, number>> | undefined;
  /** Is called with false when the shards' leaders no longer confirm that the watch is current, and with true when they do. */
  readonly onLiveChange?: ((isLive: boolean) => void) | undefined;
  readonly signal?: AbortSignalLike | undefined;
}

/** The changes of a watch, for `for await`. */
export interface Watch<Change = WatchChange> extends AsyncIterableIterator<Change> {
  /**
   * Resolves when every shard is watched, so that all later writes are reported. Also resolves if the watch ends first;
   * the iteration then reports the reason.
   */
  readonly started: Promise<void>;
  /** Whether the watch has yielded every write that was acknowledged more than 5 seconds ago. */
  readonly isLive: boolean;
  /** The position after the last yielded change, to resume with `from`. It is undefined until the watch has started, and may be during a merge. */
  readonly position: WatchPosition | undefined;
  /** Ends the watch. */
  [Symbol.asyncDispose](): Promise<void>;
}

/** The program that reads a watch. */
export interface WatchOwner {
  readonly clock: Pick<Clock, "nowMs" | "defer">;
  readonly pace: WatchPace;
  readonly from: WatchPosition;
  /** Returns the revisions up to which the feed has all changes, or null if they are not known at present. */
  reached(): Revisions | null;
  readonly onLiveChange?: WatchOptions["onLiveChange"] | undefined;
  onEnd(): void;
}

export class WatchReader implements Watch, PacedReader {
  readonly started: Promise<void>;
  readonly #feed: WatchFeed;
  readonly #owner: WatchOwner;
  readonly #progress: WatchProgress;
  #isStarted = false;
  /** Null once it has ended, lest it keep what is not read. */
  #place: Place | null;
  #waiting: Waiting | null = null;
  /** Not told yet. */
  #error: CremaError | null = null;
  /** Nothing comes any more but what is there. */
  #finishing = false;
  #resolveStarted: () => void = () => {};

  constructor(feed: WatchFeed, owner: WatchOwner) {
    this.started = new Promise((resolve) => {
      this.#resolveStarted = resolve;
    });
    const { clusterId: _, ...revisions } = owner.from;
    this.#progress = new WatchProgress(revisions);
    void feed.started.then(() => {
      this.#isStarted = true;
      if (this.#progress.revisions === null) this.#catchUp();
      this.#resolveStarted();
    });
    this.#feed = feed;
    this.#owner = owner;
    this.#place = feed.join(this);
  }

  /** Reads the clock, because after a pause of the process the program may ask before any timer has run. */
  get isLive(): boolean {
    if (this.#place === null || !this.#feed.isLive) return false;
    const { confirmedAtMs } = this.#place.following ?? this.#feed;
    return this.#owner.clock.nowMs() - confirmedAtMs <= STALE_MS_MAX;
  }

  get position(): WatchPosition | undefined {
    this.#catchUp();
    const { revisions } = this.#progress;
    if (revisions === null) return undefined;
    return { ...revisions, clusterId: this.#owner.from.clusterId ?? this.#feed.clusterId };
  }

  /** Calls the program later in the turn, so that an exception cannot stop the flow. */
  liveChanged(isLive: boolean): void {
    const { clock, onLiveChange } = this.#owner;
    if (onLiveChange) clock.defer(() => this.#place !== null && onLiveChange(isLive));
  }

  resharded(children: readonly ChildStart[] | null): void {
    if (children === null) this.#progress.merged(this.#feed.end);
    else this.#progress.split(children);
  }

  /** How far it has read. */
  get readNumber(): number {
    return this.#place?.number ?? 0;
  }

  /** Ends the watch with `error`, at once: what is not read is not delivered any more. One that is finishing has nothing to miss. */
  fail(error: CremaError): void {
    if (this.#place === null || this.#finishing) return;
    // A watcher that has lagged must read the data again, and examining its unread changes would delay the others.
    if (error.code !== "CREMA_WATCH_LAGGED") this.#catchUp();
    if (this.#waiting === null) this.#error = error;
    else this.#waiting.resolve(rejectionForCaller(error));
    this.#waiting = null;
    this.#end();
  }

  /** Ends the watch behind what has come so far. */
  finish(): void {
    this.#catchUp();
    this.#finishing = true;
    this.#resolveStarted();
    this.readOn();
  }

  next(): Promise<IteratorResult<WatchChange>> {
    if (this.#error !== null) {
      const error = this.#error;
      this.#error = null;
      return withCallerStack(Promise.reject(error));
    }
    if (this.#place === null) return Promise.resolve({ done: true, value: undefined });
    if (this.#waiting !== null) {
      return Promise.reject(new TypeError("a watch allows only one reader at a time"));
    }
    return new Promise((resolve) => {
      this.#waiting = { resolve };
      this.readOn();
    });
  }

  /** Gives the program that waits the next change, if there is one and this turn has time for it; else it is called again. */
  readOn(): void {
    if (this.#waiting === null || this.#place === null) return;
    const { following } = this.#place;
    const { pace } = this.#owner;
    if (following === null && this.#finishing) {
      void this.return();
    } else if (following === null) {
      this.#feed.awaitNext(this);
    } else if (pace.exempts(this.#feed.end.number - this.#place.number) || pace.takes(this)) {
      const { resolve } = this.#waiting;
      this.#waiting = null;
      this.#feed.moved(this.#place, following.place);
      this.#place = following.place;
      this.#progress.yielded(following.item.change, following.place);
      resolve({ done: false, value: following.item.change });
    } else if (pace.mayExempt) {
      this.#feed.awaitNext(this);
    }
  }

  return(): Promise<IteratorResult<WatchChange>> {
    this.#catchUp();
    this.#error = null;
    this.#waiting?.resolve({ done: true, value: undefined });
    this.#waiting = null;
    this.#end();
    return Promise.resolve({ done: true, value: undefined });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }

  /** Skips the changes of other keys. */
  #catchUp(): void {
    if (!this.#isStarted || this.#place === null) return;
    const reached = this.#owner.reached();
    if (reached !== null) this.#progress.advance(this.#place, reached);
  }

  #end(): void {
    const place = this.#place;
    if (place === null) return;
    this.#place = null;
    this.#resolveStarted();
    this.#progress.close();
    this.#feed.leave(this, place);
    this.#owner.onEnd();
  }
}
