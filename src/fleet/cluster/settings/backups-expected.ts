import type { ClusterMap } from "../cluster-map.ts";
import { ownsOptions } from "./cluster-options.ts";
import { durabilityOf } from "./durability.ts";
import { presetIn } from "./preset.ts";

/**
 * The shared setting by which a cluster remembers that it has had automatic backups, after the last node with `--backup-to` has
 * left. Its kind is `config`, so an operator can remove it.
 */
export const BACKUPS_EXPECTED = "backups-expected";

/** Whether the cluster is a store that is not on disk, and has backups instead. */
export function reliesOnBackups(map: ClusterMap | null): boolean {
  const config = map?.shared?.config;
  if (config?.get(BACKUPS_EXPECTED) !== "yes" || !ownsOptions(map)) return false;
  return durabilityOf(map) !== "disk" && presetIn(config)?.name === "store";
}
