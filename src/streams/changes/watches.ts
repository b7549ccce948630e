/**
 * Reads the changes under a prefix at a {@link LogCursor}. Each shard is followed through this node's replica where there is one, else through
 * a replica elsewhere (WATCH frames over the link). If that source goes away or stalls, another takes over at the next revision.
 * `watchers.ts` connects the watches of a program to these flows.
 *
 * Invariant: per shard a watcher gets every matching change after its starting revision, in order of revision, once; or
 * the watch ends with CREMA_WATCH_LAGGED. The changes of a key keep their order over splits and merges.
 */

import { numberArgument, recordEntries } from "../../foundation/base/arguments.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { type ClusterId, type NodeId, type ShardId, shardId } from "../../foundation/base/ids.ts";
import { STALE_MS_MAX } from "../../foundation/base/staleness.ts";
import { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import { WireError } from "../../foundation/encoding/wire-error.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import type { Backlogs } from "../../foundation/scheduler/backlogs.ts";
import type { ShardMap } from "../../foundation/sharding/shard-map.ts";
import { parentOf } from "../../foundation/sharding/shard-tree.ts";
import type { Channel } from "../../network/transport/channel.ts";
import { FRAME_WATCH } from "../../network/transport/format/frame-types.ts";
import { checkOptions } from "../../requests/contracts/call-options.ts";
import { type CursorReader, type LogAdapter, LogCursor } from "../../requests/cursor/log-cursor.ts";
import type { ProgressChecks } from "../../requests/cursor/progress-checks.ts";
import { ReplicaRoutes } from "../../requests/cursor/replica-routes.ts";
import type { Replicas } from "../../requests/replica/shard-service.ts";
import { barredError } from "../../requests/routing/pending-request.ts";
import type { Change, KeyNote } from "../../storage/shard/change.ts";
import type { PastMerge } from "../../storage/shard/merge/merge-state.ts";
import { binaryFromText } from "../../storage/shard-codec/binary-text.ts";
import { PrefixIndex } from "./prefix-index.ts";
import { PrefixSet } from "./prefix-set.ts";
import { ServedWatches, type WatchScreen } from "./served-watches.ts";
import { SourcePositions } from "./source-positions.ts";
import {
  type EndReason,
  OP_ADD_PREFIX,
  OP_CANCEL,
  OP_CHANGE,
  OP_ENDED,
  OP_NOTE,
  OP_PREFIX_ADDED,
  OP_PROGRESS,
  OP_STARTED,
  OP_SUBSCRIBE,
  readChange,
  readEndReason,
  readSourceState,
  type SourceState,
  sourceStateOf,
} from "./watch-frames.ts";
import type { Watch, WatchOptions, WatchPosition } from "./watch-reader.ts";
import { canServeWatches, mayBeOutdated } from "./watch-source.ts";
import {
  type ChangeSink,
  childStart,
  type FlowSource,
  Follower,
  forked,
  lacksChild,
  lagged,
  markDelivered,
  markStarted,
  newChildren,
  type Revisions,
  startAt,
  type Topic,
} from "./watch-topic.ts";
import { type FlowProvider, type ResumableFlow, Watchers } from "./watchers.ts";

export type { ChangeSink, FlowSource } from "./watch-topic.ts";

/** For so many attempts, a new watch avoids replicas that may be outdated. */
const CHOOSY_TRIES = 12;
/** If one replica has refused a watch for good, the others have this long to accept it. */
const OTHER_REPLICAS_WAIT_MS = 2_000;
/** Attempts at replicas in the own zone, before all are tried. The first may only begin to dial. */
const ZONE_TRIES = 3;
/** Half of the changes that a replica keeps by default. */
const REPLAY_MAX = 512;

const WATCH_OPTIONS: Readonly<Record<keyof WatchOptions, true>> = Object.freeze({
  from: true,
  onLiveChange: true,
  signal: true,
});

export interface WatchDeps {
  readonly isClient?: boolean;
  readonly self: NodeId;
  readonly clock: Clock;
  readonly shards: Replicas;
  readonly progress: ProgressChecks;
  /** The bounds on the changes that wait for other processes, and for the readers in this one. */
  readonly backlogs: { readonly unsent: Backlogs; readonly unread: Backlogs };
  clusterId(): ClusterId | null;
  shardMap(): ShardMap;
  /** Is called when a replica has turned a watch away, so that {@link replicas} may be out of date. */
  refreshReplicas?(): void;
  /** Nodes that hold a replica, the likeliest first. */
  replicas(shard: ShardId): readonly NodeId[];
  /** Those of {@link replicas} that are in the zone of this node or client. Default: none. */
  zoneReplicas?(shard: ShardId): readonly NodeId[];
  channel(node: NodeId): Channel | null;
}

/** Every change under a prefix, of all shards, on its way to a sink. */
export interface ChangeFlow {
  /** Resolves when no change is missed any more, or the flow has ended. */
  readonly started: Promise<void>;
  /** A revision of `shard` up to which the sink was told everything; null: its changes come from nowhere now. */
  toldUpTo(shard: ShardId): Promise<number | null>;
  /** Returns whether `shard` is live, or without an argument whether all are. @see ChangeSink.liveChanged */
  isLive(shard?: ShardId): boolean;
  /** Returns whether the sink has all changes of `shard` that are older than the bound. Unlike {@link isLive}, it holds after a pause of this process. */
  isCurrent(shard: ShardId): boolean;
  end(): void;
}

export class Watches implements FlowProvider {
  readonly prefixes: PrefixSet;
  readonly #node: WatchDeps;
  readonly #served: ServedWatches;
  readonly #routes: ReplicaRoutes;
  /** The topic of {@link prefixes} is indexed under the empty prefix. */
  readonly #topics = new PrefixIndex<Topic>();
  #sharedTopic: Topic | null = null;
  #watchers: Watchers;
  /** The followers that have a replica elsewhere as their source, by link and id. */
  readonly #remote = new Map<Channel, Map<number, Follower>>();
  /** Questions how far sources have come. */
  readonly #positions = new SourcePositions();
  /** The last revision of each shard that this node's replica has passed to its topics, for any key. */
  readonly #toldRevisions: number[] = [];
  readonly #adapter: LogAdapter<Follower> = {
    gapWaitMs: OTHER_REPLICAS_WAIT_MS,
    choose: (follower, replicas) => this.#choose(follower, replicas),
    attach: (follower, node) =>
      node === this.#node.self ? this.#followLocal(follower) : this.#subscribe(follower, node),
    detach: (follower) => this.#detach(follower),
    lost: (follower) => this.#fail(follower.topic, follower.refusal ?? lagged(follower)),
  };
  #nextId = 1;
  #closed = false;
  #isHandingOver = false;
  #barred: string | CremaError | null = null;

  constructor(node: WatchDeps) {
    this.#node = node;
    this.#routes = new ReplicaRoutes({
      clock: node.clock,
      replicas: (shard) => {
        const remote = node.replicas(shard).filter((each) => each !== node.self);
        return canServeWatches(node.shards, shard) ? [node.self, ...remote] : remote;
      },
      movedAtMs: (peer) => (peer === node.self ? undefined : node.channel(peer)?.movedAtMs),
    });
    this.#watchers = new Watchers(this, node.clock, node.isClient === true, node.backlogs.unread);
    this.#served = new ServedWatches(node.shards, node.clock, node.backlogs.unsent);
    this.prefixes = new PrefixSet({
      clock: node.clock,
      nextId: () => this.#nextId++,
      sources: () => this.#sharedSources(),
    });
  }

  /** Ends every watch with `reason`, and refuses new watches with it. Passing null accepts watches again. */
  bar(reason: string | CremaError | null): void {
    this.#barred = reason;
    if (reason !== null) this.#failAll(barredError(reason, null));
  }

  /** Watches open on this node. */
  get open(): number {
    return this.#watchers.open;
  }

  get shardCount(): number {
    return this.#node.shardMap().count;
  }

  get clusterId(): ClusterId | null {
    return this.#node.clusterId();
  }

  watch(prefix: string, given: WatchOptions = {}): Watch {
    const options = checkOptions(given, WATCH_OPTIONS);
    const from = checkedPosition(options.from ?? {});
    if (options.onLiveChange != null && typeof options.onLiveChange !== "function")
      throw new TypeError("onLiveChange must be a function");
    const watchers = this.#watchers;
    if (options.signal?.aborted === true || (this.#closed && !this.#isHandingOver))
      return watchers.ended(from, null);
    if (this.#barred !== null) return watchers.ended(from, barredError(this.#barred, null));
    return watchers.watch(binaryFromText(prefix), from, options);
  }

  /** Keeps the program's watches open beyond {@link close}, for the next instance of this node. */
  suspend(cluster: ClusterId | null): void {
    this.#watchers.suspend(cluster);
    this.#isHandingOver = true;
  }

  /** Fails the suspended watches, because no further instance could be opened. */
  cancelSuspension(): void {
    this.#isHandingOver = false;
    this.close();
  }

  /** Takes over the suspended watches of the previous instance. They continue with {@link joined}. */
  adopt(previous: Watches): void {
    this.#watchers = previous.#watchers;
  }

  /** Is called with each cluster map that lists this node. */
  joined(cluster: ClusterId): void {
    if (this.#watchers.isSuspended && !this.#isHandingOver && !this.#closed)
      this.#watchers.resume(this, cluster);
  }

  createFlow(prefix: string | null, from: Revisions, sink: ChangeSink, onStarted: () => void): ResumableFlow {
    const topic = this.#newTopic({ prefix, from, sink, onStarted, isRestartable: false });
    return {
      connect: () => this.#start(topic),
      isCurrent: () => topic.followers.all().every(({ source, seen }) => source !== null || seen === null),
      cursor: topic.followers,
      position: () => this.#positionOf(topic),
      end: () => this.#drop(topic),
    };
  }

  /** Tells `sink` of every change of keys that begin with `prefix`, which is binary, but not of their values. Null: nothing is served now. */
  flowTo(sink: ChangeSink, prefix = ""): ChangeFlow | null {
    if (this.#closed || this.#barred !== null) return null;
    let onStarted = (): void => {};
    const started = new Promise<void>((resolve) => {
      onStarted = resolve;
    });
    const topic = this.#newTopic({ prefix, from: {}, sink, onStarted, isRestartable: true });
    this.#start(topic);
    return {
      started,
      toldUpTo: (shard) => this.#toldUpTo(topic, shard),
      isLive: (shard) =>
        (shard === undefined ? topic.followers : topic.followers.get(shard))?.isLive === true,
      isCurrent: (shard) => this.#isCurrent(topic.followers.get(shard)),
      end: () => this.#drop(topic),
    };
  }

  #isCurrent(follower: Follower | undefined): boolean {
    if (follower === undefined) return false;
    const { shards, clock } = this.#node;
    return follower.source === "local"
      ? shards.isCurrent(follower.shard)
      : clock.nowMs() - follower.confirmedAtMs < STALE_MS_MAX;
  }

  #positionOf({ followers, from, isEnded }: Topic): Revisions | null {
    if (isEnded) return null;
    const position: Record<number, number> = {};
    for (const { shard, seen, source, merges, tries } of followers.all()) {
      if (merges.length > 0) return null;
      // `from` may name merged children, which get a follower only once their parent has a source.
      if (seen === from[shard] && tries > 0) Object.assign(position, { ...from, ...position });
      if (seen !== null)
        position[shard] = Math.max(seen, source === "local" ? (this.#toldRevisions[shard] ?? 0) : 0);
    }
    return position;
  }

  #sharedSources(): ReadonlySet<Channel> | null {
    const topic = this.#sharedTopic;
    if (topic === null || topic.unstarted > 0) return null;
    const sources = new Set<Channel>();
    for (const { source, isAccepted } of topic.followers.all()) {
      if (!isAccepted) return null;
      if (source !== null && source !== "local") sources.add(source);
    }
    return sources;
  }

  async #toldUpTo({ followers, prefix }: Topic, shard: ShardId): Promise<number | null> {
    const source = followers.get(shard)?.source ?? null;
    if (source === null || followers.get(shard)?.merges.length !== 0) return null;
    if (source === "local") return this.#node.shards.machine(shard)?.cache.revision ?? null;
    return this.#positions.ask(source, this.#nextId++, shard, prefix ?? "");
  }

  /** Whether any watch needs the changes of this node's replicas. */
  get isListening(): boolean {
    return !this.#served.isEmpty || !this.#topics.isEmpty;
  }

  /** A change was applied on this node's replica of `shard`. */
  onLocalChange(shard: ShardId, change: Change): void {
    // Every write comes by here, mostly unwatched. Closures in this function would cost each of them an allocation.
    if (!this.#served.isEmpty) this.#served.onLocalChange(shard, change);
    if (!this.#topics.isEmpty) this.#tell(shard, change);
  }

  /** Something that is no change happened on this node's replica of `shard`. */
  onLocalNote(shard: ShardId, key: string, note: KeyNote): void {
    if (!this.#served.isEmpty) this.#served.onLocalNote(shard, key, note);
    if (this.#topics.isEmpty) return;
    this.#topics.forEachMatch(key, ({ followers, sink }) => {
      if (followers.get(shard)?.source === "local") sink.noted?.(key, note);
    });
  }

  #tell(shard: ShardId, change: Change): void {
    const tell = ({ followers }: Topic): void => {
      const follower = followers.get(shard);
      if (follower?.source === "local") this.#deliver(follower, change);
    };
    if (change.type === "clear") this.#topics.forEach(tell);
    else this.#topics.forEachMatch(change.key, tell);
    this.#toldRevisions[shard] = change.revision;
  }

  /** This node's replica of `shard` went away or was replaced by a snapshot: everybody looks for the next change anew. */
  onReplicaChanged(shard: ShardId): void {
    this.#topics.forEach((topic) => {
      const follower = topic.followers.get(shard);
      if (follower?.source === "local") topic.followers.move(follower);
    });
    // The next replica may be behind this one.
    this.#toldRevisions[shard] = 0;
    this.#served.onReplicaChanged(shard);
  }

  /** Moves the watchers of `shard` to other replicas as soon as the one on this node begins to leave its group. */
  onConfiguration(shard: ShardId): void {
    if (this.isListening && !canServeWatches(this.#node.shards, shard)) this.onReplicaChanged(shard);
  }

  /** This node's replica of `shard` may have split or merged. */
  onLayout(shard: ShardId): void {
    const cache = this.#node.shards.machine(shard)?.cache;
    if (cache === undefined) return;
    const state = sourceStateOf(cache);
    this.#served.onLayout(shard, state);
    this.#topics.forEach(({ followers }) => {
      const follower = followers.get(shard);
      if (follower?.source === "local") this.#reach(follower, state);
      if (state.halvings > 0) followers.retry();
    });
  }

  channelClosed(channel: Channel): void {
    this.#served.channelClosed(channel);
    this.#positions.channelClosed(channel);
    this.prefixes.channelClosed(channel);
    const followers = this.#remote.get(channel)?.values() ?? [];
    this.#remote.delete(channel);
    for (const follower of followers) follower.topic.followers.move(follower);
  }

  channelDrained(channel: Channel): void {
    this.#served.channelDrained(channel);
  }

  /** A WATCH frame from a peer. Throws `WireError` on damage. */
  onFrame(channel: Channel, body: Uint8Array): void {
    const reader = new ByteReader(body);
    const operation = reader.u8();
    const id = reader.varint();
    switch (operation) {
      case OP_SUBSCRIBE:
        this.#served.subscribe(channel, id, reader);
        break;
      case OP_ADD_PREFIX:
        this.#served.addPrefix(channel, id, reader);
        break;
      case OP_PREFIX_ADDED:
        this.prefixes.confirmed(channel, id);
        break;
      case OP_PROGRESS:
        this.#onProgress(channel, reader);
        break;
      case OP_CANCEL:
        this.#served.cancel(channel, id);
        break;
      case OP_STARTED:
      case OP_CHANGE:
      case OP_ENDED:
      case OP_NOTE:
        this.#fromSource(channel, operation, id, reader);
        break;
      default:
        throw new WireError("unknown watch operation", 0);
    }
  }

  /** As {@link onFrame} for a client that has logged in as a user. It can only be a watcher, never a source. */
  onUserFrame(channel: Channel, body: Uint8Array, screen: WatchScreen): void {
    const reader = new ByteReader(body);
    const [operation, id] = [reader.u8(), reader.varint()];
    if (operation === OP_SUBSCRIBE) this.#served.subscribe(channel, id, reader, screen);
    else if (operation === OP_ADD_PREFIX) this.#served.addPrefix(channel, id, reader, screen);
    else if (operation === OP_CANCEL) this.#served.cancel(channel, id);
    else throw new WireError(`watch operation ${operation} is for members only`, 0);
  }

  /** A link to `node` is up: shards without a source may have one there. */
  linkUp(): void {
    this.#topics.forEach(({ followers }) => void followers.retry());
  }

  /** Ends every watch as its program wants it: with what has come, and without an error. */
  finish(): void {
    this.#watchers.finish();
    this.#failTopics(closedError());
  }

  close(error = closedError()): void {
    this.#closed = true;
    this.#served.close();
    this.#failAll(error);
    this.prefixes.close();
  }

  #failAll(error: CremaError): void {
    if (!this.#isHandingOver) this.#watchers.fail(error);
    this.#failTopics(error);
  }

  #failTopics(error: CremaError): void {
    const topics: Topic[] = [];
    this.#topics.forEach((topic) => void topics.push(topic));
    for (const topic of topics) this.#fail(topic, error);
  }

  #fail(topic: Topic, error: CremaError): void {
    if (topic.isEnded) return;
    this.#drop(topic);
    topic.sink.ended(error);
  }

  #newTopic(given: Pick<Topic, "prefix" | "from" | "sink" | "onStarted" | "isRestartable">): Topic {
    const { ids, layout } = this.#node.shardMap();
    const { halvings = 0 } = layout;
    const { from } = given;
    const followers = new LogCursor(this.#node.clock, this.#routes, this.#adapter);
    const isUnverified = ids.some((shard) => from[shard] !== undefined);
    const unstarted = Number(isUnverified);
    const topic: Topic = { ...given, halvings, followers, unstarted, isUnverified, isEnded: false };
    // Whether a child that `from` omits has changed since is known only to its parent.
    const deferred = new Set<ShardId | null>();
    for (const shard of ids) {
      const parent = parentOf(shard, layout.foundingShards ?? layout.shardCount);
      if (
        from[shard] === undefined &&
        parent !== null &&
        (from[parent] !== undefined || deferred.has(parent))
      )
        deferred.add(shard);
    }
    for (const shard of ids) {
      const seen = from[shard] ?? null;
      if (!deferred.has(shard))
        followers.add(new Follower(topic, shard, seen, seen === null || deferred.size > 0));
    }
    return topic;
  }

  #start(topic: Topic): void {
    this.#topics.add(topic.prefix ?? "", topic);
    if (topic.prefix === null) this.#sharedTopic = topic;
    topic.followers.expectProgress(this.#node.progress, this.#readerOf(topic));
    for (const follower of topic.followers.all()) topic.followers.connect(follower);
  }

  #readerOf(topic: Topic): CursorReader<Follower> {
    return {
      replayMax: topic.isRestartable ? Number.POSITIVE_INFINITY : REPLAY_MAX,
      positionOf: ({ revision }) => revision,
      delivered: (follower) => this.#delivered(follower),
      forked: (follower) => this.#fail(topic, forked(follower)),
      liveChanged: () => topic.sink.liveChanged?.(),
      checked: () => {
        if (!topic.isUnverified) return;
        topic.isUnverified = false;
        if (--topic.unstarted === 0) topic.onStarted();
      },
    };
  }

  #delivered(follower: Follower): number | null {
    const { shard, source, seen, merges } = follower;
    if (seen === null || merges.length > 0) return null;
    if (source === "local") return Math.max(seen, this.#node.shards.machine(shard)?.cache.revision ?? 0);
    return seen;
  }

  #detach(follower: Follower): void {
    const { topic, shard, id, source } = follower;
    if (source === null) return;
    if (source === "local") follower.seen = Math.max(follower.seen ?? 0, this.#toldRevisions[shard] ?? 0);
    else if (this.#remote.get(source)?.delete(id) === true) this.#cancel(source, id);
    follower.source = null;
    follower.isAccepted = false;
    if (!topic.followers.has(follower)) return;
    topic.sink.sourceChanged?.(shard, "nowhere");
    this.#node.refreshReplicas?.();
  }

  /** Prefers the replica on this node, and then those in its zone. */
  #choose(follower: Follower, replicas: readonly NodeId[]): readonly NodeId[] {
    const { shard, tries } = follower;
    const { self, shards } = this.#node;
    const others = replicas.filter((node) => node !== self);
    const mayAvoidSelf = isChoosy(follower) && others.length > 0;
    if (replicas.includes(self) && !(mayAvoidSelf && mayBeOutdated(shards, shard))) return [self];
    const inZone = tries < ZONE_TRIES ? (this.#node.zoneReplicas?.(shard) ?? []) : [];
    const near = inZone.filter((node) => others.includes(node));
    return near.length > 0 ? near : others;
  }

  /** Returns false if this node's replica cannot serve `follower` yet. */
  #followLocal(follower: Follower): boolean {
    const cache = this.#node.shards.machine(follower.shard)?.cache;
    if (cache === undefined) return false;
    const state = sourceStateOf(cache);
    if (lacksChild(follower, state)) return false;
    const missed = follower.seen === null ? [] : cache.changesSince(follower.seen);
    if (missed === "compacted") {
      this.#refused(follower, lagged(follower));
      return true;
    }
    follower.source = "local";
    this.#learnMerges(follower, state);
    for (const change of missed) this.#deliver(follower, change);
    this.#reach(follower, state);
    this.#accepted(follower, "here");
    return true;
  }

  /** Returns false if the link is down or full. */
  #subscribe(follower: Follower, node: NodeId): boolean {
    const { shard, seen, topic } = follower;
    const channel = this.#node.channel(node);
    if (channel === null) return false;
    const followers = this.#remote.get(channel) ?? new Map<number, Follower>();
    const writer =
      topic.prefix !== null || this.prefixes.sendTo(channel) ? channel.beginFrame(FRAME_WATCH) : null;
    if (writer === null) return false;
    follower.id = this.#nextId++;
    writer.u8(OP_SUBSCRIBE);
    writer.varint(follower.id);
    writer.varint(shard);
    writer.latin1(topic.prefix ?? "");
    writer.varint(seen === null ? 0 : seen + 1);
    writer.bool(topic.sink.noted !== undefined);
    writer.bool(topic.prefix === null);
    writer.bool(isChoosy(follower));
    if (topic.isRestartable && topic.sink.noted === undefined) writer.bool(true);
    channel.endFrame();
    follower.source = channel;
    this.#remote.set(channel, followers.set(follower.id, follower));
    return true;
  }

  #accepted(follower: Follower, source: FlowSource): void {
    follower.isAccepted = true;
    follower.served();
    follower.refusal = null;
    follower.topic.sink.sourceChanged?.(follower.shard, source);
    this.prefixes.checkStarts();
  }

  /** Handles a replica that cannot serve `follower`, now or later. The watch fails with `error` unless another replica can. */
  #refused(follower: Follower, error: CremaError): void {
    const { topic } = follower;
    follower.refusal ??= error;
    if (topic.isRestartable || error.code === "CREMA_NOT_ALLOWED") this.#fail(topic, error);
    else topic.followers.lacks(follower);
  }

  #fromSource(channel: Channel, operation: number, id: number, reader: ByteReader): void {
    const tells = operation === OP_CHANGE || operation === OP_NOTE;
    if (!tells && this.#positions.answered(id, operation === OP_STARTED, reader)) {
      this.#cancel(channel, id);
      return;
    }
    const follower = this.#remote.get(channel)?.get(id);
    if (operation === OP_ENDED) this.#onEnded(channel, id, readEndReason(reader));
    // A subscription is unknown if the link was full when its watch ended here.
    else if (follower === undefined) this.#cancel(channel, id);
    else if (operation === OP_STARTED) this.#onStarted(follower, readSourceState(reader));
    else if (operation === OP_CHANGE) this.#deliver(follower, readChange(reader));
    else follower.topic.sink.noted?.(reader.latin1(), reader.latin1());
  }

  #onStarted(follower: Follower, state: SourceState): void {
    if (lacksChild(follower, state)) {
      follower.topic.followers.failed(follower);
      return;
    }
    this.#reach(follower, state);
    this.#accepted(follower, "elsewhere");
  }

  #onEnded(channel: Channel, id: number, reason: EndReason): void {
    const error = typeof reason === "string" ? null : refusalError(reason);
    const follower = this.#remote.get(channel)?.get(id);
    if (follower === undefined) {
      this.prefixes.refused(channel, id, error);
      return;
    }
    this.#remote.get(channel)?.delete(id);
    this.#detach(follower);
    if (reason === "retry") follower.topic.followers.failed(follower);
    else this.#refused(follower, error ?? lagged(follower));
  }

  #onProgress(channel: Channel, reader: ByteReader): void {
    const revisions = new Map<number, number>();
    while (reader.remaining > 0) revisions.set(reader.varint(), reader.varint());
    for (const follower of this.#remote.get(channel)?.values() ?? [])
      if (follower.isAccepted)
        follower.seen = Math.max(follower.seen ?? 0, revisions.get(follower.shard) ?? 0);
  }

  /** `follower` has had everything up to the revision of `state`. It hands the keys that its shard has split off by then to new followers. */
  #reach(follower: Follower, state: SourceState): void {
    const { revision, splits } = state;
    this.#learnMerges(follower, state);
    follower.seen = Math.max(follower.seen ?? 0, revision);
    this.#followChildren(follower, revision, splits);
    if (state.halvings > 0) follower.topic.followers.completeMerges();
  }

  #followChildren(follower: Follower, revision: number, splits: SourceState["splits"]): void {
    const { topic, shard: parent } = follower;
    follower.splitsAhead = splits.filter((split) => split.revision > revision);
    topic.followers.inOrder(follower, revision, () => {
      const children = newChildren(follower, revision, splits).map(([child, seen]) =>
        topic.followers.add(new Follower(topic, child, seen, follower.isUnstarted), follower),
      );
      startAt(follower, revision);
      const starts = children.flatMap(({ shard: child, from }) =>
        from === null ? [] : { parent, child, revision: from },
      );
      if (children.length > 0) topic.sink.resharded?.(starts);
      for (const child of children) topic.followers.connect(child);
    });
  }

  #learnMerges(follower: Follower, { revision, merges }: SourceState): void {
    for (const merge of merges) {
      if (merge.halvings <= follower.halvings) continue;
      follower.halvings = merge.halvings;
      const child = shardId(follower.shard + merge.shardCount);
      const endChild = (): boolean => this.#endChild(follower, child, merge);
      if (merge.revision < (follower.from ?? revision)) this.#dropChild(follower, merge);
      else follower.topic.followers.merged(follower, { child, position: merge.revision, endChild });
    }
  }

  /** Drops the child `shard` and returns true if it has delivered all its changes. Otherwise makes sure that it is followed. */
  #endChild(parent: Follower, shard: ShardId, merge: PastMerge): boolean {
    const { topic } = parent;
    const child = topic.followers.get(shard);
    const seen = child === undefined ? childStart(parent, merge) : child.seen;
    if (seen !== null && (seen < merge.childRevision || child?.merges[0] !== undefined)) {
      if (child === undefined)
        topic.followers.connect(topic.followers.add(new Follower(topic, shard, seen, false), parent));
      return false;
    }
    this.#dropChild(parent, merge);
    topic.sink.resharded?.(null);
    return true;
  }

  /** Ends the followers of the shards that `merge` has absorbed. Those of a later split have higher revisions. */
  #dropChild({ topic, shard }: Follower, { shardCount, childRevision }: PastMerge): void {
    if ((topic.followers.get(shard + shardCount)?.seen ?? 0) > childRevision) return;
    for (const follower of topic.followers.all()) {
      const isAbsorbed = follower.shard % (2 * shardCount) === shard + shardCount;
      if (!isAbsorbed || (follower.seen ?? 0) > childRevision) continue;
      topic.followers.delete(follower.shard);
      markStarted(follower);
      this.prefixes.checkStarts();
    }
  }

  #deliver(follower: Follower, change: Change): void {
    const { topic, shard } = follower;
    if (!markDelivered(follower, change) || topic.isEnded) return;
    // A position beyond a split must include the child, also in the middle of a replay.
    if (follower.splitsAhead.length > 0 && follower.source !== "local")
      this.#followChildren(follower, change.revision - 1, follower.splitsAhead);
    const matches =
      topic.prefix === null ? this.prefixes.matches(change.key) : change.key.startsWith(topic.prefix);
    if (!matches && change.type !== "clear") return;
    const bytes = change.key.length + (change.value?.length ?? 0);
    topic.followers.inOrder(follower, change.revision, () => topic.sink.changed(change, shard), bytes);
  }

  #drop(topic: Topic): void {
    if (topic.isEnded) return;
    topic.isEnded = true;
    topic.followers.close();
    this.#topics.delete(topic.prefix ?? "", topic);
    if (topic === this.#sharedTopic) this.#sharedTopic = null;
    if (topic.isRestartable) topic.onStarted();
  }

  #cancel(source: Channel, id: number): void {
    const writer = source.beginFrame(FRAME_WATCH);
    if (writer === null) return; // a full link: the next change is answered by this again
    writer.u8(OP_CANCEL);
    writer.varint(id);
    source.endFrame();
  }
}

/** Returns whether `follower` avoids replicas that may be outdated. */
function isChoosy({ topic, seen, tries }: Follower): boolean {
  return !topic.isRestartable && seen === null && tries < CHOOSY_TRIES;
}

function checkedPosition(from: WatchPosition): WatchPosition {
  const { clusterId } = from;
  if (clusterId != null && typeof clusterId !== "string") throw new TypeError("clusterId must be a string");
  const revisions: Record<number, number> = {};
  for (const [shard, given] of recordEntries<number | null | undefined>("from", from as Revisions)) {
    if (given === undefined || given === null || shard === "clusterId") continue;
    const revision = numberArgument(`the revision of shard ${shard}`, given);
    if (!Number.isSafeInteger(revision) || revision < 0)
      throw new RangeError(`the revision of shard ${shard} must be an integer >= 0, got ${revision}`);
    revisions[numberArgument("a shard in from", shard)] = revision;
  }
  return clusterId == null ? revisions : { ...revisions, clusterId };
}

function closedError(): CremaError {
  return new CremaError("CREMA_CLOSED", "the node closed during the watch");
}

function refusalError({ code, message }: Exclude<EndReason, string>): CremaError {
  return new CremaError(code, message, { retryable: code === "CREMA_BUSY" });
}
