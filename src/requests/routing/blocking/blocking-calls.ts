/** The blocked calls of one node or client, by shard. After a split or a merge, a call follows its keys and keeps its place in their queue. */

import type { CremaError } from "../../../foundation/base/errors.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import type { Clock } from "../../../foundation/ports/clock.ts";
import { commonAncestorOf } from "../../../foundation/sharding/shard-tree.ts";
import type { RouterDeps } from "../router-deps.ts";
import { ownersOf } from "../splits/replan.ts";
import type { CrossShardApi } from "../transactions/cross-shard-api.ts";
import type { ShardWrites } from "../transactions/shard-writes.ts";
import type { BlockedClient } from "./blocked-client.ts";
import { ShardWaits, type WaitingLines } from "./shard-waits.ts";

export class BlockingCalls implements WaitingLines {
  readonly #node: RouterDeps;
  readonly #writes: ShardWrites;
  readonly #clock: Clock;
  readonly #crossShard: () => CrossShardApi | null;
  readonly #lines = new Map<ShardId, ShardWaits>();
  #lastTicket = 0;

  constructor(node: RouterDeps, writes: ShardWrites, clock: Clock, crossShard: () => CrossShardApi | null) {
    this.#node = node;
    this.#writes = writes;
    this.#clock = clock;
    this.#crossShard = crossShard;
  }

  /** @see ShardWaits.owesPutBack */
  get owesPutBack(): boolean {
    return [...this.#lines.values(), this.#crossShard()].some((waits) => waits?.owesPutBack === true);
  }

  of(shard: ShardId): ShardWaits {
    let line = this.#lines.get(shard);
    if (line === undefined) {
      line = new ShardWaits(shard, this.#node, this.#writes, this.#clock, this.#node.commands, this);
      this.#lines.set(shard, line);
    }
    return line;
  }

  /** @see ShardWaits.onApplied */
  onApplied(shard: ShardId): void {
    this.#lines.get(shard)?.onApplied();
  }

  nextTicket(): number {
    return ++this.#lastTicket;
  }

  relocate(shard: ShardId, client: BlockedClient, mayStillWait: boolean): boolean {
    const { shardMap } = this.#writes;
    if (!shardMap.hasChanged) return false;
    const owners = ownersOf(
      { shard, command: { type: "call", ...client.call }, query: null },
      shardMap,
      this.#node.commands,
    );
    // The call has moved with its keys for as long as they stayed together, and may have been answered there.
    const holder = commonAncestorOf([...owners], shardMap.count) ?? shard;
    if (holder !== shard) this.of(holder).adopt(client);
    else if (owners.size > 1 && !mayStillWait) this.continueAcross(client);
    else return false;
    return true;
  }

  has(ticket: number): boolean {
    return [...this.#lines.values()].some((line) => line.has(ticket));
  }

  /** Must be called before the router changes its layout. */
  flush(): void {
    for (const line of this.#lines.values()) line.flush();
  }

  followLayout(): void {
    for (const line of [...this.#lines.values()]) line.followMerge();
  }

  continueAcross(client: BlockedClient): void {
    client.continueAcross(this.#crossShard());
  }

  close(error: CremaError): void {
    for (const line of this.#lines.values()) line.close(error);
  }
}
