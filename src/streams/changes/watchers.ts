/**
 * The watches of a program, and the flows of changes that feed them. All watches that begin with the next change share one flow. A watch
 * that resumes from given revisions needs a flow of its own, and so does each prefix while the node has no cluster.
 *
 * This object outlives the instance of its node. If the cluster removes the node, and the node joins again under a new id, the flows
 * continue at the revisions that they had reached.
 */
import { addAbortListener } from "../../foundation/base/abort-signal.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import type { ClusterId, ShardId } from "../../foundation/base/ids.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import type { Backlogs } from "../../foundation/scheduler/backlogs.ts";
import type { Change } from "../../storage/shard/change.ts";
import { PrefixIndex } from "./prefix-index.ts";
import type { PrefixSet } from "./prefix-set.ts";
import { type FeedCursor, WatchFeed } from "./watch-feed.ts";
import { WatchPace } from "./watch-pace.ts";
import { type Watch, type WatchOptions, type WatchPosition, WatchReader } from "./watch-reader.ts";
import { type ChangeSink, feedItem, isHidden, type Revisions } from "./watch-topic.ts";

/** The number of flows, multiplied by the number of shards, may not exceed this. */
const SHARD_SUBSCRIPTIONS_MAX = 1_000_000;

export interface ResumableFlow {
  readonly cursor: FeedCursor;
  /** Subscribes to the shards. The sink may be called from within this call. */
  connect(): void;
  /** Returns whether a watch that joins now would get no replay of earlier changes. */
  isCurrent(): boolean;
  /** Returns the revisions up to which all changes were delivered, or null while a merge holds some back and after the end. */
  position(): Revisions | null;
  end(): void;
}

/** The instance of a node, or a client, that follows the shards. */
export interface FlowProvider {
  readonly prefixes: PrefixSet;
  readonly shardCount: number;
  readonly clusterId: ClusterId | null;
  /** Creates a flow of the changes under `prefix`, or under all {@link prefixes} if it is null. */
  createFlow(prefix: string | null, from: Revisions, sink: ChangeSink, onStarted: () => void): ResumableFlow;
}

/** The feeds that one flow serves. */
interface FeedGroup {
  /** The prefix of the only feed, or null for the shared flow. */
  readonly prefix: string | null;
  readonly index: PrefixIndex<WatchFeed>;
  /** Each feed, with the function that removes its prefix from the prefix set. */
  readonly feeds: Map<WatchFeed, (() => void) | null>;
  from: Revisions;
  flow: ResumableFlow | null;
}

export class Watchers {
  /** The number of open watches. */
  open = 0;
  readonly #clock: Clock;
  readonly #pace: WatchPace;
  readonly #backlogs: Backlogs;
  readonly #groups = new Set<FeedGroup>();
  /** The feeds that a new watch without `from` may share, by prefix. */
  readonly #joinable = new Map<string, readonly [WatchFeed, FeedGroup]>();
  #shared: FeedGroup | null = null;
  /** The provider is null between two instances of the node. */
  #provider: FlowProvider | null;
  /** The cluster in which the suspended watches have got their revisions. */
  #clusterId: ClusterId | null = null;

  constructor(provider: FlowProvider, clock: Clock, isClient: boolean, backlogs: Backlogs) {
    this.#backlogs = backlogs;
    this.#provider = provider;
    this.#clock = clock;
    this.#pace = new WatchPace(clock, isClient);
  }

  get isSuspended(): boolean {
    return this.#provider === null;
  }

  /** Returns a watch that has ended already, with `error` or without one. */
  ended(from: WatchPosition, error: CremaError | null): Watch {
    const reader = new WatchReader(new WatchFeed(this.#backlogs), {
      clock: this.#clock,
      pace: this.#pace,
      from,
      reached: () => null,
      onEnd() {},
    });
    if (error === null) void reader.return();
    else reader.fail(error);
    return reader;
  }

  /** Begins a watch of `prefix`, which is a binary string. */
  watch(prefix: string, from: WatchPosition, { onLiveChange, signal }: WatchOptions): Watch {
    const { clusterId, ...revisions } = from;
    const shardCount = this.#provider?.shardCount ?? 1;
    const present = this.#provider?.clusterId ?? this.#clusterId;
    if (clusterId != null && clusterId !== present)
      return this.ended(
        from,
        laggedError(`the revisions belong to cluster ${clusterId}, and this is cluster ${present}`),
      );
    const isResumed = Object.keys(revisions).length > 0;
    const [feed, group] = isResumed
      ? [new WatchFeed(this.#backlogs, prefix), newGroup(prefix, revisions)]
      : this.#feedOf(prefix);
    if (!this.#groups.has(group) && this.#groups.size * shardCount >= SHARD_SUBSCRIPTIONS_MAX)
      return this.ended(
        from,
        new CremaError(
          "CREMA_BUSY",
          `too many watches: ${this.#groups.size} follow ${shardCount} shards each`,
          {
            retryable: true,
          },
        ),
      );
    const onEnd = (): void => {
      this.open--;
      forgetSignal();
      if (feed.readers.size === 0) this.#remove(feed, group);
    };
    const reached = (): Revisions | null => group.flow?.position() ?? null;
    const reader = new WatchReader(feed, {
      clock: this.#clock,
      pace: this.#pace,
      from,
      reached,
      onLiveChange,
      onEnd,
    });
    const forgetSignal = addAbortListener(signal, () => void reader.return());
    this.open++;
    if (group.feeds.has(feed)) return reader;
    if (!isResumed) this.#joinable.set(prefix, [feed, group]);
    if (group.prefix === null) this.#shared = group;
    this.#groups.add(group);
    group.index.add(prefix, feed);
    this.#register(feed, group);
    if (group.flow === null) this.#start(group);
    return reader;
  }

  /** Stops all flows, and keeps their watches open for {@link resume}. */
  suspend(cluster: ClusterId | null): void {
    if (this.#provider !== null) this.#clusterId = cluster;
    this.#provider = null;
    for (const group of this.#groups) {
      if (group.flow === null) continue;
      const position = group.flow.position();
      group.flow.end();
      group.flow = null;
      followFlow(group);
      if (position !== null) group.from = position;
      else this.#interrupt(group, laggedError("the node left its cluster during a merge"));
    }
  }

  /** Continues the flows through `provider`. If that belongs to another cluster, the watches that have revisions fail. */
  resume(provider: FlowProvider, cluster: ClusterId): void {
    const isSameCluster = cluster === this.#clusterId;
    if (!isSameCluster)
      for (const group of this.#groups)
        for (const feed of group.feeds.keys())
          if (feed.hasBegun || group.prefix === null || Object.keys(group.from).length > 0)
            feed.fail(laggedError("the node has joined another cluster"));
    this.#provider = provider;
    for (const group of this.#groups) {
      if (!isSameCluster) group.from = {};
      for (const feed of group.feeds.keys()) this.#register(feed, group);
      this.#start(group);
    }
  }

  /** Ends every watch without an error, after the changes that it has received. */
  finish(): void {
    for (const { feeds } of this.#groups) for (const feed of feeds.keys()) feed.finish();
  }

  fail(error: CremaError): void {
    for (const { feeds } of this.#groups) for (const feed of feeds.keys()) feed.fail(error);
  }

  #feedOf(prefix: string): readonly [WatchFeed, FeedGroup] {
    const existing = this.#joinable.get(prefix);
    if (existing?.[1].flow?.isCurrent() === true) return existing;
    const isShared = this.#provider?.clusterId != null;
    return [
      new WatchFeed(this.#backlogs, prefix),
      isShared ? (this.#shared ?? newGroup(null, {})) : newGroup(prefix, {}),
    ];
  }

  #register(feed: WatchFeed, group: FeedGroup): void {
    feed.clusterId = this.#provider?.clusterId ?? null;
    feed.follow(group.flow?.cursor ?? null);
    group.feeds.set(feed, group.prefix === null ? (this.#provider?.prefixes.add(feed) ?? null) : null);
  }

  #start(group: FeedGroup): void {
    const provider = this.#provider;
    if (provider === null) return;
    const sink: ChangeSink = {
      changed: (change, shard) => deliver(group.index, change, shard),
      resharded: (children) => {
        for (const { readers } of group.feeds.keys())
          for (const reader of readers) reader.resharded(children);
      },
      liveChanged: () => followFlow(group),
      ended: (error) => this.#interrupt(group, error),
    };
    group.flow = provider.createFlow(group.prefix, group.from, sink, () => {
      if (group.prefix === null) provider.prefixes.checkStarts();
      else for (const feed of group.feeds.keys()) feed.begin();
    });
    group.flow.connect();
    followFlow(group);
  }

  /** Handles the failure of a flow. A watch that has only just joined the shared flow has missed nothing, and gets a new one. */
  #interrupt(group: FeedGroup, error: CremaError): void {
    const mayRestart = group.prefix === null && error.code === "CREMA_WATCH_LAGGED";
    group.flow = null;
    group.from = {};
    for (const feed of group.feeds.keys()) if (feed.hasBegun || !mayRestart) feed.fail(error);
    if (mayRestart && [...group.feeds.keys()].some(({ hasBegun }) => !hasBegun)) this.#start(group);
  }

  #remove(feed: WatchFeed, group: FeedGroup): void {
    group.feeds.get(feed)?.();
    group.feeds.delete(feed);
    group.index.delete(feed.prefix, feed);
    if (this.#joinable.get(feed.prefix)?.[0] === feed) this.#joinable.delete(feed.prefix);
    if (group.feeds.size > 0) return;
    group.flow?.end();
    this.#groups.delete(group);
    if (group === this.#shared) this.#shared = null;
  }
}

function newGroup(prefix: string | null, from: Revisions): FeedGroup {
  return { prefix, from, index: new PrefixIndex(), feeds: new Map(), flow: null };
}

function followFlow({ feeds, flow }: FeedGroup): void {
  for (const feed of feeds.keys()) feed.follow(flow?.cursor ?? null);
}

function deliver(feeds: PrefixIndex<WatchFeed>, change: Change, shard: ShardId): void {
  if (isHidden(change)) return;
  const item = feedItem(shard, change);
  if (change.type === "clear") feeds.forEach((feed) => void feed.push(item));
  else feeds.forEachMatch(change.key, (feed) => feed.push(item));
}

function laggedError(message: string): CremaError {
  return new CremaError("CREMA_WATCH_LAGGED", message, { retryable: true });
}
