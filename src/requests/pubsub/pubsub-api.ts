/** What the doors and programs ask of the messages of a cluster. */

import type { ShardId } from "../../foundation/base/ids.ts";
import type { Listener, Message } from "./listeners.ts";
import type { Liveness } from "./liveness.ts";
import type { ChannelKind, Topic, TopicKind } from "./topic-table.ts";

/**
 * At most once: a message is given to whoever listens when it is published, and kept nowhere. Messages that one node is given reach each
 * listener in their order, as far as they do.
 */
export interface PubSubApi {
  readonly liveness: Liveness;
  /** How often `message` was given to a client, or sent to the node of one. */
  publish(message: Message): number;
  /**
   * Counts `messages`, which a request of this node has just written to the log of `shard`. Calls `done` once all responsive nodes have
   * given them to their subscribers; perhaps at once.
   */
  whenDelivered(shard: ShardId, messages: readonly Message[], done: () => void): void;
  /** Whether {@link whenFlushed} has nothing to wait for. */
  readonly isFlushed: boolean;
  /** Calls `done` once all responsive nodes have received what was passed to {@link publish}; perhaps at once. */
  whenFlushed(done: () => void): void;
  /** Returns whether a responsive node is far behind what was passed to {@link publish}. If so, calls `caughtUp` later. */
  awaitsOthers(caughtUp: () => void): boolean;
  /** What {@link publish} would return for a message to `channel`. */
  receivers(kind: ChannelKind, channel: string): number;
  listen(topic: Topic, listener: Listener): void;
  leave(topic: Topic, listener: Listener): void;
  /** Calls `done` once all members that answer know who listens here now; perhaps at once. */
  whenKnown(done: () => void): void;
  /** Who listens to `topic` under this very name, in the whole cluster. */
  count(topic: Topic): number;
  /** What somebody in the cluster listens to, and `pattern` matches; null: all of it. */
  names(kind: TopicKind, pattern: string | null): ReadonlySet<string>;
}
