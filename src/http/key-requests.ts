/** Requests of HTTP routes to the shards, as promises with the server's timeout. Keys are binary strings. */
import { SINCE } from "../base/cluster-version.ts";
import type { ShardId } from "../base/ids.ts";
import { replyArray } from "../commands/replies/reply-forms.ts";
import { promisedReply } from "../contracts/promised-reply.ts";
import type { LogOp } from "../shard/log-op.ts";
import { type CountedQuery, type Query, uncounted } from "../shard/query.ts";
import type { Reply } from "../shard/reply.ts";
import type { Consistency } from "../shard/shard-api.ts";
import { readUnordered } from "../shard/shard-api.ts";
import type { HttpServices } from "./http-services.ts";

export class KeyRequests {
  readonly #services: HttpServices;

  constructor(services: HttpServices) {
    this.#services = services;
  }

  readShard(shard: ShardId, query: Query, consistency: Consistency = "linearizable"): Promise<Reply> {
    const { shardApi, requestTimeoutMs } = this.#services;
    return promisedReply((sink) =>
      readUnordered(shardApi, shard, query, consistency, requestTimeoutMs, sink),
    );
  }

  read(key: string, query: Query, consistency?: Consistency): Promise<Reply> {
    return this.readShard(this.#services.shardApi.shardOf(key), query, consistency);
  }

  /** As {@link read}, but no cache hit or miss. */
  inspect(key: string, query: CountedQuery): Promise<Reply> {
    return this.read(key, uncounted(this.#services.shardApi, query));
  }

  /** null: the key is absent. No cache hit or miss, except at cluster version 1. */
  async version(key: string): Promise<number | null> {
    if (this.#services.shardApi.allows(SINCE.transactions))
      return Number(replyArray(await this.read(key, { type: "versions", keys: [key] }))[0]) || null;
    const found = await this.read(key, { type: "get-versioned", key });
    return found === null ? null : Number(replyArray(found)[1]);
  }

  write(key: string, command: LogOp): Promise<Reply> {
    const { shardApi, requestTimeoutMs } = this.#services;
    return promisedReply((sink) => shardApi.write(shardApi.shardOf(key), command, requestTimeoutMs, sink));
  }
}
