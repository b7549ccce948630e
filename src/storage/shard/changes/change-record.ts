/**
 * The records of the change stream, as data. Each concerns one key, except for flushes and libraries, and can be applied without
 * knowing any other key. Keys are binary strings and carry their database prefix.
 * @see docs/reference/change-format.md
 */

import { type ShardId, shardId } from "../../../foundation/base/ids.ts";
import type { Collection, StoredValue } from "../../store/value-table.ts";
import type { Effect } from "../effects/effect.ts";
import type { ShardPlacement } from "../placement/shard-placement.ts";

/** Where a record comes from. */
export interface RecordOrigin {
  readonly shard: ShardId;
  /** The index of the log entry that made the change, or at which the snapshot was taken, plus what merges have added. */
  readonly sequence: number;
}

/** Stands for the expiry of a key that ends with a lease and has no other expiry. It is a moment in the year 9999 that no program would choose. */
export const LEASED_EXPIRY_MS = 253_370_764_800_731;

/** The state of a key after a change, besides its value. */
export interface KeyState extends RecordOrigin {
  readonly key: string;
  readonly version: number;
  /** The key's expiry as a Unix time, {@link LEASED_EXPIRY_MS}, or 0 if it has none. */
  readonly expiresAtMs: number;
}

/** A record that replaces the whole value of a key. */
export interface SetRecord extends KeyState {
  readonly type: "set";
  readonly value: StoredValue;
}

/** Further members of the collection in the `set` record before it. Only in snapshots. */
export interface MoreRecord extends RecordOrigin {
  readonly type: "more";
  readonly key: string;
  readonly value: Collection;
}

/** A record of Redis commands that changed part of a value. They name only this key, without its database prefix. */
export interface CommandRecord extends KeyState {
  readonly type: "command";
  readonly commands: readonly (readonly string[])[];
  /** The time that the commands ran with, in milliseconds since 1970; 0 if they need none. */
  readonly atMs: number;
}

/** A record that changes only the expiry of a key. */
export interface ExpireRecord extends KeyState {
  readonly type: "expire";
}

export const DELETE_REASONS = ["deleted", "expired", "evicted"] as const;

export interface DeleteRecord extends RecordOrigin {
  readonly type: "delete";
  readonly key: string;
  readonly reason: (typeof DELETE_REASONS)[number];
}

/** The shard's keys in one database, or in all (null), were removed. */
export interface ClearRecord extends RecordOrigin {
  readonly type: "clear";
  readonly database: number | null;
  /** The removed keys; null if the shard had too many to list. */
  readonly keys: readonly string[] | null;
}

/** All function libraries of the shard. Every shard has the same ones. */
export interface LibrariesRecord extends RecordOrigin {
  readonly type: "libraries";
  readonly sources: readonly string[];
}

/** The shard's placement rules, by which a copy finds its keys. Other consumers ignore it. */
export interface PlacementRecord extends RecordOrigin {
  readonly type: "placement";
  readonly placement: ShardPlacement;
}

/**
 * The shard has split, and has `placement` now. Later changes of the keys that have left come from its children. This record is alone in
 * the last group of its entry.
 */
export interface SplitRecord extends RecordOrigin {
  readonly type: "split";
  /** The shard count before the split. It is less than half of the new count only after a forced recovery. */
  readonly formerCount: number;
  readonly placement: ShardPlacement;
}

export function isSplit(record: ChangeRecord): record is SplitRecord {
  return record.type === "split";
}

/**
 * The shard has taken over the keys of its child, and has `placement` now. This record is alone in the last group of its entry, and is
 * delivered after all changes of the child.
 */
export interface MergeRecord extends RecordOrigin {
  readonly type: "merge";
  /** The sequence after which the child has no changes, or 0 if a forced recovery has lost some. */
  readonly childSequence: number;
  readonly placement: ShardPlacement;
}

export function isMerge(record: ChangeRecord): record is MergeRecord {
  return record.type === "merge";
}

/** Returns the child shard that a merge removes. */
export function mergedChildOf({ shard, placement }: MergeRecord): ShardId {
  return shardId(shard + placement.shardCount);
}

/** The commands that a Redis replica receives instead of the next `covers` records. Other consumers ignore it. */
export interface RedisFormRecord extends RecordOrigin {
  readonly type: "redis";
  readonly covers: number;
  readonly commands: readonly Effect[];
}

export type ChangeRecord =
  | SetRecord
  | MoreRecord
  | CommandRecord
  | ExpireRecord
  | DeleteRecord
  | ClearRecord
  | LibrariesRecord
  | PlacementRecord
  | SplitRecord
  | MergeRecord
  | RedisFormRecord;
