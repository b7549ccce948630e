/** Requests of HTTP routes to the shards, as promises with the server's timeout. Keys are binary strings. */

import { replyArray } from "../../execution/commands/replies/reply-forms.ts";
import { SINCE } from "../../foundation/base/cluster-version.ts";
import type { ShardId } from "../../foundation/base/ids.ts";
import { promisedReply } from "../../requests/contracts/promised-reply.ts";
import type { LogOp } from "../../storage/shard/log-op.ts";
import type { CountedQuery, Query } from "../../storage/shard/query.ts";
import type { Reply } from "../../storage/shard/reply.ts";
import type { Consistency } from "../../storage/shard/shard-api.ts";
import { readUnordered } from "../../storage/shard/shard-api.ts";
import { uncounted } from "../../storage/shard/supported-operations.ts";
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

  /** Like {@link read}, but not counted as a cache hit or miss. */
  inspect(key: string, query: CountedQuery): Promise<Reply> {
    return this.read(key, uncounted(this.#services.shardApi, query));
  }

  /** Returns the key's version, or null if it is absent. Not counted as a cache hit or miss, except at cluster version 1. */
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
