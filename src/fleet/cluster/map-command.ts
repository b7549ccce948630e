/**
 * Everything that can change the cluster map. Applied deterministically by every voter of the system group.
 */
import type { BootNonce, NodeId, ShardId } from "../../foundation/base/ids.ts";
import type { ClusterSettings, MapMemberState, MemberIdentity, RecoveryRecord } from "./cluster-map.ts";
import type { SettingChange } from "./settings/shared-settings.ts";

/**
 * Idempotent by node id and boot nonce. Another member at the same address is thereby proved dead (its process was
 * replaced) and marked so. A known id with a new nonce is accepted when `formerBoots` names the process that holds it: its
 * restart. Lives follow each other in one line, so what a former life has said of itself and comes late is refused.
 */
export interface AddMember {
  readonly type: "add-member";
  readonly member: MemberIdentity;
  /** The earlier lives of this id, as far as it remembers; empty for one that has none. */
  readonly formerBoots: readonly BootNonce[];
  /** The cluster version that its program is known to speak. Refused when the cluster is further. */
  readonly speaks: number;
}

/** Address, ports, name, zone, machine, weight or leadership flags of a member changed; id and boot nonce must match. */
export interface UpdateMember {
  readonly type: "update-member";
  readonly member: MemberIdentity;
}

/** `boot` says which process is meant, so that a verdict on an old one never hits its successor. */
export interface SetMemberState {
  readonly type: "set-member-state";
  readonly nodeId: NodeId;
  readonly boot: BootNonce;
  readonly state: MapMemberState;
}

/** Refused while the member is alive, or while some shard or the system group still wants it. */
export interface RemoveMember {
  readonly type: "remove-member";
  readonly nodeId: NodeId;
}

export interface WantedReplicas {
  readonly shard: ShardId;
  /** Preferred leader first. */
  readonly wanted: readonly NodeId[];
}

export interface SetPlacement {
  readonly type: "set-placement";
  readonly shards: readonly WantedReplicas[];
  /** null: unchanged. */
  readonly systemVoters: readonly NodeId[] | null;
}

export interface SetSettings {
  readonly type: "set-settings";
  readonly settings: ClusterSettings;
}

/**
 * Removes members at once that are lost for good, although groups count on them: their ids are refused from here on. `shards` says
 * where the shards should be of which no wanted replica is left. Takes the version so far ahead that no map of theirs
 * reaches it. Refused when nobody would be left. @see recovery.ts
 */
export interface RemoveLost {
  readonly type: "remove-lost";
  readonly lost: readonly NodeId[];
  readonly shards: readonly WantedReplicas[];
  /** Not empty. */
  readonly systemVoters: readonly NodeId[];
  /** Begins a timeline, also if `lost` is empty. A repetition is recognised by its id. */
  readonly record?: RecoveryRecord;
}

/**
 * Has the cluster use what `clusterVersion` brought, for good. Proposed when every member of the map with `mapVersion` is known to
 * speak it, and refused when the map has changed since: somebody may have come who does not.
 */
export interface RaiseClusterVersion {
  readonly type: "raise-cluster-version";
  readonly clusterVersion: number;
  readonly mapVersion: number;
}

/** Refused if the shared settings no longer have the version `basedOn`, unless they already equal the result, as after a retry. */
export interface ChangeShared {
  readonly type: "change-shared";
  readonly basedOn: number;
  readonly changes: readonly SettingChange[];
}

/**
 * As {@link RemoveLost}, but only on the map with `mapVersion`, and always starts a new recovery ballot, even if `lost` is empty.
 * It is not idempotent, and is never retried. @see recovery/auto-recovery.ts
 */
export interface BeginRecovery extends Omit<RemoveLost, "type"> {
  readonly type: "begin-recovery";
  readonly mapVersion: number;
}

/**
 * Sets the replication factor; placement then adds or removes the replicas. Refused unless the map is still the one with `mapVersion`,
 * on which the change was checked, or already has the factor. A late duplicate therefore cannot undo a later change.
 */
export interface SetReplicationFactor {
  readonly type: "set-replication-factor";
  readonly replicationFactor: number;
  readonly mapVersion: number;
}

/** Starts, pauses, resumes or shortens a split or a merge. Refused unless the map is still the one with `mapVersion`, or already says the same. */
export interface SetShardTarget {
  readonly type: "set-shard-target";
  readonly target: number;
  readonly isPaused: boolean;
  readonly mapVersion: number;
}

/** Begins a doubling. It has no effect unless there are `from` shards. */
export interface DoubleShards {
  readonly type: "double-shards";
  readonly from: number;
  /** Shards have split already, in a history that a forced recovery of the system group has lost. */
  readonly hasHappened: boolean;
}

/** Every one of `shardCount` shards has a leader that knows this number. */
export interface EndDoubling {
  readonly type: "end-doubling";
  readonly shardCount: number;
}

/** `copy` and `wait` begin and end the copying of the children. `halve` routes requests to their parents, and `end` removes them. */
export const MERGE_STEPS = ["copy", "wait", "halve", "end"] as const;

/** One step of a halving. It has no effect unless requests are routed by `layoutVersion`. */
export interface AdvanceMerge {
  readonly type: "advance-merge";
  readonly step: (typeof MERGE_STEPS)[number];
  readonly layoutVersion: number;
}

/** Shards have reached `layoutVersion` by merges, in a history that a forced recovery of the system group has lost. */
export interface FollowLayout {
  readonly type: "follow-layout";
  readonly layoutVersion: number;
}

export type MapCommand =
  | AddMember
  | UpdateMember
  | SetMemberState
  | RemoveMember
  | SetPlacement
  | SetSettings
  | RemoveLost
  | RaiseClusterVersion
  | ChangeShared
  | BeginRecovery
  | SetReplicationFactor
  | SetShardTarget
  | DoubleShards
  | EndDoubling
  | AdvanceMerge
  | FollowLayout;

/** Why a command was refused, for programs. */
export type MapRefusal =
  | "no-map"
  | "removed"
  | "id-in-use"
  | "too-many-members"
  | "unknown-member"
  | "stale-boot"
  | "still-alive"
  | "still-wanted"
  | "too-old"
  | "map-changed"
  | "too-large"
  | "bad-placement";

export type MapResult =
  /** The map has this version now, whether or not the command changed anything. */
  | { readonly type: "applied"; readonly version: number }
  | { readonly type: "refused"; readonly reason: MapRefusal; readonly message: string };
