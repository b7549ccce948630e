/**
 * What a program hears of the channels that it subscribed to, for `for await`. Messages that it has not read wait, up to a limit; a program that
 * falls behind is told so by an error, and nobody else waits for it.
 */

import type { AbortSignalLike } from "../../foundation/base/abort-signal.ts";
import { BoundedQueue } from "../../foundation/base/bounded-queue.ts";
import { rejectionForCaller, withCallerStack } from "../../foundation/base/caller-stack.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import type { Backlog, Backlogs, Parcel } from "../../foundation/scheduler/backlogs.ts";
import type { Listener, Message } from "../../requests/pubsub/listeners.ts";
import type { Liveness } from "../../requests/pubsub/liveness.ts";
import { bytesFromBinary, textFromBinary } from "../../storage/shard-codec/binary-text.ts";
import type { PacedReader, WatchPace } from "../../streams/changes/watch-pace.ts";

/** Messages that a program may leave unread. */
export const UNREAD_MESSAGES_MAX = 16_384;
/** What they may hold together. */
export const UNREAD_BYTES_MAX = 32 * 1024 * 1024;
const BEHIND = `the subscriber is more than ${UNREAD_MESSAGES_MAX} messages or ${UNREAD_BYTES_MAX} bytes behind`;
const SLOWEST =
  "the unread messages of this process have reached their limit, and this subscriber is the slowest";

/** A message delivered to a subscription. */
export class ReceivedMessage {
  /** The channel to which the message was published. */
  readonly channel: string;
  /** The pattern that matched, or null for a subscription to the channel itself. */
  readonly pattern: string | null;
  /** The message as UTF-8 text. */
  readonly message: string;
  readonly #binary: string;

  constructor({ channel, text }: Message, pattern: string | null) {
    this.channel = textFromBinary(channel);
    this.pattern = pattern === null ? null : textFromBinary(pattern);
    this.message = textFromBinary(text);
    this.#binary = text;
  }

  /** The message as bytes. */
  get bytes(): Uint8Array {
    return bytesFromBinary(this.#binary);
  }
}

/** Options of {@link CremaNode.subscribe}. `signal` ends the subscription. */
export interface SubscribeOptions {
  /** Is called with {@link Subscription.isLive} at the start, and with each change. After false, messages may be late or lost. */
  readonly onLiveChange?: ((isLive: boolean) => void) | undefined;
  readonly signal?: AbortSignalLike | undefined;
}

/** The messages of a subscription, for `for await`. */
export interface Subscription extends AsyncIterableIterator<ReceivedMessage> {
  /**
   * Resolves when every reachable member knows the subscription, so that later messages through any node are delivered.
   * Also resolves if the subscription ends first.
   */
  readonly started: Promise<void>;
  /** Whether all shards' leaders have confirmed within 5 seconds that their messages reach the subscription's node. */
  readonly isLive: boolean;
  /** Ends the subscription. */
  [Symbol.asyncDispose](): Promise<void>;
}

interface Waiting {
  resolve(result: IteratorResult<ReceivedMessage> | PromiseLike<never>): void;
}

interface Unread {
  readonly message: Message;
  readonly pattern: string | null;
  readonly parcel: Parcel;
}

/** The memory of an unread message, without its channel and text. */
const MESSAGE_BYTES = 128;
/** The subscriptions of a process count a message once if it has at least this size. */
const SHARED_BYTES_MIN = 1024;
const parcels = new WeakMap<Message, Parcel>();

const DONE = Object.freeze({ done: true, value: undefined });

export class SubscriptionReader implements Subscription, Listener, PacedReader {
  readonly started: Promise<void>;
  readonly #pace: WatchPace;
  readonly #onEnd: () => void;
  readonly #unread = new BoundedQueue<Unread>(UNREAD_MESSAGES_MAX);
  #unreadBytes = 0;
  readonly #backlog: Backlog;
  #waiting: Waiting | null = null;
  /** `finishing`: nothing comes any more but what is there. */
  #state: "open" | "finishing" | "ended" = "open";
  /** Not told yet. */
  #error: CremaError | null = null;
  #begin: () => void = () => {};
  readonly #onLiveChange: SubscribeOptions["onLiveChange"];
  #liveness: Liveness | null = null;
  #wasLive: boolean | null = null;
  /** Calls the program in a microtask, so that an exception cannot stop the other subscriptions. */
  readonly #reportLiveness = (): void => {
    const { isLive } = this;
    if (isLive === this.#wasLive) return;
    this.#wasLive = isLive;
    void this.started.then(() => this.#state === "open" && this.#onLiveChange?.(isLive));
  };

  constructor(
    pace: WatchPace,
    backlogs: Backlogs,
    onLiveChange: SubscribeOptions["onLiveChange"],
    onEnd: () => void,
  ) {
    this.#backlog = backlogs.open(() => this.fail(laggedError(SLOWEST)));
    this.#onLiveChange = onLiveChange;
    this.#pace = pace;
    this.#onEnd = onEnd;
    this.started = new Promise((resolve) => {
      this.#begin = resolve;
    });
  }

  get isLive(): boolean {
    return this.#state === "open" && (this.#liveness?.remainingMs ?? 0) > 0;
  }

  /** From here on everything is heard. */
  begin(liveness: Liveness): void {
    this.#begin();
    this.#liveness = liveness;
    if (this.#state !== "open" || !this.#onLiveChange) return;
    liveness.observers.add(this.#reportLiveness);
    this.#reportLiveness();
  }

  hear(message: Message, pattern: string | null): void {
    if (this.#state !== "open") return;
    this.#unreadBytes += message.text.length;
    const parcel = parcelOf(message);
    if (this.#unreadBytes > UNREAD_BYTES_MAX || !this.#unread.push({ message, pattern, parcel })) {
      this.fail(laggedError(BEHIND));
      return;
    }
    this.#backlog.add(parcel);
    // With more of them it has been called, or will be.
    if (this.#unread.size === 1 || this.#pace.exempts(this.#unread.size)) this.readOn();
  }

  /** Ends at once, with `error`. */
  fail(error: CremaError): void {
    if (this.#state !== "open") return;
    if (this.#waiting === null) this.#error = error;
    else this.#waiting.resolve(rejectionForCaller(error));
    this.#waiting = null;
    this.#end();
  }

  /** Ends behind what has come so far. */
  finish(): void {
    if (this.#state !== "open") return;
    this.#state = "finishing";
    this.readOn();
  }

  next(): Promise<IteratorResult<ReceivedMessage>> {
    if (this.#error !== null) {
      const error = this.#error;
      this.#error = null;
      return withCallerStack(Promise.reject(error));
    }
    if (this.#state === "ended") return Promise.resolve(DONE);
    if (this.#waiting !== null)
      return Promise.reject(new TypeError("a subscription allows only one reader at a time"));
    if (this.#unread.size > 0 && this.#hasTurn()) return Promise.resolve(this.#take());
    return new Promise((resolve) => {
      this.#waiting = { resolve };
      if (this.#unread.size === 0) this.readOn();
    });
  }

  readOn(): void {
    if (this.#waiting === null) return;
    if (this.#unread.size === 0) {
      if (this.#state === "finishing") void this.return();
    } else if (this.#hasTurn()) {
      const { resolve } = this.#waiting;
      this.#waiting = null;
      resolve(this.#take());
    }
  }

  return(): Promise<IteratorResult<ReceivedMessage>> {
    this.#error = null;
    this.#waiting?.resolve(DONE);
    this.#waiting = null;
    this.#end();
    return Promise.resolve(DONE);
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }

  /** Returns whether a message may be read now. If not, {@link readOn} is called in a later turn. */
  #hasTurn(): boolean {
    return this.#pace.exempts(this.#unread.size) || this.#pace.takes(this);
  }

  /** Removes the oldest unread message, which must exist. */
  #take(): IteratorResult<ReceivedMessage> {
    const unread = this.#unread.shift() as Unread;
    this.#unreadBytes -= unread.message.text.length;
    this.#backlog.remove(unread.parcel);
    return { done: false, value: new ReceivedMessage(unread.message, unread.pattern) };
  }

  #end(): void {
    if (this.#state === "ended") return;
    this.#state = "ended";
    this.#liveness?.observers.delete(this.#reportLiveness);
    for (let unread = this.#unread.shift(); unread !== undefined; unread = this.#unread.shift())
      this.#backlog.remove(unread.parcel);
    this.#begin();
    this.#onEnd();
  }
}

function parcelOf(message: Message): Parcel {
  const bytes = MESSAGE_BYTES + message.channel.length + message.text.length;
  if (bytes < SHARED_BYTES_MIN) return { bytes, holders: 0 };
  const parcel = parcels.get(message) ?? { bytes, holders: 0 };
  parcels.set(message, parcel);
  return parcel;
}

function laggedError(message: string): CremaError {
  return new CremaError("CREMA_WATCH_LAGGED", message, { retryable: true });
}
