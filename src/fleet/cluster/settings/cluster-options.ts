/**
 * The options that belong to the cluster, as shared settings of the kind `config`. Once a cluster has taken them over, a missing setting
 * means the option's default, whatever a node was started with. Until then each node follows its own flags.
 * @see docs/decisions/0052-settings-in-the-map.md
 */
import { SINCE } from "../../../foundation/base/cluster-version.ts";
import { DEFAULT_NODE_OPTIONS, type NodeOptions } from "../../../foundation/config/options.ts";
import { optionValue, STORED_OPTIONS } from "../../../foundation/config/stored-options.ts";
import type { ClusterMap } from "../cluster-map.ts";
import { READ_LEASES, readLeasesIn } from "./read-leases.ts";
import { restoreSetting } from "./restore-state.ts";

const OWNED = "options-owned";
const ENCRYPTED = "backups-encrypted";

/** The settings that name the location of automatic backups. */
export const BACKUP_TO = "backup-to";
export const BACKUP_LOCATION: readonly string[] = [BACKUP_TO, "backup-endpoint"];

/** The change by which a cluster takes the options over. It is committed together with their values. */
export const OWN_OPTIONS = restoreSetting(OWNED, "yes");

/** Whether the cluster has taken the options over. */
export function ownsOptions(map: Pick<ClusterMap, "shared" | "clusterVersion"> | null): boolean {
  return (
    map !== null && map.clusterVersion >= SINCE.clusterOptions && map.shared?.restore.has(OWNED) === true
  );
}

/** Returns the value of every stored option under the settings `config`. */
export function optionsIn(config: ReadonlyMap<string, string>): Partial<NodeOptions> {
  return Object.fromEntries(
    [...STORED_OPTIONS].map(([setting, name]) => {
      if (setting === READ_LEASES) return [name, readLeasesIn(config, false)];
      const text = config.get(setting);
      return [name, text === undefined ? DEFAULT_NODE_OPTIONS[name] : optionValue(name, text)];
    }),
  );
}

/** Returns the change that records whether the node that names the location of the backups has a key for them. */
export function encryptionChange(isEncrypted: boolean): typeof OWN_OPTIONS {
  return restoreSetting(ENCRYPTED, isEncrypted ? "yes" : null);
}

/** Whether only a node with a key may write the cluster's backups. */
export function encryptsBackups(map: ClusterMap | null): boolean {
  return map?.shared?.restore.has(ENCRYPTED) === true;
}
