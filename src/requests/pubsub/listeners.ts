/**
 * Who listens on this node, to what. Clients stay connected while a node gives up its empty cluster for another one, so this outlives the node.
 */
// @public
import type { Message } from "../../foundation/base/message.ts";
import type { LoggedMessage, SubscriptionStart } from "./subscription-start.ts";
import { type ChannelKind, TOPIC_KINDS, type Topic, type TopicKind, TopicTable } from "./topic-table.ts";

export type { Message };

/** Who hears messages. Never throws. */
export interface Listener {
  /**
   * `pattern`: through which of its patterns; null: it listens to the channel itself. All listeners of one message get the same set
   * `reached`, in which those that share a link note that it has the message.
   */
  hear(message: Message, pattern: string | null, reached: Set<object>): void;
  /** Messages may have been lost. A listener that stays gets the later ones. */
  missed?(): void;
}

/** The listeners of one topic, each with the start of its subscription. Without a start, a listener gets every message that arrives. */
type Subscribers = Map<Listener, SubscriptionStart | null>;

/** A message for the listeners of one topic. */
interface Offer {
  readonly message: Message | LoggedMessage;
  readonly pattern: string | null;
  readonly subscribers: Subscribers;
  readonly reached: Set<object>;
}

export class Listeners {
  readonly #table = new TopicTable<Subscribers>();
  /** The messages that wait for a pending start. All later messages of their listener wait behind them, so that the order is kept. */
  readonly #held = new Map<Listener, Offer[]>();
  /** Told when somebody has come to a topic, or left it. */
  readonly observers = new Set<(topic: Topic) => void>();

  get isEmpty(): boolean {
    return this.#table.size === 0;
  }

  add(topic: Topic, listener: Listener, start: SubscriptionStart | null = null): void {
    const present = this.#table.get(topic);
    if (present?.has(listener) === true) return;
    if (present === undefined) this.#table.set(topic, new Map([[listener, start]]));
    else present.set(listener, start);
    for (const observer of this.observers) observer(topic);
  }

  remove(topic: Topic, listener: Listener): void {
    const present = this.#table.get(topic);
    if (present?.delete(listener) !== true) return;
    if (present.size === 0) this.#table.delete(topic);
    for (const observer of this.observers) observer(topic);
  }

  /** Who listens to `topic` under this very name. */
  count(topic: Topic): number {
    return this.#table.get(topic)?.size ?? 0;
  }

  names(kind: TopicKind): Iterable<string> {
    return this.#table.names(kind).keys();
  }

  /** How many topics of `kind` somebody listens to. */
  topics(kind: TopicKind): number {
    return this.#table.names(kind).size;
  }

  all(): readonly Topic[] {
    return TOPIC_KINDS.flatMap((kind) => [...this.names(kind)].map((name) => ({ kind, name })));
  }

  /** What {@link deliver} would return for a message to `channel`. */
  receivers(kind: ChannelKind, channel: string): number {
    let count = 0;
    this.#table.forEachHearing(kind, channel, ({ size }) => {
      count += size;
    });
    return count;
  }

  /** Notifies each listener of `topics` once that messages may have been lost. */
  missed(topics = this.all()): void {
    for (const listener of this.#listenersOf(topics)) listener.missed?.();
  }

  /** Returns the listeners that hear one of `channels`, or all with null. */
  hearing(channels: readonly Omit<Message, "text">[] | null): ReadonlySet<Listener> {
    if (channels === null) return this.#listenersOf(this.all());
    const groups = new Set<Subscribers>();
    for (const { kind, channel } of channels)
      this.#table.forEachHearing(kind, channel, (each) => groups.add(each));
    return new Set([...groups].flatMap((subscribers) => [...subscribers.keys()]));
  }

  #listenersOf(topics: readonly Topic[]): ReadonlySet<Listener> {
    return new Set(topics.flatMap((topic) => [...(this.#table.get(topic)?.keys() ?? [])]));
  }

  /** Gives `message` to all who hear it; how often that was. */
  deliver(message: Message | LoggedMessage): number {
    let count = 0;
    const reached = new Set<object>();
    this.#table.forEachHearing(message.kind, message.channel, (subscribers, pattern) => {
      const offer = { message, pattern, subscribers, reached };
      for (const listener of subscribers.keys()) {
        this.#offer(listener, offer);
        count++;
      }
    });
    return count;
  }

  /** Delivers the messages that have waited for a start which is no longer pending. */
  releaseHeld(): void {
    const all = [...this.#held];
    this.#held.clear();
    for (const [listener, held] of all) for (const offer of held) this.#offer(listener, offer);
  }

  #offer(listener: Listener, offer: Offer): void {
    const { message, pattern, subscribers, reached } = offer;
    const start = subscribers.get(listener);
    if (start === undefined) return;
    const held = this.#held.size === 0 ? undefined : this.#held.get(listener);
    if (held !== undefined) held.push(offer);
    else if (start?.isPending === true && "sequence" in message) this.#held.set(listener, [offer]);
    else if (start?.excludes(message) !== true) listener.hear(message, pattern, reached);
  }
}
