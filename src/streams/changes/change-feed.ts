/** The change stream as programs and exports see it. Every change is plain data that `JSON.stringify` keeps whole. */
// @public
import type { AbortSignalLike } from "../../foundation/base/abort-signal.ts";

/** Options of {@link CremaCache.changes}. */
export interface ChangeOptions {
  /**
   * Where to start. `"snapshot"` (default): all keys, then their changes. `"now"`: only changes. Otherwise the `position` of a batch,
   * which must have been read with the same `prefix`.
   */
  readonly from?: string | undefined;
  /** Selects the keys that begin with this prefix, or with one of up to 256 prefixes, in any database. Default: all keys. */
  readonly prefix?: string | readonly string[] | undefined;
  /**
   * The policy for when a shard's changes are no longer in the backlog. `"snapshot"` (default): its keys are sent again. `"skip"`: a `gap`
   * is reported. `"fail"`: the feed fails with CREMA_WATCH_LAGGED.
   */
  readonly onGap?: "snapshot" | "skip" | "fail" | undefined;
  /** Makes writes wait while this consumer is about to fall out of the backlog. Default false. */
  readonly slowWriters?: boolean | undefined;
  /** A batch ends once it has this many records; a transaction is never split. Default 1,000. */
  readonly batchRecords?: number | undefined;
  /** A batch ends once it has about this many bytes. Default 1 MiB. */
  readonly batchBytes?: number | undefined;
  /** How long a batch that is not full waits for more, in milliseconds. Default 0: it is delivered at once. */
  readonly batchDelayMs?: number | undefined;
  /** How often an idle feed yields an empty batch, in milliseconds: 10 to 5,000. Default 1,000. */
  readonly heartbeatMs?: number | undefined;
  /** Ends the feed with CREMA_ABORTED. */
  readonly signal?: AbortSignalLike | undefined;
}

/** The fields of every change of data. */
export interface ChangeOrigin {
  readonly shard: number;
  /** The shard's log index. It ascends for each key, and is the same on all nodes. */
  readonly sequence: number;
  /** When the change was made, in milliseconds since 1970; null in a snapshot. */
  readonly timeMs: number | null;
  /** The name of a cross-shard transaction; otherwise null. */
  readonly transaction: string | null;
  /** Whether this is the last change of its command, script or transaction. False in a snapshot. */
  readonly last: boolean;
  /** Present if some key, value or argument is not UTF-8. All of them are then in base64. */
  readonly encoding?: "base64";
}

/** A value by its type. Scores are text, as in Redis. A stream's consumer groups are left out. */
export type ChangeValue =
  | { readonly type: "string"; readonly value: string }
  | { readonly type: "list" | "set"; readonly value: readonly string[] }
  | {
      readonly type: "hash";
      readonly value: readonly (readonly [field: string, value: string])[];
      /** The fields that expire, in milliseconds since 1970. Absent if none does. */
      readonly fieldExpiries?: readonly (readonly [field: string, expiresAtMs: number])[];
    }
  | { readonly type: "zset"; readonly value: readonly (readonly [member: string, score: string])[] }
  | {
      readonly type: "stream";
      readonly value: readonly (readonly [id: string, fields: readonly string[]])[];
    };

/** The key of a change. */
export interface ChangedKey {
  readonly database: number;
  readonly key: string;
}

/** The state of a key after a change. */
export interface ChangedKeyState extends ChangedKey {
  readonly version: number;
  /** When the key expires, in milliseconds since 1970, or null if it does not. */
  readonly expiresAtMs: number | null;
}

/** A change of data. @see docs/guides/changes.md */
export type DataChange = ChangeOrigin &
  (
    | ({ readonly op: "set" } & ChangedKeyState & ChangeValue)
    | ({ readonly op: "more" } & ChangedKey & ChangeValue)
    | ({ readonly op: "command"; readonly commands: readonly (readonly string[])[] } & ChangedKeyState)
    | ({ readonly op: "expire" } & ChangedKeyState)
    | ({ readonly op: "delete"; readonly reason: "deleted" | "expired" | "evicted" } & ChangedKey)
    | { readonly op: "clear"; readonly database: number | null }
    | { readonly op: "libraries"; readonly sources: readonly string[] }
  );

/** A break in the changes of one shard. At `snapshot-begin`, discard all keys of that shard. */
export type ShardNotice =
  | {
      readonly op: "snapshot-begin" | "gap";
      readonly shard: number;
      readonly reason: "start" | "compacted" | "forked";
    }
  | { readonly op: "snapshot-end"; readonly shard: number };

/**
 * A shard has split. No key changes, but some belong to one of `children` from here on. A consumer that stores each key's shard
 * gets the new one from {@link ChangeFeed.shardAfter}.
 */
export interface ShardSplit {
  readonly op: "split";
  readonly shard: number;
  readonly sequence: number;
  readonly children: readonly number[];
  /** The shard count of the layout that `shard` belongs to after the split. */
  readonly shardCount: number;
  /** The fewest shards that the cluster has had. */
  readonly foundingShards: number;
  readonly keyHash: "xxhash64" | "crc16";
  /** The placement rules, as a binary string. */
  readonly rules: string;
}

/** Two shards have merged. No key changes, but those of `child` belong to `shard` from here on. All changes of `child` come before. */
export interface ShardMerge {
  readonly op: "merge";
  readonly shard: number;
  /** The sequence of the merge, which is above every sequence of `child`. */
  readonly sequence: number;
  readonly child: number;
  /** The shard count of the layout that `shard` belongs to after the merge. */
  readonly shardCount: number;
}

/** An element of a {@link ChangeBatch}. */
export type Change = DataChange | ShardNotice | ShardSplit | ShardMerge;

/** Changes that are applied together. */
export interface ChangeBatch {
  /** The changes, in order. Empty in a heartbeat. */
  readonly changes: readonly Change[];
  /** The position after this batch. Pass it as `from` to continue there. */
  readonly position: string;
  /** Whether everything up to here holds each transaction wholly or not at all. False during snapshots and shortly after. */
  readonly consistent: boolean;
  /** Every write acknowledged before this time is included, in milliseconds since 1970; null if that is not known yet. */
  readonly asOfMs: number | null;
}

/** The batches of {@link CremaCache.changes}, for `for await`. Leaving the loop closes it. */
export interface ChangeFeed extends AsyncIterableIterator<ChangeBatch>, AsyncDisposable {
  /** Resolves when every later write will be delivered. Also resolves if the feed ends first; the iteration then reports the reason. */
  readonly started: Promise<void>;
  /** How far the last batch is behind the cluster at most, in milliseconds; infinite until a batch has an `asOfMs`. */
  readonly lagMs: number;
  /** The shard of `key` after `split`, for a key that the split shard had before. */
  shardAfter(split: ShardSplit, key: string | Uint8Array): number;
  /** Ends the iteration. Idempotent. */
  close(): void;
}

/** @internal The feed of a receiver on the network. */
export interface ExportFeed extends ChangeFeed {
  /** Counts `unsentBytes` and what the feed has read ahead in the node's backlogs, until the returned function or `cutOff` is called. */
  countUnread(unsentBytes: number, cutOff: () => void): () => void;
}

/** The read permissions of a consumer's user. */
export interface ReadRights {
  /** Whether the user may read `key`, a binary string that carries its database prefix. */
  mayReadKey(key: string): boolean;
  readonly mayReadLibraries: boolean;
}
