/**
 * The changes under one prefix, as a list that all its watchers read, each from its own place. A change is kept once for all of them, until
 * the last has read it.
 */
import { CremaError } from "../../foundation/base/errors.ts";
import type { ClusterId, ShardId } from "../../foundation/base/ids.ts";
import type { Backlog, Backlogs, Parcel } from "../../foundation/scheduler/backlogs.ts";

/** A change reported by a watch. Keys and values are UTF-8 text. */
export interface WatchChange {
  readonly shard: ShardId;
  /** Counts from 1 per shard. To resume, pass {@link Watch.position} as `from`. */
  readonly revision: number;
  /**
   * `put` stored a string. `update` does not include the value: it is of another type, such as a hash, or a string of more than 16 MiB, or a
   * long one whose next change follows at once in a burst of more than 32 MiB.
   */
  readonly type: "put" | "update" | "delete" | "expire" | "evict" | "clear";
  readonly key: string;
  /** The new value for `put`, otherwise null. */
  readonly value: string | null;
  /** The new value as it is stored, for `put`, and otherwise null. Every change of a watch has this property, but it is not enumerable. */
  readonly bytes?: Uint8Array | null;
}

/** Changes a watcher may be behind. */
export const WATCH_LAG_MAX = 16_384;

/** A change, with its size. All feeds that have the change share this. */
export interface FeedItem extends Parcel {
  readonly change: WatchChange;
}

/** A place between two changes. It knows only what comes behind it, so who has read a change does not keep it. */
export interface Place {
  /** Changes in front of it. */
  readonly number: number;
  /** The number of readers at this place. */
  readers: number;
  /** Null at the end of the list. `confirmedAtMs` is that of the feed just before the change. */
  following: { readonly item: FeedItem; readonly place: Place; readonly confirmedAtMs: number } | null;
}

/** The revision of `parent` after which `child` has taken over some of its keys. */
export interface ChildStart {
  readonly parent: ShardId;
  readonly child: ShardId;
  readonly revision: number;
}

/** Who reads a feed, from its own place. */
export interface FeedReader {
  /** How far it has read. */
  readonly readNumber: number;
  /** Takes what has come. */
  readOn(): void;
  /** Is called when the feed has become live, or is no longer live. */
  liveChanged(isLive: boolean): void;
  /** Is called with the children of a split, or with null after a merge. */
  resharded(children: readonly ChildStart[] | null): void;
  /** Ends the watch with `error`. */
  fail(error: CremaError): void;
  /** Ends the watch behind what is there. */
  finish(): void;
}

/** @see LogCursor */
export interface FeedCursor {
  readonly confirmedAtMs: number;
  readonly isLive: boolean;
}

export class WatchFeed {
  readonly readers = new Set<FeedReader>();
  #end: Place = { number: 0, readers: 0, following: null };
  /** The place of the slowest reader. The changes behind it count in {@link #backlog}. */
  #oldest = this.#end;
  readonly #backlog: Backlog;
  /** Who has read everything and waits for more. */
  #waiting = new Set<FeedReader>();
  /** Changes since it was last seen who is too far behind. */
  #unchecked = 0;
  /** Resolves when nothing is missed any more. */
  readonly started: Promise<void>;
  #begin: () => void = () => {};

  /** The watched prefix, as a binary string. */
  readonly prefix: string;
  /** The cluster to which the revisions belong. */
  clusterId: ClusterId | null = null;
  #isStarted = false;
  /** The cursor of the flow that fills this feed. It is null between two flows. */
  #cursor: FeedCursor | null = null;
  #isLive = false;

  constructor(backlogs: Backlogs, prefix = "") {
    this.#backlog = backlogs.open(() => this.#cutOff());
    this.prefix = prefix;
    this.started = new Promise((resolve) => {
      this.#begin = resolve;
    });
  }

  /** Where a watcher begins that wants what comes next. */
  get end(): Place {
    return this.#end;
  }

  /** Whether a change that is missed from now on would be a gap for the readers. */
  get hasBegun(): boolean {
    return this.#isStarted || this.#end.number > 0;
  }

  /** The feed has every change that was acknowledged before this time, on the monotonic clock. It counts only while the feed is live. */
  get confirmedAtMs(): number {
    return this.#cursor?.confirmedAtMs ?? Number.NEGATIVE_INFINITY;
  }

  get isLive(): boolean {
    return this.#isLive;
  }

  /** From here on every change comes. */
  begin(): void {
    this.#isStarted = true;
    this.#begin();
    this.follow(this.#cursor);
  }

  /** Takes the state of `cursor`, and notifies the readers if that makes the feed live or ends its being live. */
  follow(cursor: FeedCursor | null): void {
    this.#cursor = cursor;
    const isLive = this.#isStarted && cursor?.isLive === true;
    if (isLive === this.#isLive) return;
    this.#isLive = isLive;
    for (const reader of this.readers) reader.liveChanged(isLive);
  }

  push(item: FeedItem): void {
    const place: Place = { number: this.#end.number + 1, readers: 0, following: null };
    this.#end.following = { item, place, confirmedAtMs: this.confirmedAtMs };
    this.#end = place;
    this.#backlog.add(item);
    this.#releaseRead();
    const waiting = this.#waiting;
    if (waiting.size > 0) {
      this.#waiting = new Set();
      for (const reader of waiting) reader.readOn();
    }
    // To look at each reader at each change would cost what sharing saves.
    if (++this.#unchecked >= this.readers.size) this.#dropSlow();
  }

  /** Calls `reader` at the next change. */
  awaitNext(reader: FeedReader): void {
    this.#waiting.add(reader);
  }

  /** Adds a reader, and returns its place. */
  join(reader: FeedReader): Place {
    this.readers.add(reader);
    this.#end.readers++;
    return this.#end;
  }

  /** Notes that a reader has read the change between two places. */
  moved(from: Place, to: Place): void {
    to.readers++;
    if (--from.readers === 0) this.#releaseRead();
  }

  leave(reader: FeedReader, place: Place): void {
    this.readers.delete(reader);
    this.#waiting.delete(reader);
    if (--place.readers === 0) this.#releaseRead();
  }

  /** Ends all watches of this prefix. */
  fail(error: CremaError): void {
    for (const reader of [...this.readers]) reader.fail(error);
  }

  /** Ends all watches of this prefix behind what has come. */
  finish(): void {
    for (const reader of [...this.readers]) reader.finish();
  }

  #releaseRead(): void {
    while (this.#oldest.readers === 0 && this.#oldest.following !== null) {
      const { item, place } = this.#oldest.following;
      // A place that the garbage collector has promoted would keep all later changes alive.
      this.#oldest.following = null;
      this.#oldest = place;
      this.#backlog.remove(item);
    }
  }

  #dropSlow(): void {
    this.#unchecked = 0;
    this.#failBefore(
      this.#end.number - WATCH_LAG_MAX,
      `the watcher is more than ${WATCH_LAG_MAX} changes behind`,
    );
  }

  /** Ends the readers that have more than half of the backlog before them. */
  #cutOff(): void {
    const message =
      "the unread changes of this process have reached their limit, and this watcher is the slowest";
    this.#failBefore((this.#oldest.number + this.#end.number) / 2, message);
  }

  #failBefore(number: number, message: string): void {
    if (this.#oldest.number >= number) return;
    for (const reader of [...this.readers])
      if (reader.readNumber < number)
        reader.fail(new CremaError("CREMA_WATCH_LAGGED", message, { retryable: true }));
  }
}
