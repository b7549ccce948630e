/** Sends the same request to every shard. */

import type { ShardId } from "../../foundation/base/ids.ts";
import type { ShardMap } from "../../foundation/sharding/shard-map.ts";

/**
 * Returns the responses in the order of the shards. If shards have merged meanwhile, it repeats all requests, because a parent's
 * response may have included the keys of its child.
 */
export async function askEveryShard<Answer>(
  router: { readonly shardMap: ShardMap },
  ask: (shard: ShardId) => Promise<Answer>,
): Promise<Answer[]> {
  const { shardMap } = router;
  const answers = await Promise.all(shardMap.ids.map(ask));
  return router.shardMap.hasMergedSince(shardMap) ? askEveryShard(router, ask) : answers;
}
