/** The messages of whatever node runs behind the doors now: their clients stay while a node comes back under a new id. */

import type { ShardId } from "../../foundation/base/ids.ts";
import type { Listener, Message } from "./listeners.ts";
import type { Liveness } from "./liveness.ts";
import type { PubSubApi } from "./pubsub-api.ts";
import type { ChannelKind, Topic, TopicKind } from "./topic-table.ts";

export class CurrentPubSub implements PubSubApi {
  current: PubSubApi;

  constructor(current: PubSubApi) {
    this.current = current;
  }

  get liveness(): Liveness {
    return this.current.liveness;
  }

  publish(message: Message): number {
    return this.current.publish(message);
  }

  whenDelivered(shard: ShardId, messages: readonly Message[], done: () => void): void {
    this.current.whenDelivered(shard, messages, done);
  }

  get isFlushed(): boolean {
    return this.current.isFlushed;
  }

  whenFlushed(done: () => void): void {
    this.current.whenFlushed(done);
  }

  awaitsOthers(caughtUp: () => void): boolean {
    return this.current.awaitsOthers(caughtUp);
  }

  receivers(kind: ChannelKind, channel: string): number {
    return this.current.receivers(kind, channel);
  }

  listen(topic: Topic, listener: Listener): void {
    this.current.listen(topic, listener);
  }

  leave(topic: Topic, listener: Listener): void {
    this.current.leave(topic, listener);
  }

  whenKnown(done: () => void): void {
    this.current.whenKnown(done);
  }

  count(topic: Topic): number {
    return this.current.count(topic);
  }

  names(kind: TopicKind, pattern: string | null): ReadonlySet<string> {
    return this.current.names(kind, pattern);
  }
}
