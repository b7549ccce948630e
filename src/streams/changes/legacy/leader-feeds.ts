/** Feeds for Redis replicas below cluster version 3, which has no change stream. A node serves the shards that it leads, and gathers all. */

import { SINCE } from "../../../foundation/base/cluster-version.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import type { NodeId } from "../../../foundation/base/ids.ts";
import * as wire from "../../../foundation/encoding/wire.ts";
import type { Background } from "../../../foundation/scheduler/background.ts";
import { defineCall } from "../../../network/transport/call.ts";
import type { Rpc } from "../../../network/transport/rpc.ts";
import { BARRIER_TIMEOUT_MS } from "../../../requests/replica/read-barrier.ts";
import type { Feed, FeedOptions } from "../redis-feed/feed.ts";
import { ClusterFeed } from "./cluster-feed.ts";
import { type FeedingNode, type FeedQuestion, FeedServer } from "./feed-server.ts";

export type { FeedingNode };

const BEGIN = { shard: wire.shardId, isFirst: wire.flag, content: wire.oneOf(["keys", "effects", "both"]) };
const FEED = defineCall("node.feed", {
  since: SINCE.feeds,
  request: wire.union(
    "type",
    { feed: wire.string },
    { begin: BEGIN, keys: {}, effects: {}, keep: {}, end: {} },
  ),
  response: wire.nullable(wire.bytes),
  timeoutMs: 2 * BARRIER_TIMEOUT_MS,
});

export class LeaderFeeds {
  readonly #node: FeedingNode;
  readonly #calls: Rpc;
  readonly #server: FeedServer;
  #opened = 0;

  constructor(node: FeedingNode, calls: Rpc, background: Background) {
    this.#node = node;
    this.#calls = calls;
    this.#server = new FeedServer(node, background);
    calls.handle(FEED, (question) => this.#server.answer(question));
  }

  /** Opens a feed that does not use the change stream. Its effects end when a shard starts to record that stream. */
  open(options: FeedOptions): Feed {
    const name = `${this.#node.boot}:${++this.#opened}`;
    return new ClusterFeed(this.#node, (feeder, question) => this.#ask(feeder, question), name, options);
  }

  close(): void {
    this.#server.close();
  }

  async #ask(feeder: NodeId, question: FeedQuestion): Promise<Uint8Array | null> {
    if (this.#node.lifecycle.isClosed) throw new CremaError("CREMA_CLOSED", "the node has stopped");
    if (feeder === this.#node.nodeId) return this.#server.answer(question);
    return this.#calls.call(feeder, FEED, question);
  }
}
