/**
 * Follows the changes under one prefix for a near cache, and says for each shard whether its cached values may be used. They may be used only
 * while the replica on this node, or else the cursor of the flow, is known to be current.
 */

import type { ShardId } from "../../../foundation/base/ids.ts";
import type { ChangeFlow, ChangeSink, FlowSource } from "../../../streams/changes/watches.ts";
import type { WatchedSource } from "../data-source.ts";

/** One shard, from when its changes began to come until they were interrupted. What was kept before belongs to another. */
export interface NearShard {
  readonly id: ShardId;
  readonly source: FlowSource;
  /** Whether its changes are still arriving. @see NearFeed.isUsable */
  isFresh: boolean;
}

export class NearFeed implements ChangeSink {
  readonly #onChange: ChangeSink["changed"];
  /** By shard. After a split it may have holes. */
  readonly #shards: NearShard[] = [];
  #flow: ChangeFlow | null = null;

  constructor(source: WatchedSource, prefix: string, onChange: ChangeSink["changed"]) {
    this.#onChange = onChange;
    for (const shard of source.router.shardMap.ids) this.#begin(shard, "nowhere");
    this.#flow = source.watches.flowTo(this, prefix);
  }

  /** False: it has ended, and nothing that was kept with it may be used. */
  get isOpen(): boolean {
    return this.#flow !== null;
  }

  /** As it is now. */
  shard(shard: ShardId): NearShard {
    return this.#shards[shard] ?? this.#begin(shard, "nowhere");
  }

  /** Whether the values that were kept of `shard` may be used now. */
  isUsable({ id, isFresh }: NearShard): boolean {
    return isFresh && this.#flow?.isCurrent(id) === true;
  }

  changed(change: Parameters<ChangeSink["changed"]>[0], shard: ShardId): void {
    if (change.type === "clear") this.#begin(shard, this.shard(shard).source);
    else this.#onChange(change, shard);
  }

  sourceChanged(shard: ShardId, source: FlowSource): void {
    this.#begin(shard, source);
  }

  liveChanged(): void {
    for (const shard of Object.values(this.#shards)) shard.isFresh = this.#isFresh(shard);
  }

  /** Values that were kept under one shard may belong to another. */
  resharded(): void {
    this.close();
  }

  ended(): void {
    this.#flow = null;
    this.close();
  }

  /** Idempotent. */
  close(): void {
    for (const shard of Object.values(this.#shards)) shard.isFresh = false;
    const flow = this.#flow;
    this.#flow = null;
    flow?.end();
  }

  #begin(id: ShardId, source: FlowSource): NearShard {
    const previous = this.#shards[id];
    if (previous !== undefined) previous.isFresh = false;
    const begun: NearShard = { id, source, isFresh: this.#isFresh({ id, source }) };
    this.#shards[id] = begun;
    return begun;
  }

  /** A source may be found while the flow is being opened. The flow is live then. */
  #isFresh({ id, source }: Omit<NearShard, "isFresh">): boolean {
    return source === "here" || (source === "elsewhere" && this.#flow?.isLive(id) !== false);
  }
}
