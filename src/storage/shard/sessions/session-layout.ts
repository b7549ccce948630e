/** Tracks which layout of the shards the sender of a session uses for routing. */
import { halvingsIn } from "../../../foundation/sharding/layout-version.ts";
import type { ShardState } from "../shard-state.ts";
import type { Session } from "./session.ts";

/**
 * Records that the sender of `session` routes by `layoutVersion`. A retired shard ignores this, because it is part of no current
 * layout.
 */
export function followLayout(shard: ShardState, session: Session, layoutVersion: number): void {
  if (shard.merge.isRetired) return;
  // Releases without merges send only a number of shards, or 0 for the number with which the cluster was founded.
  const count = layoutVersion || (shard.fence?.placement.foundingShards ?? shard.splitCount);
  const isPresent = shard.merge.halvings > 0 && halvingsIn(layoutVersion) === 0 && count === shard.splitCount;
  session.layoutVersion = Math.max(session.layoutVersion, isPresent ? shard.layoutVersion : layoutVersion);
}
