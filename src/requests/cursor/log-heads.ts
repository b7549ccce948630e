/**
 * How far the log of each shard has come, as its leader has confirmed. A cursor that has reached a head has everything that was acknowledged
 * before the head was requested.
 * @see docs/decisions/0077-log-cursor.md
 */
import type { NodeId, ShardId } from "../../foundation/base/ids.ts";
import * as wire from "../../foundation/encoding/wire.ts";
import { defineQuery } from "../../network/transport/call.ts";

/** A round returns the heads that it has after this time. */
export const ROUND_MS_MAX = 1_500;

export interface LogHead {
  readonly shard: ShardId;
  /** The number of shards that this shard is one of. It may be 0 if the shard has never split or merged. */
  readonly shardCount: number;
  /** The revision of the last change of a key. */
  readonly revision: number;
  /** The sequence of the last entry. */
  readonly sequence: number;
  readonly leader: NodeId;
}

/** The result of one round. It omits the shards whose leaders were not confirmed in time. */
export class LogHeads {
  readonly all: readonly LogHead[];
  readonly #byShard: ReadonlyMap<number, LogHead>;
  readonly #shardCounts: ReadonlySet<number>;

  constructor(all: readonly LogHead[] = []) {
    this.all = all;
    this.#byShard = new Map(all.map((head) => [head.shard, head]));
    this.#shardCounts = new Set(all.map(({ shardCount }) => shardCount));
  }

  /** Returns the head of `shard`. For a child that has merged, or has not split off yet, returns the head of the shard that has its keys. */
  holderOf(shard: ShardId): LogHead | undefined {
    const own = this.#byShard.get(shard);
    if (own !== undefined) return own;
    for (const count of this.#shardCounts) {
      const head = this.#byShard.get(shard % count);
      if (head?.shardCount === count) return head;
    }
    return undefined;
  }

  /** Returns whether the round has confirmed each of `shardCount` shards. */
  covers(shardCount: number): boolean {
    for (let shard = 0; shard < shardCount; shard++) if (!this.#byShard.has(shard)) return false;
    return true;
  }
}

export interface HeadSource {
  /**
   * Returns heads that were confirmed after this call began. It resolves within a few seconds, with fewer heads if leaders are unreachable.
   * A member waits at most `waitMs` for its peers.
   */
  ask(waitMs?: number): Promise<LogHeads>;
}

/** The wire form of a head. */
export const LOG_HEAD: wire.Codec<LogHead> = wire.row({
  shard: wire.shardId,
  shardCount: wire.shardCount,
  revision: wire.natural,
  sequence: wire.natural,
  leader: wire.nodeId,
});

/** Returns the heads of all shards to a client. */
export const HEADS = defineQuery("log.heads", {
  response: wire.list(LOG_HEAD),
  isForClients: true,
  timeoutMs: ROUND_MS_MAX + 1_000,
});
