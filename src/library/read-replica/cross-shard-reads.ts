/** Cross-shard commands and scripts on a read replica. They run to their end at once, so they see one position and need no check. */

import { SHARD_COMMANDS } from "../../execution/commands/command-table.ts";
import { CLUSTER_VERSION_MAX } from "../../foundation/base/cluster-version.ts";
import type { Random } from "../../foundation/base/random.ts";
import type { ShardMap } from "../../foundation/sharding/shard-map.ts";
import type { Interpreters } from "../../storage/shard/cross-shard/scratch.ts";
import type { KeySource } from "../../storage/shard/cross-shard/task.ts";
import { Trial } from "../../storage/shard/cross-shard/trial.ts";
import type { Reply } from "../../storage/shard/reply.ts";
import type { TransactionStep } from "../../storage/shard/shard-api.ts";
import type { ReplicaCopy } from "./replica-copy.ts";

export interface CrossShardReadDeps {
  readonly copy: ReplicaCopy;
  readonly random: Random;
  readonly scripts: Interpreters["runner"];
}

/** `steps` must not write. Throws `CremaError` at a limit. */
export function readAcrossCopy(
  { copy, random, scripts }: CrossShardReadDeps,
  shardMap: ShardMap,
  steps: readonly TransactionStep[],
  nowMs: number,
): Reply {
  const source: KeySource = {
    shardMap,
    hasReplica: () => true,
    copyHere: (shard, key) => copy.shard(shard).copyOfKey(key, nowMs),
  };
  const deps = {
    commands: SHARD_COMMANDS,
    runner: scripts,
    random,
    source,
    wallMs: nowMs,
    version: CLUSTER_VERSION_MAX,
    growthBytesMax: 0,
    holdsAllShards: true,
  };
  const task = new Trial(deps).run({ steps, conditions: [] });
  let next = task.next([]);
  while (next.done !== true)
    next = task.next(
      next.value.map(({ shard, query }) => copy.shard(shard).queryAt(query, nowMs, null) as Reply),
    );
  return next.value;
}
