/**
 * Notices turns of the event loop that take too long, and what they were spent on. While one lasts nobody is
 * answered, and other nodes may think that this one is dead.
 *
 * The caller names each piece of work, which lasts until the next one begins or the turn ends, without the time between
 * Crema's callbacks, which belongs to the program around the node. Names are those
 * of commands, routes and jobs, never keys or values: they end up in logs.
 */
import type { Clock } from "../ports/clock.ts";

/** A turn that took longer than the limit. */
export interface LongTurn {
  /** On the monotonic clock. */
  readonly beganMs: number;
  readonly tookMs: number;
  /** What took longest in it, how often in a row, and how long that was. */
  readonly work: string;
  readonly times: number;
  readonly workMs: number;
}

/** What is said of each piece of work. */
export interface TurnNotes {
  /**
   * Work called `kind name` begins. Both are constants: they are only put together when somebody has to be told. Costs a look at the clock,
   * unless the same work was begun before, or the caller has just read `nowMs`.
   */
  begins(kind: string, name: string, nowMs?: number): void;
  /** What begins from here on is deferred work at the end of a turn, up to {@link endsDeferred}. That saves a look for where the turn ends. */
  beginsDeferred(): void;
  endsDeferred(): void;
  /** Work that cannot pause is making progress. `expectedMs`: how long its next part takes, if that is long. @see host/keep-alive.ts */
  progress(expectedMs?: number): void;
  /** Calls `listener` for every long turn from now on. Absent: nobody watches. */
  onLong?(listener: (turn: LongTurn) => void): void;
}

/** Nobody watches. */
export const NO_TURN_NOTES: TurnNotes = Object.freeze({
  begins() {},
  beginsDeferred() {},
  endsDeferred() {},
  progress() {},
});

/** Of a piece of work, as a share of the limit, before its exact name is worth finding out. */
const NOTABLE_SHARE = 0.2;

const OUTSIDE = "code outside Crema, such as the application";

export class TurnWatch implements TurnNotes {
  /** Long turns so far. */
  count = 0;
  onProgress: (expectedMs: number) => void = () => {};
  readonly progress = (expectedMs = 0): void => this.onProgress(expectedMs);
  readonly #clock: Clock;
  readonly #limitMs: number;
  readonly #listeners: ((turn: LongTurn) => void)[];
  readonly #onTurnEnd = (): void => {
    this.#endAwaited = false;
    this.#endTurn();
  };
  readonly #afterCallback: (callback: () => void) => void;
  readonly #onCallbackEnd = (): void => {
    this.#inCallback = false;
    if (this.#inTurn) this.#leftAtMs = this.#clock.nowMs();
  };
  #inCallback = false;
  /** When the last callback with named work returned; null while one runs. */
  #leftAtMs: number | null = null;
  #inTurn = false;
  #inDeferred = false;
  #endAwaited = false;
  #turnBeganMs = 0;
  #kind = "";
  #name = "";
  #times = 0;
  #beganMs = 0;
  #longestKind = "";
  #longestName = "";
  #longestTimes = 0;
  #longestMs = 0;

  /** `limitMs`: 0 watches nothing. `afterCallback` calls back when the present callback has returned, before any promise continues. */
  constructor(
    clock: Clock,
    limitMs: number,
    onLong: (turn: LongTurn) => void,
    afterCallback: (callback: () => void) => void = () => {},
  ) {
    this.#afterCallback = afterCallback;
    this.#clock = clock;
    this.#limitMs = limitMs;
    this.#listeners = [onLong];
  }

  onLong(listener: (turn: LongTurn) => void): void {
    this.#listeners.push(listener);
  }

  begins(kind: string, name: string, givenMs?: number): void {
    if (this.#limitMs === 0) return;
    // Deferred work reports its own end.
    if (!this.#inCallback && !this.#inDeferred) {
      this.#inCallback = true;
      this.#afterCallback(this.#onCallbackEnd);
    }
    const isSame = this.#inTurn && name === this.#name && kind === this.#kind;
    if (isSame) this.#times++;
    if (isSame && this.#leftAtMs === null) return;
    const nowMs = givenMs ?? this.#clock.nowMs();
    if (this.#leftAtMs !== null) this.#endOutside(nowMs - this.#leftAtMs);
    if (isSame) return;
    if (this.#inTurn) this.#endPiece(nowMs);
    else {
      this.#inTurn = true;
      this.#turnBeganMs = nowMs;
      this.#longestMs = 0;
      // The loop does not wait for anything before deferred work, so no idle time is counted.
      if (!this.#inDeferred) {
        this.#endAwaited = true;
        this.#clock.defer(this.#onTurnEnd);
      }
    }
    this.#kind = kind;
    this.#name = name;
    this.#times = 1;
    this.#beganMs = nowMs;
  }

  beginsDeferred(): void {
    this.#inDeferred = true;
  }

  endsDeferred(): void {
    this.#inDeferred = false;
    if (this.#inTurn && this.#endAwaited) this.#leftAtMs = this.#clock.nowMs();
    else if (this.#inTurn) this.#endTurn();
  }

  /** Whether the present piece of work has taken so long that {@link rename} is worth its while. */
  get isNotable(): boolean {
    return this.#limitMs > 0 && this.#clock.nowMs() - this.#beganMs > this.#limitMs * NOTABLE_SHARE;
  }

  /** What the present piece of work was is known better now. */
  rename(name: string): void {
    this.#name = name;
    this.#times = 1;
  }

  /** Takes the time since the last callback out of the present piece, and counts it as a piece of its own. */
  #endOutside(tookMs: number): void {
    this.#leftAtMs = null;
    this.#beganMs += tookMs;
    if (tookMs <= this.#longestMs) return;
    this.#longestMs = tookMs;
    this.#longestKind = OUTSIDE;
    this.#longestName = "";
    this.#longestTimes = 1;
  }

  #endPiece(nowMs: number): void {
    const tookMs = nowMs - this.#beganMs;
    if (tookMs <= this.#longestMs) return;
    this.#longestMs = tookMs;
    this.#longestKind = this.#kind;
    this.#longestName = this.#name;
    this.#longestTimes = this.#times;
  }

  #endTurn(): void {
    const nowMs = this.#clock.nowMs();
    const leftAtMs = this.#leftAtMs;
    this.#leftAtMs = null;
    this.#inTurn = false;
    const tookMs = nowMs - this.#turnBeganMs;
    if (tookMs <= this.#limitMs) return;
    if (leftAtMs !== null) this.#endOutside(nowMs - leftAtMs);
    this.#endPiece(nowMs);
    this.count++;
    const turn: LongTurn = {
      beganMs: this.#turnBeganMs,
      tookMs,
      work: `${this.#longestKind} ${this.#longestName}`.trimEnd(),
      times: this.#longestTimes,
      workMs: this.#longestMs,
    };
    for (const listener of this.#listeners) listener(turn);
  }
}
