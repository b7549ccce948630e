/**
 * Who listens on this node, to what. Clients stay connected while a node gives up its empty cluster for another one, so this outlives the node.
 */
import type { Message } from "../../foundation/base/message.ts";
import { type ChannelKind, TOPIC_KINDS, type Topic, type TopicKind, TopicTable } from "./topic-table.ts";

export type { Message };

/** Who hears messages. Never throws. */
export interface Listener {
  /** `pattern`: through which of its patterns; null: it listens to the channel itself. */
  hear(message: Message, pattern: string | null): void;
  /** Messages of scripts or transactions may have been lost. A listener that stays gets the later ones. */
  missed?(): void;
}

export class Listeners {
  readonly #table = new TopicTable<Set<Listener>>();
  /** Told when somebody has come to a topic, or left it. */
  readonly observers = new Set<(topic: Topic) => void>();

  get isEmpty(): boolean {
    return this.#table.size === 0;
  }

  add(topic: Topic, listener: Listener): void {
    const present = this.#table.get(topic);
    if (present?.has(listener) === true) return;
    if (present === undefined) this.#table.set(topic, new Set([listener]));
    else present.add(listener);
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

  /** Notifies each listener once that messages may have been lost. */
  missed(): void {
    const all = new Set(this.all().flatMap((topic) => [...(this.#table.get(topic) ?? [])]));
    for (const listener of all) listener.missed?.();
  }

  /** Gives `message` to all who hear it; how often that was. */
  deliver(message: Message): number {
    let count = 0;
    this.#table.forEachHearing(message.kind, message.channel, (listeners, pattern) => {
      for (const listener of listeners) {
        listener.hear(message, pattern);
        count++;
      }
    });
    return count;
  }
}
