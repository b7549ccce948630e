/** The progress of `--restore-from`, as shared settings of the kind `restore`. One change can so end a restore and set the users. */

import { textFromBinary } from "../../../storage/shard-codec/binary-text.ts";
import type { ClusterMap } from "../cluster-map.ts";
import {
  NO_SHARED_SETTINGS,
  type SettingChange,
  type SharedSettings,
  withChanges,
} from "./shared-settings.ts";

/** This setting exists from the founding until the restore is complete. It holds the revision at which the latest attempt is fenced. */
export const PENDING = "pending";
/** The cluster whose history was the latest in the location. */
export const PREDECESSOR = "predecessor";
/** The state of the location before it was read. If that has changed since, the predecessor was alive and this cluster is a copy. */
export const LOCATION_MARK = "location-mark";
/** The wall-clock time at which the restored cluster began to serve. */
export const RESTORED_AT = "restored-at";
/** The ids of the predecessor and of its ancestors, separated by commas. */
export const ANCESTORS = "ancestors";

/** The reason why the restore, or the refill of lost shards, cannot go on. */
export const OBSTACLE = "obstacle";
/** This setting is present if the restore or refill may end without all keys. */
export const PARTIAL = "partial";

export const RESTORING = "the cluster is restoring its backup";

export function pendingRestore(): SharedSettings {
  return withChanges(NO_SHARED_SETTINGS, [{ kind: "restore", name: PENDING, value: "0" }]);
}

/** Returns the clusters that this one descends from by restores, latest first. */
export function ancestorsOf(map: Pick<ClusterMap, "shared"> | null): readonly string[] {
  return map?.shared?.restore.get(ANCESTORS)?.split(",") ?? [];
}

/** Whether the cluster is restoring its backup, during which it serves no data. */
export function isRestoring(map: ClusterMap | null): boolean {
  return map?.shared?.restore.has(PENDING) === true;
}

/** Whether the users and configuration of the backup are still missing. The first attempt adds them when it reserves its revisions. */
export function awaitsRestoredSettings({ restore }: SharedSettings): boolean {
  return restore.get(PENDING) === "0";
}

/** Returns a change that sets a restore setting, or removes it if `value` is null. */
export function restoreSetting(name: string, value: string | number | null): SettingChange {
  return { kind: "restore", name, value: value === null ? null : String(value) };
}

/** Returns `status`, followed by the obstacle if there is one. */
export function withObstacle(status: string, map: ClusterMap | null): string {
  const obstacle = map?.shared?.restore.get(OBSTACLE);
  return obstacle === undefined ? status : `${status}; ${textFromBinary(obstacle)}`;
}
