/** Opens the feeds of the Redis replicas that are connected to this node. */
import type { Member } from "../../../fleet/member/member.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import type { SpillQueue } from "../../../foundation/ports/spill-queue.ts";
import type { Changes } from "../stream/changes.ts";
import { FEEDS_MAX, type Feed, type FeedOptions } from "./feed.ts";
import { StreamFeed } from "./stream-feed.ts";

export class Feeds {
  readonly #node: Pick<Member, "nodeId" | "clock">;
  readonly #changes: Changes;
  readonly #openSpill: () => SpillQueue;
  #feeds: readonly Feed[] = [];

  constructor(node: Pick<Member, "nodeId" | "clock">, changes: Changes, openSpill: () => SpillQueue) {
    this.#node = node;
    this.#changes = changes;
    this.#openSpill = openSpill;
  }

  /** Opens a feed, which the caller must close unless it fails. Throws `CREMA_BUSY`, or as {@link Changes.open} does. */
  open(options: FeedOptions): Feed {
    const open = this.#feeds.filter(({ isOpen }) => isOpen);
    if (open.length >= FEEDS_MAX)
      throw new CremaError("CREMA_BUSY", `node ${this.#node.nodeId} already feeds ${FEEDS_MAX} replicas`, {
        retryable: true,
      });
    const feed = new StreamFeed(this.#changes, this.#node.clock, this.#openSpill(), options);
    this.#feeds = [...open, feed];
    return feed;
  }
}
