/** The step of `crema upgrade` in which a cluster takes over the options that each of its nodes has had as flags. */

import type { ClusterNode } from "../../../control/node/cluster-node.ts";
import { differencesIn } from "../../../control/status/setting-differences.ts";
import { OWN_OPTIONS } from "../../../fleet/cluster/settings/cluster-options.ts";
import type { SettingChange } from "../../../fleet/cluster/settings/shared-settings.ts";
import { SINCE } from "../../../foundation/base/cluster-version.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import type { NodeId } from "../../../foundation/base/ids.ts";
import { DEFAULT_NODE_OPTIONS, type NodeOptions } from "../../../foundation/config/options.ts";
import { optionText, STORED_OPTIONS } from "../../../foundation/config/stored-options.ts";
import { FAILS_A_START } from "./flag-overrides.ts";

/** Whether the flag for `setting` has an effect on a node with these `options`. Other nodes have no say in its value. */
export function isFlagInUse(setting: string, options: NodeOptions): boolean {
  if (setting === "eventual-keys") return options.respPort !== null;
  if (setting === "fsync" && options.dataDir === null) return false;
  if (setting.startsWith("backup-") && options.backupTo === "") return false;
  return options.weight > 0;
}

/**
 * Stores the values on which the members agree. They take effect when the cluster version rises. Rejects with CREMA_UPGRADE_REFUSED if
 * members disagree, do not respond, or could not start again afterwards.
 */
export async function adoptFlags({ control, options, settings, version, view }: ClusterNode): Promise<void> {
  if (version.allows(SINCE.clusterOptions)) return;
  const reports = await settings.gather();
  const members = control.map?.members ?? [];
  const namesOf = (isMeant: (node: NodeId) => boolean): string =>
    members.flatMap(({ nodeId, name }) => (isMeant(nodeId) ? name : [])).join(", ");
  const silent = namesOf((node) => !reports.has(node));
  if (silent !== "")
    throw new CremaError("CREMA_UPGRADE_REFUSED", `the flags of ${silent} are unknown: it does not respond`);
  const differences = differencesIn(reports)
    .filter(({ name }) => STORED_OPTIONS.has(name))
    .map(({ name, values }) => {
      const sides = values.map(
        ({ value, nodes }) => `${value || "none"} on ${namesOf((node) => nodes.includes(node))}`,
      );
      return `--${name} is ${sides.join(", but ")}`;
    });
  if (differences.length > 0)
    throw new CremaError(
      "CREMA_UPGRADE_REFUSED",
      `the cluster takes over flags in which its members differ: ${differences.join("; ")}. Restart them with the same values first`,
    );
  const { problemList } = await view.status();
  const conflicts = problemList.filter(({ text }) => text.includes(FAILS_A_START)).map(({ text }) => text);
  if (conflicts.length > 0)
    throw new CremaError("CREMA_UPGRADE_REFUSED", `${conflicts.join(". ")} after the upgrade`);
  const agreed = new Map([...reports.values()].flatMap(({ values }) => values));
  await control.settings.change(({ config }) => {
    const changes = [...STORED_OPTIONS].map(([name, option]): SettingChange => {
      const value = agreed.get(name) ?? null;
      const isDefault = value === optionText(option, DEFAULT_NODE_OPTIONS[option]) && !config.has(name);
      return { kind: "config", name, value: isDefault ? null : value };
    });
    return [...changes, OWN_OPTIONS];
  }, options.requestTimeoutMs);
}
