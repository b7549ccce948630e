/** How cross-shard execution pauses. It has no I/O of its own: it yields queries, and its caller resumes it with their replies. */

import type { ShardId } from "../../../foundation/base/ids.ts";
import type { ShardMap } from "../../../foundation/sharding/shard-map.ts";
import type { Query } from "../query.ts";
import type { Reply } from "../reply.ts";
import type { KeyCopy } from "./key-copy.ts";

export interface ShardRequest {
  readonly shard: ShardId;
  readonly query: Query;
  /** Requires a linearizable read, because nothing checks the reply later. Otherwise any replica may answer. */
  readonly isFinal?: true;
}

/** A reply of any replica on which a trial has relied. It must equal the linearizable one before the trial is committed. */
export interface Assumption extends ShardRequest {
  readonly reply: string;
}

/** A computation that yields queries and is resumed with their replies. Yielding an empty list only lets other work run. */
export type Task<Result> = Generator<readonly ShardRequest[], Result, readonly Reply[]>;

/** The replicas in this process. */
export interface KeySource {
  readonly shardMap: ShardMap;
  hasReplica(shard: ShardId): boolean;
  /** Copies `key` from the local replica. Returns undefined if there is no replica, or if it is behind. */
  copyHere(shard: ShardId, key: string): KeyCopy | undefined;
}

/** Thrown when an attempt cannot continue, and another one can. */
export class Restart {
  /** `changed`: a key changed between two queries. `all-shards`: keys must be listed, counted or flushed, which needs all shards locked. */
  readonly reason: "changed" | "all-shards";

  constructor(reason: Restart["reason"]) {
    this.reason = reason;
  }
}
