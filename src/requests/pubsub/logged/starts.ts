/** Gives each new subscription of this node the heads that the shards have confirmed after it began. */
import type { Clock } from "../../../foundation/ports/clock.ts";
import type { HeadSource } from "../../cursor/log-heads.ts";
import { SubscriptionStart } from "../subscription-start.ts";
import { BACKLOG_MS } from "./backlog.ts";
import { START_MS } from "./follower.ts";

/** After this time, no backlog has a message from before a start. */
const KEPT_MS = 2 * BACKLOG_MS;

export class Starts {
  readonly #clock: Clock;
  readonly #heads: HeadSource;
  readonly #onKnown: () => void;
  /** The starts that wait for their heads, the oldest first, each with the callers that wait for it and for all earlier ones. */
  readonly #pending = new Map<SubscriptionStart, (() => void)[]>();
  /** The starts that have heads, the oldest first, each with the time at which it drops them. */
  readonly #known = new Map<SubscriptionStart, number>();
  /** The start whose heads have not been requested yet. */
  #open: SubscriptionStart | null = null;

  /** `onKnown` is called when a start is no longer pending. */
  constructor(clock: Clock, heads: HeadSource, onKnown: () => void) {
    this.#clock = clock;
    this.#heads = heads;
    this.#onKnown = onKnown;
  }

  next(): SubscriptionStart {
    if (this.#open !== null) return this.#open;
    const start = new SubscriptionStart();
    this.#open = start;
    this.#pending.set(start, []);
    this.#clock.defer(() => void this.#confirm(start));
    return start;
  }

  /** Calls `done` once no present start is pending. A message that is published after that lies beyond their heads. */
  whenKnown(done: () => void): void {
    const waiting = [...this.#pending.values()].at(-1);
    if (waiting === undefined) done();
    else waiting.push(done);
  }

  sweep(): void {
    this.forget(this.#clock.nowMs());
  }

  /** Drops the heads that are due at `nowMs`, or all of them. Their subscriptions then get every message. */
  forget(nowMs = Number.POSITIVE_INFINITY): void {
    for (const [start, untilMs] of this.#known) {
      if (untilMs > nowMs) return;
      start.heads = null;
      this.#known.delete(start);
    }
  }

  /** The subscriptions may continue in another cluster, where the heads mean nothing. */
  close(): void {
    this.forget();
    for (const start of this.#pending.keys()) start.isPending = false;
    this.#release();
  }

  async #confirm(start: SubscriptionStart): Promise<void> {
    this.#open = null;
    const heads = start.isPending ? await this.#heads.ask(START_MS) : null;
    if (!start.isPending) return;
    start.isPending = false;
    start.heads = heads;
    this.#known.set(start, this.#clock.nowMs() + KEPT_MS);
    this.#release();
  }

  #release(): void {
    this.#onKnown();
    for (const [start, waiting] of this.#pending) {
      if (start.isPending) return;
      this.#pending.delete(start);
      for (const done of waiting) done();
    }
  }
}
