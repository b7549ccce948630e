/** Who chooses the number of shards, as a shared setting. Needs `SINCE.shardMode`. */
import type { ClusterMap } from "../cluster-map.ts";
import { restoreSetting } from "./restore-state.ts";
import type { SettingChange } from "./shared-settings.ts";

const NAME = "shard-mode";

/** `auto`: the cluster does. `pinned`: an operator has ended that. */
export type ShardMode = "auto" | "pinned";

/** undefined: it was never set, and the members' flags decide. */
export function shardModeOf(map: Pick<ClusterMap, "shared"> | null): ShardMode | undefined {
  const mode = map?.shared?.restore.get(NAME);
  return mode === "auto" || mode === "pinned" ? mode : undefined;
}

export function shardModeChange(mode: ShardMode): SettingChange {
  return restoreSetting(NAME, mode);
}
