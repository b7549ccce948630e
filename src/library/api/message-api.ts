/** Messages as a program publishes and hears them. */
import { addAbortListener } from "../../foundation/base/abort-signal.ts";
import { CremaError, notReady } from "../../foundation/base/errors.ts";
import { KEY_BYTES_MAX, VALUE_BYTES_MAX } from "../../foundation/base/limits.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import type { Backlogs } from "../../foundation/scheduler/backlogs.ts";
import { checkOptions } from "../../requests/contracts/call-options.ts";
import type { Message } from "../../requests/pubsub/listeners.ts";
import type { PubSubApi } from "../../requests/pubsub/pubsub-api.ts";
import type { Topic } from "../../requests/pubsub/topic-table.ts";
import { binaryFromText } from "../../storage/shard-codec/binary-text.ts";
import { WatchPace } from "../../streams/changes/watch-pace.ts";
import { binaryOf, type CacheValue } from "./cache-values.ts";
import { type SubscribeOptions, type Subscription, SubscriptionReader } from "./subscription.ts";

const SUBSCRIBE_OPTIONS: Readonly<Record<keyof SubscribeOptions, true>> = Object.freeze({
  onLiveChange: true,
  signal: true,
});

/** A channel, or a pattern of channels as in `PSUBSCRIBE`. A string is a channel whose name has no `*`, `?`, `[` or backslash. */
export type SubscribeTarget = string | { readonly channel: string } | { readonly pattern: string };

/** How messages reach the cluster: directly on a member, or through one. */
export interface MessageRoute {
  readonly isRemote: boolean;
  publish(message: Message): number | Promise<number>;
  /** Begins `reader` once the members know of it. Returns a function that unsubscribes. */
  subscribe(topics: readonly Topic[], reader: SubscriptionReader): () => void;
}

/** The route of a member. */
export function directRoute(messages: PubSubApi): MessageRoute {
  return {
    isRemote: false,
    publish: (message) => messages.publish(message),
    subscribe(topics, reader) {
      for (const topic of topics) messages.listen(topic, reader);
      messages.whenKnown(() => reader.begin(messages.liveness));
      return () => {
        for (const topic of topics) messages.leave(topic, reader);
      };
    },
  };
}

export class MessageApi {
  readonly #messages: MessageRoute;
  readonly #hasJoined: () => boolean;
  readonly #pace: WatchPace;
  readonly #backlogs: Backlogs;
  /** The next instance of a node takes over this table. */
  #open = new Map<SubscriptionReader, { readonly topics: readonly Topic[]; unsubscribe(): void }>();
  #isSuspended = false;
  #closed = false;

  constructor(messages: MessageRoute, hasJoined: () => boolean, clock: Clock, backlogs: Backlogs) {
    this.#backlogs = backlogs;
    this.#messages = messages;
    this.#hasJoined = hasJoined;
    this.#pace = new WatchPace(clock, messages.isRemote);
  }

  /**
   * Gives `message` to everybody in the cluster who listens to `channel`, at most once; nothing is kept. Resolves to how many that are, as far as
   * this node knows. Rejects with CREMA_NOT_READY before the node has joined a cluster, CREMA_KEY_INVALID, CREMA_VALUE_TOO_LARGE.
   */
  async publish(channel: string, message: CacheValue): Promise<number> {
    if (!this.#hasJoined()) throw notReady();
    const text = binaryOf(message);
    if (text.length > VALUE_BYTES_MAX)
      throw new CremaError(
        "CREMA_VALUE_TOO_LARGE",
        `a message of ${text.length} bytes is too large: at most ${VALUE_BYTES_MAX} are allowed`,
      );
    return this.#messages.publish({ kind: "channel", channel: checkedName(channel), text });
  }

  /** @see CremaNode.subscribe */
  subscribe(targets: SubscribeTarget | readonly SubscribeTarget[], options: SubscribeOptions): Subscription {
    checkOptions(options, SUBSCRIBE_OPTIONS);
    if (!this.#hasJoined()) throw notReady();
    const { signal, onLiveChange } = options;
    if (onLiveChange != null && typeof onLiveChange !== "function")
      throw new TypeError("onLiveChange must be a function");
    const topics = [targets].flat().map(topicOf);
    const entry = { topics, unsubscribe: (): void => {} };
    const reader = new SubscriptionReader(this.#pace, this.#backlogs, onLiveChange, () => {
      entry.unsubscribe();
      this.#open.delete(reader);
      forgetSignal();
    });
    const forgetSignal = addAbortListener(signal, () => void reader.return());
    if (this.#closed || signal?.aborted === true) {
      void reader.return();
      return reader;
    }
    this.#open.set(reader, entry);
    if (!this.#isSuspended) entry.unsubscribe = this.#messages.subscribe(topics, reader);
    return reader;
  }

  /** Keeps the subscriptions open beyond {@link close}, for the next instance of this node. */
  suspend(): void {
    this.#isSuspended = true;
  }

  /** Fails the suspended subscriptions, because no further instance could be opened. */
  cancelSuspension(): void {
    this.#isSuspended = false;
    this.close();
  }

  /** Continues the suspended subscriptions of the previous instance, without the messages that were published in between. */
  adopt(previous: MessageApi): void {
    this.#open = previous.#open;
    for (const [reader, entry] of this.#open) {
      entry.unsubscribe();
      entry.unsubscribe = this.#messages.subscribe(entry.topics, reader);
    }
  }

  /** Ends every subscription as its program wants it: with what has come, and without an error. */
  finish(): void {
    for (const reader of [...this.#open.keys()]) reader.finish();
  }

  close(error = new CremaError("CREMA_CLOSED", "the node closed during the subscription")): void {
    if (this.#isSuspended) return;
    this.#closed = true;
    for (const reader of [...this.#open.keys()]) reader.fail(error);
  }
}

function topicOf(target: SubscribeTarget): Topic {
  if (typeof target === "string") {
    if (!/[*?[\\]/.test(target)) return { kind: "channel", name: checkedName(target) };
    const name = JSON.stringify(target);
    throw new TypeError(`${name} has pattern signs: pass { channel: ${name} } or { pattern: ${name} }`);
  }
  const [[kind, name] = [], other] = Object.entries(target ?? {}).filter(([, each]) => each !== undefined);
  if ((kind === "channel" || kind === "pattern") && other === undefined)
    return { kind, name: checkedName(name) };
  throw new TypeError("subscribe takes a string, { channel } or { pattern }, or an array of them");
}

function checkedName(name: unknown): string {
  if (typeof name !== "string") throw new TypeError("a channel name must be a string");
  const binary = binaryFromText(name);
  if (binary.length <= KEY_BYTES_MAX) return binary;
  throw new CremaError(
    "CREMA_KEY_INVALID",
    `a channel name of ${binary.length} bytes is too long: at most ${KEY_BYTES_MAX} are allowed`,
  );
}
