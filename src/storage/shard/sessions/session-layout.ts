/** The layout by which the sender of a session routes. */
import { halvingsIn } from "../../../fleet/placement/layout-version.ts";
import type { ShardState } from "../shard-state.ts";
import type { Session } from "./session.ts";

/** The sender of `session` says that it routes by `layoutVersion`. A retired shard believes nobody, since no layout leads to it. */
export function followLayout(shard: ShardState, session: Session, layoutVersion: number): void {
  if (shard.merge.isRetired) return;
  // Releases without merges name only a number of shards, or none for those of the founding.
  const count = layoutVersion || (shard.fence?.placement.foundingShards ?? shard.splitCount);
  const isPresent = shard.merge.halvings > 0 && halvingsIn(layoutVersion) === 0 && count === shard.splitCount;
  session.layoutVersion = Math.max(session.layoutVersion, isPresent ? shard.layoutVersion : layoutVersion);
}
