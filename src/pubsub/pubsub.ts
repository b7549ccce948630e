/**
 * Publish and subscribe over a whole cluster. Each node knows what the clients of the others listen to, and sends a message once to each node that
 * has listeners for it. Nothing is stored or repeated.
 */

import { Glob } from "../base/glob.ts";
import type { NodeId } from "../base/ids.ts";
import type { Channel } from "../transport/channel.ts";
import { ByteReader } from "../wire/byte-reader.ts";
import { FRAME_MESSAGES } from "../wire/frame-types.ts";
import { WireError } from "../wire/wire-error.ts";
import { Announcer, type MessagePeers } from "./announcer.ts";
import { type Listener, Listeners, type Message } from "./listeners.ts";
import { OP_KNOWN, OP_LISTENERS, OP_MESSAGE, readMessage, readTopic } from "./message-frames.ts";
import { MessageQueue } from "./message-queue.ts";
import type { PubSubApi } from "./pubsub-api.ts";
import { type ChannelKind, type Topic, type TopicKind, TopicTable } from "./topic-table.ts";

/** Another node with listeners. */
interface Audience {
  /** To it, on the link over which it tells. */
  readonly line: MessageQueue;
  /** How many of its clients listen to each topic. */
  readonly topics: TopicTable<number>;
}

export class PubSub implements PubSubApi {
  readonly counters = { published: 0, sent: 0, received: 0, lost: 0 };
  readonly #listeners: Listeners;
  readonly #announcer: Announcer;
  readonly #audiences = new Map<NodeId, Audience>();
  readonly #observer = (topic: Topic): void => this.#announcer.changed(topic);

  /** `listeners`: those of an earlier life of this node stay. */
  constructor(node: MessagePeers, listeners = new Listeners()) {
    this.#listeners = listeners;
    this.#announcer = new Announcer(node, listeners);
    listeners.observers.add(this.#observer);
  }

  /** Topics of `kind` that clients of this node listen to. */
  topics(kind: TopicKind): number {
    return this.#listeners.topics(kind);
  }

  publish(message: Message): number {
    this.counters.published++;
    let count = this.#listeners.deliver(message);
    for (const { line, topics } of this.#audiences.values()) {
      let listeners = 0;
      topics.forEachHearing(message.kind, message.channel, (each) => {
        listeners += each;
      });
      if (listeners === 0) continue;
      if (line.add(message)) {
        this.counters.sent++;
        count += listeners;
      } else {
        this.counters.lost++;
      }
    }
    return count;
  }

  receivers(kind: ChannelKind, channel: string): number {
    let count = this.#listeners.receivers(kind, channel);
    for (const { topics } of this.#audiences.values())
      topics.forEachHearing(kind, channel, (each) => {
        count += each;
      });
    return count;
  }

  listen(topic: Topic, listener: Listener): void {
    this.#listeners.add(topic, listener);
  }

  leave(topic: Topic, listener: Listener): void {
    this.#listeners.remove(topic, listener);
  }

  whenKnown(done: () => void): void {
    this.#announcer.whenKnown(done);
  }

  count(topic: Topic): number {
    let count = this.#listeners.count(topic);
    for (const { topics } of this.#audiences.values()) count += topics.get(topic) ?? 0;
    return count;
  }

  names(kind: TopicKind, pattern: string | null): ReadonlySet<string> {
    const names = new Set<string>();
    const glob = pattern === null ? null : new Glob(pattern);
    const add = (from: Iterable<string>): void => {
      for (const name of from) if (glob === null || glob.matches(name)) names.add(name);
    };
    add(this.#listeners.names(kind));
    for (const { topics } of this.#audiences.values()) add(topics.names(kind).keys());
    return names;
  }

  /** There may be members that know nothing of the listeners here. */
  membersChanged(): void {
    this.#announcer.tellSoon();
  }

  /** A MESSAGES frame from a peer. Throws `WireError` on damage. */
  onFrame(channel: Channel, body: Uint8Array): void {
    const reader = new ByteReader(body);
    const operation = reader.u8();
    switch (operation) {
      case OP_LISTENERS:
        this.#learn(channel, reader);
        break;
      case OP_KNOWN:
        this.#announcer.known(channel.remote.node, channel, reader.varint());
        break;
      case OP_MESSAGE:
        this.counters.received++;
        this.#listeners.deliver(readMessage(reader));
        break;
      default:
        throw new WireError("unknown pub/sub operation", 0);
    }
  }

  channelDrained(channel: Channel): void {
    this.#announcer.channelDrained(channel);
    this.#audienceBehind(channel)?.line.drained();
  }

  channelClosed(channel: Channel): void {
    this.#announcer.channelClosed(channel);
    if (this.#audienceBehind(channel) !== undefined) this.#audiences.delete(channel.remote.node);
  }

  close(): void {
    this.#listeners.observers.delete(this.#observer);
    this.#announcer.close();
    this.#audiences.clear();
  }

  #audienceBehind(channel: Channel): Audience | undefined {
    const audience = this.#audiences.get(channel.remote.node);
    return audience?.line.channel === channel ? audience : undefined;
  }

  #learn(channel: Channel, reader: ByteReader): void {
    let audience = this.#audienceBehind(channel);
    if (audience === undefined) {
      // What it told on an earlier link is of the past.
      audience = { line: new MessageQueue(channel), topics: new TopicTable() };
      this.#audiences.set(channel.remote.node, audience);
    }
    while (reader.bool()) {
      const [topic, listeners] = readTopic(reader);
      if (listeners === 0) audience.topics.delete(topic);
      else audience.topics.set(topic, listeners);
    }
    const change = reader.varint();
    const writer = channel.beginFrame(FRAME_MESSAGES, "light");
    if (writer === null) return;
    writer.u8(OP_KNOWN);
    writer.varint(change);
    channel.endFrame();
  }
}
