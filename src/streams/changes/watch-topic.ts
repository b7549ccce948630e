/** A watched prefix, and how far it has followed each shard. */
import { databaseOf } from "../../foundation/base/databases.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import type { ShardId } from "../../foundation/base/ids.ts";
import type { Channel } from "../../network/transport/channel.ts";
import { type LogCursor, ShardCursor } from "../../requests/cursor/log-cursor.ts";
import type { Change } from "../../storage/shard/change.ts";
import type { PastMerge } from "../../storage/shard/merge/merge-state.ts";
import { childOf, type PastSplit } from "../../storage/shard/split/split-state.ts";
import { bytesFromBinary, textFromBinary } from "../../storage/shard-codec/binary-text.ts";
import type { ChildStart, FeedItem } from "./watch-feed.ts";
import type { SourceState } from "./watch-frames.ts";

/** The source of a shard's changes: this node's replica (without delay), a remote replica, or currently none (they arrive later). */
export type FlowSource = "here" | "elsewhere" | "nowhere";

/** Receives the changes that the shards report. Keys are binary strings. */
export interface ChangeSink {
  changed(change: Change, shard: ShardId): void;
  /** Called for an event of `key` that is not a change. Delivery is not guaranteed. */
  noted?(key: string, note: string): void;
  /** Called when the source of the changes of `shard` has changed. */
  sourceChanged?(shard: ShardId, source: FlowSource): void;
  /** Called with the children of a split, or with null when a shard has absorbed its child. Changes of their keys continue to arrive. */
  resharded?(children: readonly ChildStart[] | null): void;
  /** Is called when some shard has become live, or is no longer live. @see LogCursor */
  liveChanged?(): void;
  /** Called when the watch fails. Changes may have been missed, and no more follow. */
  ended(error: CremaError): void;
}

/** A revision for each of some shards. */
export type Revisions = Readonly<Record<number, number>>;

/** A prefix that is watched over all shards. */
export interface Topic {
  /** The prefix, or null for all those of the process' prefix set. */
  readonly prefix: string | null;
  readonly sink: ChangeSink;
  /** Is called when every shard has its starting point. */
  readonly onStarted: () => void;
  /** Whether the sink can simply begin again after a gap, as a near cache does. It then takes the first replica that it finds. */
  readonly isRestartable: boolean;
  isEnded: boolean;
  /** By shard, the revision after which the watch was asked to begin. */
  readonly from: Revisions;
  /** How often the cluster had halved its shards when the watch began. */
  readonly halvings: number;
  /** The follower of each shard. A child may have none until its parent has reported the split. */
  readonly followers: LogCursor<Follower>;
  /** The number of followers that do not know yet where they begin, plus one while {@link isUnverified}. */
  unstarted: number;
  /** Whether the revisions in {@link from} have yet to be compared with the heads of their shards. */
  isUnverified: boolean;
}

/** One shard of one topic. */
export class Follower extends ShardCursor {
  /** Each subscription has a new id, because frames of a cancelled one may still arrive. */
  id = 0;
  readonly topic: Topic;
  /**
   * Revision up to which everything was delivered; null until the starting point is known. It lags with a local source, because
   * changes of other keys are not noted here. @see Watches.#toldRevisions
   */
  seen: number | null;
  source: "local" | Channel | null = null;
  /** Whether the source has accepted the subscription. Progress notifications apply only from then on. */
  isAccepted = false;
  /** The error with which the watch fails if no replica can close its gap. */
  refusal: CremaError | null = null;
  /** The revision after which the follower began; null until that is known. */
  from: number | null;
  /** Whether this follower is counted in {@link Topic.unstarted}. */
  isUnstarted: boolean;
  /** The halving number of the latest merge that a source has reported. */
  halvings = 0;
  /** The splits among the changes that a remote source has yet to replay. */
  splitsAhead: readonly PastSplit[] = [];

  /** If `seen` is null, the follower begins with the next change. */
  constructor(topic: Topic, shard: ShardId, seen: number | null, isUnstarted: boolean) {
    super(shard);
    this.topic = topic;
    this.seen = seen;
    this.from = seen;
    this.isUnstarted = isUnstarted;
    if (isUnstarted) topic.unstarted++;
  }
}

/** Starts `follower` after `revision`. Earlier changes were delivered already, or are not wanted. */
export function startAt(follower: Follower, revision: number): void {
  follower.seen = Math.max(follower.seen ?? 0, revision);
  follower.from ??= revision;
  markStarted(follower);
}

/** The watch no longer waits for `follower` to begin. */
export function markStarted(follower: Follower): void {
  const { topic, isUnstarted } = follower;
  follower.isUnstarted = false;
  if (isUnstarted && --topic.unstarted === 0) topic.onStarted();
}

/**
 * The children of `follower`'s shard that are to be followed now that it has delivered up to `revision`, each with the revision after
 * which it begins. null: it was born before the watch began.
 */
export function newChildren(
  { topic, shard, from }: Follower,
  revision: number,
  splits: readonly PastSplit[],
): (readonly [ShardId, number | null])[] {
  return splits
    .map((split) => [childOf({ shard, shardCount: split.shardCount }), split.revision] as const)
    .filter(([child, bornAt]) => bornAt <= revision && topic.followers.get(child) === undefined)
    .map(([child, bornAt]) => [child, from !== null && bornAt >= from ? bornAt : null]);
}

/** The revision after which the child of `merge` is to be followed if it has no follower yet. null: the watch began without it. */
export function childStart(
  { topic, shard, from }: Follower,
  { shardCount, splitRevision }: PastMerge,
): number | null {
  const asked = topic.from[shard + shardCount] ?? null;
  const wasBornSince = splitRevision !== null && from !== null && splitRevision >= from;
  return wasBornSince ? Math.max(splitRevision, asked ?? 0) : asked;
}

/** Whether `follower` cannot begin at this source, because the source has yet to absorb a child that the watch does not follow. */
export function lacksChild({ topic, seen }: Follower, { halvings }: SourceState): boolean {
  return seen === null && halvings < topic.halvings;
}

/** Marks `change` as delivered. Returns false if it was delivered before. */
export function markDelivered(follower: Follower, { revision }: Change): boolean {
  if (follower.seen !== null && revision <= follower.seen) return false;
  follower.seen = revision;
  return true;
}

/** Whether a change is outside database 0, the only one that watches show. */
export function isHidden({ key }: Change): boolean {
  return databaseOf(key) !== 0;
}

/** Only a change whose value is not ASCII has this property. */
const BINARY_VALUE = Symbol("binary value");
/** `bytes` is not enumerable, because programs compare and serialise whole changes. Each reader gets a copy that it may modify. */
const BYTES_PROPERTY: PropertyDescriptor = Object.freeze({
  get(this: { readonly [BINARY_VALUE]?: string; readonly value: string | null }): Uint8Array | null {
    const binary = this[BINARY_VALUE] ?? this.value;
    return binary === null ? null : bytesFromBinary(binary);
  },
});

/** The memory of a change in a feed, without its key and value. */
const ITEM_BYTES = 256;
/** The flows of a process share the item of a change whose value has at least this size. */
const SHARED_BYTES_MIN = 1024;
const sharedItems = new WeakMap<Change, FeedItem>();

/** Converts a change to its public form, which is frozen, because all watchers of the key share it. */
export function feedItem(shard: ShardId, source: Change): FeedItem {
  const { revision, type, key, value } = source;
  const isShared = value !== null && value.length >= SHARED_BYTES_MIN;
  const known = isShared ? sharedItems.get(source) : undefined;
  if (known !== undefined) return known;
  const binary = value === null ? null : value.toString();
  const text = binary === null ? null : textFromBinary(binary);
  const change = { shard, revision, type, key: textFromBinary(key), value: text };
  if (text !== binary) Object.defineProperty(change, BINARY_VALUE, { value: binary });
  Object.freeze(Object.defineProperty(change, "bytes", BYTES_PROPERTY));
  // Text that is not ASCII is a second string, with up to two bytes for each character.
  const valueBytes = (binary?.length ?? 0) + (text === binary ? 0 : 2 * (text?.length ?? 0));
  const item = { change, bytes: ITEM_BYTES + key.length + valueBytes, holders: 0 };
  if (isShared) sharedItems.set(source, item);
  return item;
}

export function lagged(follower: Follower): CremaError {
  return new CremaError(
    "CREMA_WATCH_LAGGED",
    `shard ${follower.shard} no longer has the changes after revision ${follower.seen}`,
    { retryable: true },
  );
}

export function forked({ shard, seen }: Follower): CremaError {
  return new CremaError(
    "CREMA_WATCH_LAGGED",
    `shard ${shard} has not reached revision ${seen}, which belongs to another cluster or to a history that was lost`,
    { retryable: true },
  );
}
