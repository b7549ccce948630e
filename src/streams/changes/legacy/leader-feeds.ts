/** Feeds for Redis replicas below cluster version 3, which has no change stream. A node serves the shards that it leads, and gathers all. */
import { isBytes } from "../../../foundation/base/arguments.ts";
import { SINCE } from "../../../foundation/base/cluster-version.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import type { NodeId } from "../../../foundation/base/ids.ts";
import { WireError } from "../../../foundation/encoding/wire-error.ts";
import type { Background } from "../../../foundation/scheduler/background.ts";
import type { Rpc } from "../../../network/transport/rpc.ts";
import { BARRIER_TIMEOUT_MS } from "../../../requests/replica/read-barrier.ts";
import type { Feed, FeedOptions } from "../redis-feed/feed.ts";
import { ClusterFeed } from "./cluster-feed.ts";
import { type FeedingNode, type FeedQuestion, FeedServer, readQuestion } from "./feed-server.ts";

export type { FeedingNode };

const METHOD_FEED = "node.feed";
const CALL = Object.freeze({ timeoutMs: 2 * BARRIER_TIMEOUT_MS, needs: SINCE.feeds });

export class LeaderFeeds {
  readonly #node: FeedingNode;
  readonly #calls: Rpc;
  readonly #server: FeedServer;
  #opened = 0;

  constructor(node: FeedingNode, calls: Rpc, background: Background) {
    this.#node = node;
    this.#calls = calls;
    this.#server = new FeedServer(node, background);
    calls.handle(METHOD_FEED, (params) => this.#server.answer(readQuestion(params)));
  }

  /** A feed that does not use the change stream. Its effects end when a shard starts to record that. */
  open(wishes: FeedOptions): Feed {
    const name = `${this.#node.boot}:${++this.#opened}`;
    return new ClusterFeed(this.#node, (feeder, question) => this.#ask(feeder, question), name, wishes);
  }

  close(): void {
    this.#server.close();
  }

  async #ask(feeder: NodeId, question: FeedQuestion): Promise<Uint8Array | null> {
    if (this.#node.lifecycle.isClosed) throw new CremaError("CREMA_CLOSED", "the node has stopped");
    if (feeder === this.#node.nodeId) return this.#server.answer(question);
    const answer = await this.#calls.call(feeder, METHOD_FEED, question, CALL);
    if (answer === null || isBytes(answer)) return answer;
    throw new WireError("malformed feed data: expected bytes", 0);
  }
}
