/**
 * What a client is sent without having asked for it at that moment, in its place between the answers. It never stands within an answer that
 * is written in part, nor before the answer that it belongs behind. A client that does not read what it subscribed to is closed.
 */

/** Where pushes go. */
export interface PushedConnection {
  /** An answer is written only in part. */
  readonly writesInPart: boolean;
  /** Bytes that wait for the client. */
  readonly outputBytes: number;
  /** Sends `text`, which is encoded, behind what is written. */
  writePush(text: string): void;
  /** Counts the size of the pushes that wait for an answer towards the node's bound. */
  setHeldPushBytes(bytes: number): void;
  /** More waits than may. Closes at once. */
  overflow(): void;
}

export interface PushLimits {
  /** Bytes that wait for a subscriber before it is closed at once. */
  readonly pushedBytesMax: number;
  /** Bytes that may wait for it for {@link PushLimits.pushedLateMs}, and no longer. */
  readonly pushedBytesLate: number;
  readonly pushedLateMs: number;
}

export class PushLine {
  readonly #connection: PushedConnection;
  readonly #limits: PushLimits;
  #waiting: string[] = [];
  #waitingBytes = 0;
  #held = false;
  /** Since when more waits than may do so for long, in monotonic milliseconds; null: that is not so. */
  #lateSinceMs: number | null = null;

  constructor(connection: PushedConnection, limits: PushLimits) {
    this.#connection = connection;
    this.#limits = limits;
  }

  /** Sends `text`, now or once nothing is in its way. */
  push(text: string): void {
    if (this.#held || this.#connection.writesInPart) {
      this.#waiting.push(text);
      this.#waitingBytes += text.length;
      this.#connection.setHeldPushBytes(this.#waitingBytes);
    } else {
      this.#connection.writePush(text);
    }
    if (this.#isTooSlow()) this.#connection.overflow();
  }

  /** Keeps what comes until {@link PushLine.release}. */
  hold(): void {
    this.#held = true;
  }

  /** Sends `first`, and then what has waited. */
  release(first: string): void {
    this.#held = false;
    this.#connection.writePush(first);
    this.resume();
  }

  /** Sends what has waited, behind the answer that was just given: it is written when the present piece of work is over. */
  releaseBehindAnswer(): void {
    queueMicrotask(() => {
      this.#held = false;
      this.resume();
    });
  }

  /** Sends what has waited for the answer that was just written, or as soon as the rest of that answer is. */
  answerWritten(): void {
    this.#held = false;
    if (!this.#connection.writesInPart) this.resume();
  }

  /** The answer that was in the way is complete. */
  resume(): void {
    if (this.#held) return;
    const waiting = this.#waiting;
    this.#waiting = [];
    this.#waitingBytes = 0;
    this.#connection.setHeldPushBytes(0);
    for (const text of waiting) this.#connection.writePush(text);
  }

  #isTooSlow(): boolean {
    const bytes = this.#connection.outputBytes + this.#waitingBytes;
    if (bytes < this.#limits.pushedBytesLate) {
      this.#lateSinceMs = null;
      return false;
    }
    const nowMs = performance.now();
    this.#lateSinceMs ??= nowMs;
    return bytes > this.#limits.pushedBytesMax || nowMs - this.#lateSinceMs > this.#limits.pushedLateMs;
  }
}
