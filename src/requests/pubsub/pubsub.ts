/**
 * Publish and subscribe over a whole cluster. Each node knows what the clients of the others listen to, and sends a message once to each node that
 * has listeners for it. These direct messages are neither stored nor repeated. Those of scripts and transactions go through `logged/`.
 */

import { Glob } from "../../foundation/base/glob.ts";
import type { NodeId, ShardId } from "../../foundation/base/ids.ts";
import { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import { WireError } from "../../foundation/encoding/wire-error.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import type { Channel } from "../../network/transport/channel.ts";
import { FRAME_MESSAGES } from "../../network/transport/format/frame-types.ts";
import { Announcer, type MessagePeers } from "./announcer.ts";
import { Audience } from "./audience.ts";
import { type Listener, Listeners, type Message } from "./listeners.ts";
import { Liveness } from "./liveness.ts";
import { LoggedMessages, type ShardLogs } from "./logged/logged-messages.ts";
import { OP_KNOWN, OP_LISTENERS, OP_MESSAGE, readMessage, readTopic } from "./message-frames.ts";
import type { PubSubApi } from "./pubsub-api.ts";
import type { ChannelKind, Topic, TopicKind } from "./topic-table.ts";

export class PubSub implements PubSubApi {
  readonly counters = { published: 0, sent: 0, received: 0, lost: 0 };
  /** It is null on a server without shards. */
  readonly logged: LoggedMessages | null;
  readonly liveness: Liveness;
  readonly #clock: Clock;
  readonly #listeners: Listeners;
  readonly #announcer: Announcer;
  readonly #audiences = new Map<NodeId, Audience>();
  readonly #observer = (topic: Topic): void => this.#announcer.changed(topic);

  /** `listeners`: those of an earlier life of this node stay. */
  constructor(node: MessagePeers, listeners = new Listeners(), logs: ShardLogs | null = null) {
    this.#clock = node.clock;
    this.#listeners = listeners;
    this.#announcer = new Announcer(node, listeners);
    this.liveness = new Liveness(node.clock);
    const shared = {
      liveness: this.liveness,
      listeners,
      announcer: this.#announcer,
      audiences: this.#audiences,
      counters: this.counters,
    };
    this.logged = logs === null ? null : new LoggedMessages(logs, shared);
    listeners.observers.add(this.#observer);
  }

  /** Topics of `kind` that clients of this node listen to. */
  topics(kind: TopicKind): number {
    return this.#listeners.topics(kind);
  }

  publish(message: Message): number {
    this.counters.published++;
    let count = this.#listeners.deliver(message);
    for (const audience of this.#audiences.values()) {
      const listeners = audience.receivers(message);
      if (listeners === 0) continue;
      if (audience.line.add(message)) {
        audience.sent++;
        this.counters.sent++;
        count += listeners;
      } else {
        this.counters.lost++;
      }
    }
    return count;
  }

  whenDelivered(shard: ShardId, messages: readonly Message[], done: () => void): void {
    this.counters.published += messages.length;
    if (this.logged === null) done();
    else this.logged.whenDelivered(shard, messages, done);
  }

  get isFlushed(): boolean {
    return this.logged?.isFlushed ?? true;
  }

  whenFlushed(done: () => void): void {
    if (this.logged === null) done();
    else this.logged.whenFlushed(done);
  }

  awaitsOthers(caughtUp: () => void): boolean {
    return this.logged?.awaitsOthers(caughtUp) ?? false;
  }

  receivers(kind: ChannelKind, channel: string): number {
    let count = this.#listeners.receivers(kind, channel);
    for (const audience of this.#audiences.values()) count += audience.receivers({ kind, channel });
    return count;
  }

  listen(topic: Topic, listener: Listener): void {
    this.#listeners.add(topic, listener, this.logged?.nextStart());
  }

  leave(topic: Topic, listener: Listener): void {
    this.#listeners.remove(topic, listener);
  }

  whenKnown(done: () => void): void {
    const { logged } = this;
    this.#announcer.whenKnown(logged === null ? done : () => logged.whenFollowing(done));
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
        if (this.logged === null) throw new WireError("unknown pub/sub operation", 0);
        this.logged.onFrame(channel, this.#audienceBehind(channel), operation, reader);
    }
  }

  channelDrained(channel: Channel): void {
    this.#announcer.channelDrained(channel);
    this.#audienceBehind(channel)?.line.drained();
  }

  channelClosed(channel: Channel): void {
    this.#announcer.channelClosed(channel);
    if (this.#audienceBehind(channel) !== undefined) this.#dropAudience(channel.remote.node);
    this.logged?.linkClosed(channel.remote.node);
  }

  close(): void {
    this.#listeners.observers.delete(this.#observer);
    this.#announcer.close();
    this.logged?.close();
    for (const peer of [...this.#audiences.keys()]) this.#dropAudience(peer);
  }

  #dropAudience(peer: NodeId): void {
    const audience = this.#audiences.get(peer);
    if (audience === undefined) return;
    this.#audiences.delete(peer);
    this.logged?.backlog.forget(audience);
    audience.receipts.giveUp();
  }

  #audienceBehind(channel: Channel): Audience | undefined {
    const audience = this.#audiences.get(channel.remote.node);
    return audience?.line.channel === channel ? audience : undefined;
  }

  #learn(channel: Channel, reader: ByteReader): void {
    let audience = this.#audienceBehind(channel);
    if (audience === undefined) {
      // What it told on an earlier link is of the past.
      this.#dropAudience(channel.remote.node);
      audience = new Audience(channel, this.#clock, this.counters);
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
