/** A feed as its reader sees it: all keys of the cluster, and then what changes. */

/** `keys`: the file is all. `effects`: the file is empty. */
export type FeedContent = "keys" | "effects" | "both";

export interface FeedOptions {
  readonly content: FeedContent;
  /** Something is missing from what follows, or would be. Called once at most, and not after `close`. */
  readonly onFailed: (error: Error) => void;
}

/** A feed, as the Redis server reads it. After a failure nothing more comes. */
export interface Feed {
  /** False once it has failed, or was closed. */
  readonly isOpen: boolean;
  /** Whether it goes on after its reader has paused for minutes, as long as the backlog of the change stream suffices. */
  readonly isResumable: boolean;
  /** In pieces. It holds every write that was acknowledged before it was begun. */
  file(): AsyncIterable<string>;
  /** Once the file is read: a stream from each node that feeds, as `feed-backlog.ts` describes it. A shard's effects are all in one. */
  effects(): readonly AsyncIterable<Uint8Array>[];
  /** Idempotent. */
  close(): void;
}

/** Each may keep a backlog. */
export const FEEDS_MAX = 4;
