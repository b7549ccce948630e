/** One question to every shard. */

import type { ShardMap } from "../../fleet/placement/shard-map.ts";
import type { ShardId } from "../../foundation/base/ids.ts";

/** The answers by shard. After a merge it asks again, because a parent may have answered for its child too. */
export async function askEveryShard<Answer>(
  router: { readonly shardMap: ShardMap },
  ask: (shard: ShardId) => Promise<Answer>,
): Promise<Answer[]> {
  const { shardMap } = router;
  const answers = await Promise.all(shardMap.ids.map(ask));
  return router.shardMap.hasMergedSince(shardMap) ? askEveryShard(router, ask) : answers;
}
