/** Requests of HTTP routes to the shards, as promises with the server's timeout. Keys are binary strings. */

import { replyArray } from "../../execution/commands/replies/reply-forms.ts";
import type { ShardId } from "../../foundation/base/ids.ts";
import { promisedReply } from "../../requests/contracts/promised-reply.ts";
import type { LogOp } from "../../storage/shard/log-op.ts";
import type { CountedQuery, Query } from "../../storage/shard/query.ts";
import type { Reply } from "../../storage/shard/reply.ts";
import type { Consistency } from "../../storage/shard/shard-api.ts";
import { readUnordered } from "../../storage/shard/shard-api.ts";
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
    return this.read(key, { type: "uncounted", query });
  }

  /** Returns the key's version, or null if it is absent. Not counted as a cache hit or miss. */
  async version(key: string): Promise<number | null> {
    return Number(replyArray(await this.read(key, { type: "versions", keys: [key] }))[0]) || null;
  }

  write(key: string, command: LogOp): Promise<Reply> {
    const { shardApi, requestTimeoutMs } = this.#services;
    return promisedReply((sink) => shardApi.write(shardApi.shardOf(key), command, requestTimeoutMs, sink));
  }
}
