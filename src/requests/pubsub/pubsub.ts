/**
 * Publish and subscribe over a whole cluster. Each node knows what the clients of the others listen to, and sends a message once to each node that
 * has listeners for it. These direct messages are neither stored nor repeated, but their loss is detected by `gaps/`. Those of scripts and transactions go through `logged/`.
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
import { GapDetector } from "./gaps/gap-detector.ts";
import { readGapReport } from "./gaps/gap-report.ts";
import { type ChannelName, RecentChannels } from "./gaps/recent-channels.ts";
import { type Listener, Listeners, type Message } from "./listeners.ts";
import { Liveness } from "./liveness.ts";
import { LoggedMessages, type ShardLogs } from "./logged/logged-messages.ts";
import {
  OP_CHECK_GAP,
  OP_GAP_REPORT,
  OP_KNOWN,
  OP_LISTENERS,
  OP_MESSAGE,
  OP_NUMBERED_MESSAGE,
  readMessage,
  readTopic,
} from "./message-frames.ts";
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
  readonly #gaps: GapDetector;
  /** The channels of the direct messages that were published here, and the number of the latest. */
  readonly #published = new RecentChannels();
  #sequence = 0;
  readonly #observer = (topic: Topic): void => {
    if (this.#listeners.isEmpty) this.#gaps.setSubscribed(false);
    this.#announcer.changed(topic);
  };

  /** `listeners`: those of an earlier life of this node stay. */
  constructor(node: MessagePeers, listeners = new Listeners(), logs: ShardLogs | null = null) {
    this.#clock = node.clock;
    this.#listeners = listeners;
    this.#gaps = new GapDetector(node, (channels) => {
      if (this.#reportGap(channels))
        logs?.warn("messages of another node may be lost; disconnecting their Redis subscribers");
    });
    this.#gaps.setSubscribed(!listeners.isEmpty);
    this.#announcer = new Announcer(node, listeners, (channel) => this.#gaps.check(channel));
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
    const sequence = ++this.#sequence;
    this.#published.note(message, sequence, this.#clock.nowMs());
    let count = this.#listeners.deliver(message);
    for (const audience of this.#audiences.values()) {
      const listeners = audience.receivers(message);
      if (listeners === 0) continue;
      if (audience.send(message, sequence)) {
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
    this.#announcer.whenKnown(() => {
      this.#gaps.setSubscribed(!this.#listeners.isEmpty);
      if (logged === null) done();
      else logged.whenFollowing(done);
    });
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
    this.#gaps.membersChanged();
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
      case OP_NUMBERED_MESSAGE: {
        const sequence = operation === OP_MESSAGE ? 0 : reader.varint();
        const message = readMessage(reader);
        this.counters.received++;
        this.#gaps.received(channel, message, sequence);
        this.#listeners.deliver(message);
        break;
      }
      case OP_CHECK_GAP:
        this.#audienceOn(channel).answerCheck(
          this.#published,
          reader.varint(),
          this.#sequence,
          this.#clock.nowMs(),
        );
        break;
      case OP_GAP_REPORT:
        this.#gaps.onReport(channel, readGapReport(reader));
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
    this.#gaps.channelClosed(channel);
    if (this.#audienceBehind(channel) !== undefined) this.#dropAudience(channel.remote.node);
    this.logged?.linkClosed(channel.remote.node);
  }

  close(): void {
    this.#listeners.observers.delete(this.#observer);
    this.#announcer.close();
    this.#gaps.close();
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

  /** Notifies the listeners of `channels`, or all with null, that they may have missed messages. Returns whether there were any. */
  #reportGap(channels: readonly ChannelName[] | null): boolean {
    const affected = this.#listeners.hearing(channels);
    if (affected.size > 0) this.liveness.revoke();
    for (const listener of affected) listener.missed?.();
    return affected.size > 0;
  }

  #audienceOn(channel: Channel): Audience {
    const known = this.#audienceBehind(channel);
    if (known !== undefined) return known;
    // What it told on an earlier link is of the past.
    this.#dropAudience(channel.remote.node);
    const audience = new Audience(channel, this.#clock, this.counters);
    this.#audiences.set(channel.remote.node, audience);
    return audience;
  }

  #learn(channel: Channel, reader: ByteReader): void {
    const audience = this.#audienceOn(channel);
    while (reader.bool()) {
      const [topic, listeners] = readTopic(reader);
      if (listeners === 0) audience.topics.delete(topic);
      else audience.topics.set(topic, listeners);
    }
    const change = reader.varint();
    audience.tellPosition(this.#sequence);
    const writer = channel.beginFrame(FRAME_MESSAGES, "light");
    if (writer === null) return;
    writer.u8(OP_KNOWN);
    writer.varint(change);
    channel.endFrame();
  }
}
