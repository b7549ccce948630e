/** Tells an idle worker when to ask for jobs again: at a time, or when the shard gives it the turn. */
import type { Clock, Timer } from "../../../foundation/ports/clock.ts";
import { AWAIT_TURN } from "../../../storage/shard/blocking/wait-line.ts";
import { AWAIT_JOBS } from "../../../storage/shard/jobs/job-consumers.ts";
import type { CacheApi } from "../cache-api.ts";

const AFTER_FAILURE_MS = 100;
const TIMER_MS_MAX = 3_600_000;

export class JobAlarm {
  readonly #key: string;
  readonly #group: string;
  readonly #clock: Clock;
  readonly #onRing: () => void;
  #atMs = 0;
  #dueBelowMs: number | null = null;
  #timer: Timer | null = null;
  #wait: { readonly dueBelowMs: number; leave(): void } | null = null;
  #release: (() => void) | null = null;

  /** `key` and `group` are binary. */
  constructor(key: string, group: string, clock: Clock, onRing: () => void) {
    this.#key = key;
    this.#group = group;
    this.#clock = clock;
    this.#onRing = onRing;
  }

  get isDue(): boolean {
    return this.#clock.nowMs() >= this.#atMs;
  }

  /** Records the outlook of a take, and passes the turn on. */
  set(atMs: number, dueBelowMs: number | null): void {
    this.#atMs = atMs;
    this.#dueBelowMs = dueBelowMs;
    this.passTurn();
  }

  /** Lets the next idle worker look for jobs. */
  passTurn(): void {
    this.#release?.();
    this.#release = null;
  }

  arm(cache: CacheApi): void {
    const [key, dueBelowMs] = [this.#key, this.#dueBelowMs];
    this.#timer?.cancel();
    this.#timer = this.#clock.setTimer(
      Math.min(TIMER_MS_MAX, Math.max(1, this.#atMs - this.#clock.nowMs())),
      this.#onRing,
    );
    if (this.#wait?.dueBelowMs === dueBelowMs) return;
    this.#leave();
    if (dueBelowMs === null) return;
    const wait = { dueBelowMs, leave: (): void => void call.leave() };
    const ring = (inMs: number, release: (() => void) | null = null): void => {
      if (this.#wait !== wait) return void release?.();
      this.#wait = null;
      this.set(this.#clock.nowMs() + inMs, null);
      this.#release = release;
      this.#clock.defer(this.#onRing);
    };
    const args = [AWAIT_TURN, key, AWAIT_JOBS, key, this.#group, String(dueBelowMs)];
    const shard = cache.shardOf(key);
    this.#wait = wait;
    const call = cache.requests.wait(shard, { args }, 0, cache.requestTimeoutMs, {
      reply: () => ring(0),
      onTurn: (release) => ring(0, release),
      // The next take meets the error again if it lasts.
      fail: () => ring(AFTER_FAILURE_MS),
    });
  }

  disarm(): void {
    this.#timer?.cancel();
    this.#timer = null;
    this.#leave();
    this.passTurn();
  }

  #leave(): void {
    const wait = this.#wait;
    this.#wait = null;
    wait?.leave();
  }
}
