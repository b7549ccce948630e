/** The blocked calls of one node or client, by shard. After a split, a call follows its keys and keeps its place in their queue. */
import type { CremaError } from "../../base/errors.ts";
import { ANY_SHARD, type ShardId } from "../../base/ids.ts";
import type { Clock } from "../../ports/clock.ts";
import type { RouterDeps } from "../router-deps.ts";
import { ownerOf } from "../splits/replan.ts";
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
    return [...this.#lines.values()].some(({ owesPutBack }) => owesPutBack);
  }

  of(shard: ShardId): ShardWaits {
    let line = this.#lines.get(shard);
    if (line === undefined) {
      line = new ShardWaits(shard, this.#node, this.#writes, this.#clock, this.#node.commands, this);
      this.#lines.set(shard, line);
    }
    return line;
  }

  nextTicket(): number {
    return ++this.#lastTicket;
  }

  relocate(shard: ShardId, client: BlockedClient, mayStillWait: boolean): boolean {
    const { shardMap } = this.#writes;
    if (shardMap.layout.foundingShards === undefined) return false;
    const command = { type: "call", ...client.call } as const;
    const owner = ownerOf({ shard, command, query: null }, shardMap, this.#node.commands);
    if (owner === shard || (owner === ANY_SHARD && mayStillWait)) return false;
    if (owner === ANY_SHARD) client.continueAcross(this.#crossShard());
    else this.of(owner).adopt(client);
    return true;
  }

  close(error: CremaError): void {
    for (const line of this.#lines.values()) line.close(error);
  }
}
