/** Answers of many values that were begun here. The caller fetches them a few at a time, so nothing runs ahead of it. */
// @public
import { CremaError } from "../../foundation/base/errors.ts";
import type { Clock, Timer } from "../../foundation/ports/clock.ts";

/** Values in one answer, at most. */
const ITEMS_MAX = 64;
/** An answer ends with the value that brings it to this size, if the sizes are known. */
const ITEMS_BYTES = 256 * 1024;
/** A caller that does not come back for so long is gone. */
const IDLE_MS = 60_000;
const STREAMS_MAX = 1_024;

/** Some values of a stream; the rest comes when it is asked for. */
export interface StreamItems {
  readonly stream: number;
  readonly values: readonly unknown[];
  readonly isOver: boolean;
}

type Next = Promise<IteratorResult<unknown>>;

interface ServedStream {
  readonly iterator: AsyncIterator<unknown>;
  /** Only a caller that names the same owner may go on. Ids are easy to guess. */
  readonly owner: string;
  /** Asked for, and not there yet when the last answer left. */
  next: Next | null;
  /** Counts the questions: who asks again has not got the answer to the one before. */
  asked: number;
  timer: Timer;
}

export class ServedStreams {
  readonly #clock: Clock;
  readonly #streams = new Map<number, ServedStream>();
  readonly #bytesOf: (value: unknown) => number;
  #lastId = 0;

  constructor(clock: Clock, bytesOf: (value: unknown) => number = () => 0) {
    this.#bytesOf = bytesOf;
    this.#clock = clock;
  }

  begin(values: AsyncIterable<unknown>, waitMs: number | null = null, owner = ""): Promise<StreamItems> {
    if (this.#streams.size >= STREAMS_MAX)
      throw new CremaError(
        "CREMA_BUSY",
        `this node has reached its limit of ${STREAMS_MAX} open service streams`,
        {
          retryable: true,
        },
      );
    const id = ++this.#lastId;
    this.#streams.set(id, {
      iterator: values[Symbol.asyncIterator](),
      owner,
      next: null,
      asked: 0,
      timer: this.#limit(id),
    });
    return this.next(id, waitMs, owner);
  }

  /**
   * Resolves with the next value, and with those that are there at the same time; with none when `waitMs` have passed. Rejects with what the stream
   * fails with.
   */
  async next(id: number, waitMs: number | null = null, owner = ""): Promise<StreamItems> {
    const stream = this.#streams.get(id);
    if (stream?.owner !== owner) throw new CremaError("CREMA_PROTOCOL", "this stream has ended");
    stream.timer.cancel();
    stream.timer = this.#limit(id);
    const values: unknown[] = [];
    const asked = ++stream.asked;
    const limit = waitMs === null ? null : this.#passed(waitMs);
    try {
      let turnIsOver = false;
      let bytes = 0;
      while (values.length < ITEMS_MAX && bytes < ITEMS_BYTES && !turnIsOver) {
        stream.next ??= stream.iterator.next();
        const next: Next = stream.next;
        const result = await (values.length > 0
          ? Promise.race([next, this.#turn()])
          : limit === null
            ? next
            : Promise.race([next, limit]));
        if (result === null || stream.asked !== asked) {
          turnIsOver = true;
          continue;
        }
        stream.next = null;
        if (result.done === true) {
          this.#forget(id);
          return { stream: id, values, isOver: true };
        }
        values.push(result.value);
        bytes += this.#bytesOf(result.value);
      }
      return { stream: id, values, isOver: false };
    } catch (error) {
      this.#forget(id);
      throw error;
    }
  }

  /** Nobody wants the rest. Idempotent. */
  end(id: number): void {
    const stream = this.#streams.get(id);
    this.#forget(id);
    // What its end fails with nobody is there to hear.
    stream?.iterator.return?.().catch(() => undefined);
  }

  close(): void {
    for (const id of [...this.#streams.keys()]) this.end(id);
  }

  #passed(waitMs: number): Promise<null> {
    return new Promise((resolve) => {
      this.#clock.setTimer(waitMs, () => resolve(null));
    });
  }

  #turn(): Promise<null> {
    return new Promise((resolve) => this.#clock.defer(() => resolve(null)));
  }

  #limit(id: number): Timer {
    return this.#clock.setTimer(IDLE_MS, () => this.end(id));
  }

  #forget(id: number): void {
    this.#streams.get(id)?.timer.cancel();
    this.#streams.delete(id);
  }
}
