/**
 * Every change of the whole cluster, for those who tell clients of this node about them. The shards are followed once for all listeners, and only
 * while there are any. Where the flow breaks, listeners are told that they missed something, and again when it goes on.
 */
import { RETRY_MS } from "../../foundation/base/backoff.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import type { ShardId } from "../../foundation/base/ids.ts";
import { STALE_MS_MAX } from "../../foundation/base/staleness.ts";
import type { Clock, Timer } from "../../foundation/ports/clock.ts";
import type { RequestApi } from "../../requests/contracts/request-api.ts";
import { CHECK_MS } from "../../requests/cursor/progress-checks.ts";
import type { Change } from "../../storage/shard/change.ts";
import type { ChangeFlow, ChangeSink, Watches } from "./watches.ts";

export type { Change } from "../../storage/shard/change.ts";

/** How long somebody waits for changes that he knows of. */
export const CATCH_UP_MS = 1_000;

export interface ChangeListener {
  changed(change: Change): void;
  /** Something happened to `key` that is no change. */
  noted?(key: string, note: string): void;
  /** Changes may have been missed up to now. */
  missed(): void;
  /** Whether {@link missed} must also be called when the flow is silently cut off. */
  readonly needsProof?: boolean;
}

/** What the doors ask of it. */
export interface ChangeApi {
  /** Tells `listener` of every change from when `started` is called; perhaps at once. */
  follow(listener: ChangeListener, started: () => void): void;
  leave(listener: ChangeListener): void;
  /**
   * Calls `done` once listeners have heard of all that was written to `shard` through this node and acknowledged; perhaps at once. Or
   * with false, if that is not so within {@link CATCH_UP_MS}.
   */
  catchUp(shard: ShardId, done: (isHeard: boolean) => void): void;
}

/** Where changes come from: a node. */
export interface ChangeSource {
  readonly watches: Pick<Watches, "flowTo">;
  readonly router: Pick<RequestApi, "read">;
}

export class ChangeTap implements ChangeApi, ChangeSink {
  readonly #source: () => ChangeSource | null;
  readonly #clock: Clock;
  readonly #listeners = new Set<ChangeListener>();
  #flow: ChangeFlow | null = null;
  #flows = false;
  /** The timer that repeats the report of missed changes while the flow is not live. */
  #staleTimer: Timer | null = null;
  /** Of the present flow. */
  #heard = new ReceivedRevisions();
  /** Listeners may have missed something. */
  #isBroken = false;
  #awaiting: (() => void)[] = [];
  #retryTimer: Timer | null = null;
  #closed = false;

  /** `source`: of whatever node runs now; null: it has no cluster. */
  constructor(source: () => ChangeSource | null, clock: Clock) {
    this.#source = source;
    this.#clock = clock;
  }

  follow(listener: ChangeListener, started: () => void): void {
    this.#listeners.add(listener);
    if (this.#flows || this.#closed) {
      started();
      return;
    }
    this.#awaiting.push(started);
    if (this.#flow === null) this.#open();
  }

  leave(listener: ChangeListener): void {
    if (this.#listeners.delete(listener) && this.#listeners.size === 0) this.#stop();
  }

  catchUp(shard: ShardId, done: (isHeard: boolean) => void): void {
    const [flow, heard, source] = [this.#flow, this.#heard, this.#source()];
    if (flow === null || source === null) {
      done(false);
      return;
    }
    let isOver = false;
    let stop: (() => void) | null = null;
    const end = (isHeard: boolean): void => {
      if (isOver) return;
      isOver = true;
      timer.cancel();
      stop?.();
      done(isHeard);
    };
    const timer = this.#clock.setTimer(CATCH_UP_MS, () => end(false));
    // A shard in which nothing has changed since the flow began tells nothing by itself.
    if (!heard.knows(shard))
      void flow.toldUpTo(shard).then((told) => told !== null && heard.note(shard, told));
    try {
      // A local read is not older than what callers of this node were told.
      source.router.read(shard, { type: "stats" }, "stale", CATCH_UP_MS, {
        reply: (stats) => {
          // Not from within a change: an entry is heard as a whole.
          const reached = (): void => this.#clock.defer(() => end(true));
          if (!Array.isArray(stats)) end(false);
          else if (!isOver) stop = heard.expect(shard, stats[2] as number, reached);
        },
        fail: () => end(false),
      });
    } catch (error) {
      if (!(error instanceof CremaError)) throw error;
      end(false);
    }
  }

  changed(change: Change, shard: ShardId): void {
    for (const listener of this.#listeners) listener.changed(change);
    this.#heard.note(shard, change.revision);
  }

  noted(key: string, note: string): void {
    for (const listener of this.#listeners) listener.noted?.(key, note);
  }

  /** While the flow is not live, the listeners that need proof are told regularly to drop what they have cached since. */
  liveChanged(): void {
    if (this.#flow !== null && !this.#flow.isLive()) {
      if (this.#staleTimer === null) this.#reportStale();
      return;
    }
    this.#staleTimer?.cancel();
    this.#staleTimer = null;
  }

  #reportStale(): void {
    this.#staleTimer = this.#clock.setTimer(STALE_MS_MAX - CHECK_MS, () => this.#reportStale());
    for (const listener of this.#listeners) if (listener.needsProof === true) listener.missed();
  }

  ended(): void {
    this.#flow = null;
    this.#flows = false;
    this.#isBroken = true;
    this.liveChanged();
    for (const listener of this.#listeners) listener.missed();
    this.#retryLater();
  }

  /** Nobody is told anything any more. Idempotent. */
  close(): void {
    this.#closed = true;
    this.#stop();
    for (const started of this.#awaiting.splice(0)) started();
  }

  #stop(): void {
    this.#retryTimer?.cancel();
    this.#retryTimer = null;
    const flow = this.#flow;
    this.#flow = null;
    this.#flows = false;
    this.#isBroken = false;
    this.liveChanged();
    flow?.end();
  }

  #open(): void {
    this.#heard = new ReceivedRevisions();
    const flow = this.#source()?.watches.flowTo(this) ?? null;
    this.#flow = flow;
    if (flow === null) this.#retryLater();
    else void flow.started.then(() => this.#started(flow));
  }

  #started(flow: ChangeFlow): void {
    // It may have ended before it began.
    if (this.#flow !== flow) return;
    this.#flows = true;
    if (this.#isBroken) for (const listener of this.#listeners) listener.missed();
    this.#isBroken = false;
    for (const started of this.#awaiting.splice(0)) started();
  }

  #retryLater(): void {
    if (this.#closed || this.#listeners.size === 0) return;
    this.#retryTimer ??= this.#clock.setTimer(RETRY_MS.link, () => {
      this.#retryTimer = null;
      if (this.#listeners.size > 0 && this.#flow === null) this.#open();
    });
  }
}

interface Waiting {
  readonly revision: number;
  readonly reached: () => void;
}

/** How far the changes of each shard have been heard, and who waits for more. */
export class ReceivedRevisions {
  /** By shard. */
  readonly #heard: number[] = [];
  readonly #waiting = new Map<ShardId, Set<Waiting>>();

  /** Whether anything was heard of `shard`. */
  knows(shard: ShardId): boolean {
    return this.#heard[shard] !== undefined;
  }

  /** All changes of `shard` up to `revision` were heard. */
  note(shard: ShardId, revision: number): void {
    if (revision <= (this.#heard[shard] ?? -1)) return;
    this.#heard[shard] = revision;
    const all = this.#waiting.get(shard);
    if (all === undefined) return;
    for (const waiting of all) if (waiting.revision <= revision && all.delete(waiting)) waiting.reached();
  }

  /** Calls `reached` when `revision` was heard, perhaps at once. Answers how to stop waiting. */
  expect(shard: ShardId, revision: number, reached: () => void): () => void {
    const waiting = { revision, reached };
    const all = this.#waiting.get(shard) ?? new Set();
    this.#waiting.set(shard, all);
    if (revision <= (this.#heard[shard] ?? -1)) reached();
    else all.add(waiting);
    return () => void all.delete(waiting);
  }
}
