/** The feeds that this node serves, to readers here and on other members. A feed whose reader is silent ends. */

import type { Member } from "../../../fleet/member/member.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import { groupOfShard, type ShardId } from "../../../foundation/base/ids.ts";
import type { Timer } from "../../../foundation/ports/clock.ts";
import type { Background } from "../../../foundation/scheduler/background.ts";
import type { ShardMap } from "../../../foundation/sharding/shard-map.ts";
import { atReadBarrier } from "../../../requests/replica/read-barrier.ts";
import type { ShardService } from "../../../requests/replica/shard-service.ts";
import { bytesFromBinary } from "../../../storage/shard-codec/binary-text.ts";
import type { FeedContent } from "../redis-feed/feed.ts";
import { FEEDS_MAX } from "../redis-feed/feed.ts";
import { SHARD_WITH_LIBRARIES } from "../stream/record-filter.ts";
import { ServedFeed } from "./served-feed.ts";

/** A reader shows so often that he is there. */
export const KEEP_EVERY_MS = 1_000;
const SILENT_MS_MAX = 15_000;

/** `feed`: a name that the reader chose, and no other has. */
export type FeedQuestion =
  | {
      readonly type: "begin";
      readonly feed: string;
      readonly shard: ShardId;
      readonly isFirst: boolean;
      readonly content: FeedContent;
    }
  | { readonly type: "keys" | "effects" | "keep" | "end"; readonly feed: string };

export interface FeedingNode extends Pick<Member, "nodeId" | "boot" | "clock" | "leaderOf" | "lifecycle"> {
  readonly shards: ShardService;
  shardMap(): ShardMap;
}

export class FeedServer {
  readonly #node: FeedingNode;
  readonly #background: Background;
  readonly #feeds = new Map<string, ServedFeed>();
  #sweepTimer: Timer | null = null;

  constructor(node: FeedingNode, background: Background) {
    this.#node = node;
    this.#background = background;
  }

  /** Bytes for `keys` and `effects`; null for the others, and when all keys were told. */
  async answer(question: FeedQuestion): Promise<Uint8Array | null> {
    if (question.type === "end") return this.#end(question.feed, "the feed's reader disconnected");
    if (question.type === "begin") return this.#begin(question);
    const feed = this.#find(question.feed);
    if (question.type === "effects") return bytesFromBinary(await feed.nextEffects());
    if (question.type === "keys") return this.#nextKeys(feed);
    feed.check();
    return null;
  }

  close(): void {
    for (const name of this.#feeds.keys()) this.#end(name, "the node has stopped");
  }

  #begin({ feed: name, shard, isFirst, content }: Extract<FeedQuestion, { type: "begin" }>): Promise<null> {
    const { shards, clock } = this.#node;
    return atReadBarrier(shards, clock, shard, ({ machineClock }, cache) => {
      const setting = {
        isOnlyShard: this.#node.shardMap().count === 1,
        tellsLibraries: shard === SHARD_WITH_LIBRARIES,
        wallMsOf: (machineMs: number) => Math.round(clock.wallMs() + machineMs - machineClock.nowMs()),
      };
      const isHeld = (): boolean => shards.machine(shard)?.cache === cache;
      const hasLeader = (): boolean => this.#node.leaderOf(groupOfShard(shard)) !== null;
      const feed = isFirst ? this.#open(name) : this.#find(name);
      feed.begin({ shard, cache, setting, isHeld, hasLeader }, content);
      return null;
    });
  }

  async #nextKeys(feed: ServedFeed): Promise<Uint8Array | null> {
    // What follows runs in the turn of the step, and so counts for the rest behind it.
    await new Promise<void>((resolve) => this.#background.queue("keys for Redis", resolve));
    const text = feed.nextKeys();
    return text === null ? null : bytesFromBinary(text);
  }

  #open(name: string): ServedFeed {
    if (this.#feeds.size >= FEEDS_MAX)
      throw new CremaError("CREMA_BUSY", `node ${this.#node.nodeId} already feeds ${FEEDS_MAX} replicas`, {
        retryable: true,
      });
    const feed = new ServedFeed(this.#node.clock);
    this.#feeds.set(name, feed);
    this.#sweepLater();
    return feed;
  }

  #find(name: string): ServedFeed {
    const feed = this.#feeds.get(name);
    if (feed === undefined)
      throw new CremaError("CREMA_WATCH_LAGGED", `node ${this.#node.nodeId} has ended the feed`, {
        retryable: true,
      });
    feed.askedAtMs = this.#node.clock.nowMs();
    return feed;
  }

  #end(name: string, reason: string): null {
    this.#feeds.get(name)?.lost(reason);
    this.#feeds.delete(name);
    if (this.#feeds.size === 0) {
      this.#sweepTimer?.cancel();
      this.#sweepTimer = null;
    }
    return null;
  }

  #sweepLater(): void {
    const { clock } = this.#node;
    this.#sweepTimer ??= clock.setTimer(KEEP_EVERY_MS, () => {
      this.#sweepTimer = null;
      for (const [name, { askedAtMs }] of this.#feeds)
        if (clock.nowMs() - askedAtMs > SILENT_MS_MAX) this.#end(name, "the feed's reader timed out");
      if (this.#feeds.size > 0) this.#sweepLater();
    });
  }
}
