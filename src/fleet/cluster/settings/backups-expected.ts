import type { ClusterMap } from "../cluster-map.ts";
import { ownsOptions } from "./cluster-options.ts";
import { durabilityOf } from "./durability.ts";
import { presetIn } from "./preset.ts";

/**
 * The shared setting by which a cluster remembers that it has had automatic backups, after the last node with `--backup-to` has
 * left. Its kind is `config`, so an operator can remove it.
 */
export const BACKUPS_EXPECTED = "backups-expected";

/** Whether the cluster is a store whose data outlasts its processes only in its backups. `isDurable` says that this node has a disk. */
export function reliesOnBackups(map: ClusterMap | null, isDurable: boolean): boolean {
  const config = map?.shared?.config;
  if (config?.get(BACKUPS_EXPECTED) !== "yes" || !ownsOptions(map)) return false;
  const isOnDisk = (durabilityOf(map) ?? (isDurable ? "disk" : "memory")) === "disk";
  return !isOnDisk && presetIn(config)?.name === "store";
}
