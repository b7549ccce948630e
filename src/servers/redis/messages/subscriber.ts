/** What one Redis client listens to, and how it hears of it. */
import type { CommandFacts } from "../../../execution/commands/command-facts.ts";
import type { Listener, Message } from "../../../requests/pubsub/listeners.ts";
import type { PubSubApi } from "../../../requests/pubsub/pubsub-api.ts";
import { TOPIC_KINDS, type Topic, type TopicKind } from "../../../requests/pubsub/topic-table.ts";
import { type MessageTexts, pushText } from "./message-texts.ts";
import { type PushedConnection, type PushLimits, PushLine } from "./push-line.ts";

/** As Redis calls what it answers. */
const WORDS: Readonly<Record<TopicKind, readonly [come: string, gone: string]>> = Object.freeze({
  channel: ["subscribe", "unsubscribe"],
  pattern: ["psubscribe", "punsubscribe"],
  "shard-channel": ["ssubscribe", "sunsubscribe"],
});

/** What a subscriber needs of its client. */
export interface ListeningClient {
  readonly connection: PushedConnection & { destroy(): void };
  readonly version: 2 | 3;
  readonly services: {
    readonly messages: PubSubApi;
    readonly messageTexts: MessageTexts;
    readonly pushLimits: PushLimits;
  };
}

export class Subscriber implements Listener {
  readonly line: PushLine;
  readonly #client: ListeningClient;
  readonly #names: Readonly<Record<TopicKind, Set<string>>> = {
    channel: new Set(),
    pattern: new Set(),
    "shard-channel": new Set(),
  };

  constructor(client: ListeningClient) {
    this.#client = client;
    this.line = new PushLine(client.connection, client.services.pushLimits);
  }

  get isListening(): boolean {
    return this.count("channel") + this.count("pattern") + this.count("shard-channel") > 0;
  }

  count(kind: TopicKind): number {
    return this.#names[kind].size;
  }

  names(kind: TopicKind): ReadonlySet<string> {
    return this.#names[kind];
  }

  /** Whether `mayHear` allows everything that it listens to. */
  hearsOnly(mayHear: (name: string, kind: Topic["kind"]) => boolean): boolean {
    return TOPIC_KINDS.every((kind) => [...this.#names[kind]].every((name) => mayHear(name, kind)));
  }

  hear(message: Message, pattern: string | null): void {
    const { services, version } = this.#client;
    this.line.push(services.messageTexts.of(message, pattern, version));
  }

  /** A closed connection is the only way in which Redis clients learn of lost messages. */
  missed(): void {
    this.#client.connection.destroy();
  }

  /** Begins to listen; answers what the client is told of it. */
  come(topic: Topic): string {
    this.#names[topic.kind].add(topic.name);
    this.#client.services.messages.listen(topic, this);
    return this.#told(WORDS[topic.kind][0], topic);
  }

  /** Listens no more; answers what the client is told of it. */
  go(topic: Topic): string {
    this.leave(topic);
    return this.#told(WORDS[topic.kind][1], topic);
  }

  /** Listens no more; answers to how many it still does, of channels and patterns together. */
  leave({ kind, name }: Topic): number {
    this.#names[kind].delete(name);
    this.#client.services.messages.leave({ kind, name }, this);
    return this.#left(kind);
  }

  /** What a client is told that leaves all of `kind` and listens to none. */
  goneFromNone(kind: TopicKind): string {
    return this.#told(WORDS[kind][1], { kind, name: null });
  }

  /** Without a word. */
  goAll(): void {
    for (const kind of TOPIC_KINDS) for (const name of [...this.#names[kind]]) this.go({ kind, name });
  }

  /** Why a command must not be carried out now; null when it may. */
  refusalOf({ name, allowedWhileSubscribed }: CommandFacts): string | null {
    if (this.#client.version === 3 || !this.isListening || allowedWhileSubscribed === true) return null;
    return `ERR Can't execute '${name}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context`;
  }

  #told(word: string, { kind, name }: { readonly kind: TopicKind; readonly name: string | null }): string {
    return pushText(this.#client.version, [word, name, this.#left(kind)]);
  }

  #left(kind: TopicKind): number {
    return kind === "shard-channel" ? this.count(kind) : this.count("channel") + this.count("pattern");
  }
}
