/** Opens the feeds of the Redis replicas that are connected to this node. */
import { CremaError } from "../../../foundation/base/errors.ts";
import type { SpillQueue } from "../../../foundation/ports/spill-queue.ts";
import type { Background } from "../../../foundation/scheduler/background.ts";
import type { Rpc } from "../../../network/transport/rpc.ts";
import { type FeedingNode, LeaderFeeds } from "../legacy/leader-feeds.ts";
import type { Changes } from "../stream/changes.ts";
import type { Feed, FeedOptions } from "./feed.ts";
import { FEEDS_MAX } from "./feed.ts";
import { StreamFeed } from "./stream-feed.ts";

export class Feeds {
  readonly #node: FeedingNode;
  readonly #leaderFeeds: LeaderFeeds;
  readonly #changes: Changes;
  readonly #openSpill: () => SpillQueue;
  #streamFeeds: readonly Feed[] = [];

  constructor(
    node: FeedingNode,
    calls: Rpc,
    background: Background,
    changes: Changes,
    openSpill: () => SpillQueue,
  ) {
    this.#openSpill = openSpill;
    this.#changes = changes;
    this.#node = node;
    this.#leaderFeeds = new LeaderFeeds(node, calls, background);
  }

  /** Only where the cluster version allows `SINCE.feeds`. To be closed, unless it fails. Throws `CREMA_BUSY`. */
  open(options: FeedOptions): Feed {
    if (options.content === "keys" || !this.#changes.isAvailable) return this.openAtLeaders(options);
    const open = this.#streamFeeds.filter(({ isOpen }) => isOpen);
    if (open.length >= FEEDS_MAX)
      throw new CremaError("CREMA_BUSY", `node ${this.#node.nodeId} already feeds ${FEEDS_MAX} replicas`, {
        retryable: true,
      });
    const feed = new StreamFeed(this.#changes, this.#node.clock, this.#openSpill(), options);
    this.#streamFeeds = [...open, feed];
    return feed;
  }

  /** A feed that does not use the change stream. Its effects end when a shard starts to record that. */
  openAtLeaders(wishes: FeedOptions): Feed {
    return this.#leaderFeeds.open(wishes);
  }

  close(): void {
    this.#leaderFeeds.close();
  }
}
