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
  /** In pieces. It holds every write that was acknowledged before it was begun. */
  file(): AsyncIterable<string>;
  /** Returns the commands that follow the file, as `feed-backlog.ts` describes them. The file must be read first. */
  effects(): AsyncIterable<Uint8Array>;
  /** Idempotent. */
  close(): void;
}

/** Each may keep a backlog. */
export const FEEDS_MAX = 4;
