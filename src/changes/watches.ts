/**
 * Watching a prefix over all shards. Each shard is followed through this node's replica where there is one, else through
 * a replica elsewhere (WATCH frames over the link); when the source goes away another takes over at the next revision.
 * Watchers of one prefix that want what comes next share all of this.
 *
 * Invariant: per shard a watcher gets every matching change after its starting revision, in order of revision, once; or
 * the watch ends with CREMA_WATCH_LAGGED. The changes of a key keep their order over splits and merges.
 */
import { CremaError } from "../base/errors.ts";
import { type NodeId, type ShardId, shardId } from "../base/ids.ts";
import { checkOptions, SHARED_OPTIONS } from "../contracts/call-options.ts";
import type { ShardMap } from "../placement/shard-map.ts";
import { parentOf } from "../placement/shard-tree.ts";
import type { Clock, Timer } from "../ports/clock.ts";
import type { Replicas } from "../replica/shard-service.ts";
import { barredError } from "../routing/pending-request.ts";
import type { Change, KeyNote } from "../shard/change.ts";
import type { PastMerge } from "../shard/merge/merge-state.ts";
import type { Channel } from "../transport/channel.ts";
import { binaryFromText } from "../wire/binary-text.ts";
import { ByteReader } from "../wire/byte-reader.ts";
import { FRAME_WATCH } from "../wire/frame-types.ts";
import { WireError } from "../wire/wire-error.ts";
import { MergeGate } from "./merge-gate.ts";
import { PrefixIndex } from "./prefix-index.ts";
import { ServedWatches, type WatchScreen } from "./served-watches.ts";
import { SourcePositions } from "./source-positions.ts";
import { type WatchChange, WatchFeed } from "./watch-feed.ts";
import {
  OP_CANCEL,
  OP_CHANGE,
  OP_ENDED,
  OP_NOTE,
  OP_STARTED,
  OP_SUBSCRIBE,
  readChange,
  readSourceState,
  type SourceState,
  sourceStateOf,
} from "./watch-frames.ts";
import { WatchPace } from "./watch-pace.ts";
import { type Watch, type WatchOptions, WatchReader } from "./watch-reader.ts";
import {
  addFollower,
  type ChangeSink,
  childStart,
  type Follower,
  isHidden,
  isNews,
  lacksChild,
  lagged,
  loseSource,
  markStarted,
  newChildren,
  startAt,
  type Topic,
  watchChange,
} from "./watch-topic.ts";

export type { ChangeSink, FlowSource } from "./watch-topic.ts";

/** How often a shard without a source is tried again. */
const RETRY_MS = 200;
/** Attempts at replicas in the own zone, before all are tried. The first may only begin to dial. */
const ZONE_TRIES = 3;
/** A child that no replica has served for so long after its merge is gone. */
const MERGED_CHILD_WAIT_MS = 5_000;
const DENIAL_BYTES_MAX = 4_096;

const WATCH_OPTIONS: Readonly<Record<keyof WatchOptions, true>> = Object.freeze({ from: true, signal: true });

export interface WatchDeps {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly shards: Replicas;
  shardMap(): ShardMap;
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
  end(): void;
}

export class Watches {
  readonly #node: WatchDeps;
  readonly #pace: WatchPace;
  readonly #served: ServedWatches;
  readonly #topics = new PrefixIndex<Topic>();
  /** Topics that watchers who want what comes next may join, by prefix. */
  readonly #shared = new Map<string, Topic>();
  /** Those that follow a replica elsewhere, by id. */
  readonly #remote = new Map<number, Follower>();
  /** Questions how far sources have come. */
  readonly #positions = new SourcePositions();
  /** By shard: the last revision that this node's replica has told its topics, whatever its key. */
  readonly #toldRevisions: number[] = [];
  #nextId = 1;
  #open = 0;
  #retryTimer: Timer | null = null;
  #closed = false;
  #barred: string | CremaError | null = null;

  constructor(node: WatchDeps) {
    this.#node = node;
    this.#pace = new WatchPace(node.clock);
    this.#served = new ServedWatches(node.shards);
  }

  /** Ends every watch with `reason`, and tells the same to whoever begins one; null: serves again. */
  bar(reason: string | CremaError | null): void {
    this.#barred = reason;
    if (reason !== null) this.#failAll(barredError(reason, null));
  }

  /** Watches open on this node. */
  get open(): number {
    return this.#open;
  }

  watch(prefix: string, options: WatchOptions = {}): Watch {
    checkOptions(options, WATCH_OPTIONS, SHARED_OPTIONS);
    const { from, signal } = options;
    const ended = signal?.aborted === true || this.#closed;
    if (ended || this.#barred !== null) {
      const reader = new WatchReader(new WatchFeed(), this.#pace, () => {});
      if (ended || this.#barred === null) void reader.return();
      else reader.fail(barredError(this.#barred, null));
      return reader;
    }
    const binary = binaryFromText(prefix);
    const joined = from === undefined ? this.#joinable(binary) : null;
    const topic = joined ?? this.#newTopic(binary, from ?? {});
    const onAbort = (): void => void reader.return();
    const reader = new WatchReader(topic.feed, this.#pace, () => {
      this.#open--;
      signal?.removeEventListener("abort", onAbort);
      if (topic.feed.readers.size === 0) this.#drop(topic);
    });
    this.#open++;
    signal?.addEventListener("abort", onAbort);
    if (joined === null) {
      if (from === undefined) this.#shared.set(binary, topic);
      this.#topics.add(binary, topic);
      for (const follower of Object.values(topic.followers)) this.#connect(follower);
    }
    return reader;
  }

  /** Tells `sink` of every change of keys that begin with `prefix`, which is binary; null: nothing is served now. */
  flowTo(sink: ChangeSink, prefix = ""): ChangeFlow | null {
    if (this.#closed || this.#barred !== null) return null;
    const topic = this.#newTopic(prefix, {}, sink);
    const end = (): void => {
      topic.feed.leave(reader);
      this.#drop(topic);
    };
    const fail = (): void => {
      end();
      sink.ended();
    };
    const reader = { readNumber: Number.POSITIVE_INFINITY, readOn: () => {}, fail, finish: fail };
    topic.feed.readers.add(reader);
    this.#topics.add(prefix, topic);
    for (const follower of Object.values(topic.followers)) this.#connect(follower);
    return { started: topic.feed.started, toldUpTo: (shard) => this.#toldUpTo(topic, shard), end };
  }

  async #toldUpTo({ followers, prefix }: Topic, shard: ShardId): Promise<number | null> {
    const source = followers[shard]?.source ?? null;
    if (source === null || followers[shard]?.gate?.awaited !== undefined) return null;
    if (source === "local") return this.#node.shards.machine(shard)?.cache.revision ?? null;
    return this.#positions.ask(source, this.#nextId++, shard, prefix);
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
      if (followers[shard]?.source === "local") sink?.noted?.(key, note);
    });
  }

  #tell(shard: ShardId, change: Change): void {
    let told: WatchChange | null = null;
    const tell = (topic: Topic): void => {
      const follower = topic.followers[shard];
      if (follower?.source !== "local") return;
      if (follower.gate?.awaited !== undefined) {
        this.#deliver(follower, change);
        return;
      }
      if (!isNews(follower, change)) return;
      if (topic.sink !== null) {
        topic.sink.changed(change, shard);
        return;
      }
      if (isHidden(change)) return;
      told ??= watchChange(shard, change);
      topic.feed.push(told);
    };
    if (change.type === "clear") this.#topics.forEach(tell);
    else this.#topics.forEachMatch(change.key, tell);
    this.#toldRevisions[shard] = change.revision;
  }

  /** This node's replica of `shard` went away or was replaced by a snapshot: everybody looks for the next change anew. */
  onReplicaChanged(shard: ShardId): void {
    const told = this.#toldRevisions[shard] ?? 0;
    // The next replica may be behind this one.
    this.#toldRevisions[shard] = 0;
    this.#topics.forEach((topic) => {
      const follower = topic.followers[shard];
      if (follower?.source !== "local") return;
      loseSource(follower);
      follower.seen = Math.max(follower.seen ?? 0, told);
      this.#connect(follower);
    });
    this.#served.onReplicaChanged(shard);
  }

  /** This node's replica of `shard` may have split or merged. */
  onLayout(shard: ShardId): void {
    const cache = this.#node.shards.machine(shard)?.cache;
    if (cache === undefined) return;
    const state = sourceStateOf(cache);
    this.#served.onLayout(shard, state);
    this.#topics.forEach(({ followers }) => {
      const follower = followers[shard];
      if (follower?.source === "local") this.#reach(follower, state);
    });
    if (state.halvings > 0 && this.#retryTimer !== null) this.#retry();
  }

  channelClosed(channel: Channel): void {
    this.#served.channelClosed(channel);
    this.#positions.channelClosed(channel);
    for (const follower of [...this.#remote.values()]) {
      if (follower.source !== channel) continue;
      loseSource(follower);
      this.#connect(follower);
    }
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
    else if (operation === OP_CANCEL) this.#served.cancel(channel, id);
    else throw new WireError(`watch operation ${operation} is for members only`, 0);
  }

  /** A link to `node` is up: shards without a source may have one there. */
  linkUp(): void {
    if (this.#retryTimer !== null) this.#retry();
  }

  /** Ends every watch as its program wants it: with what has come, and without an error. */
  finish(): void {
    this.#topics.forEach(({ feed }) => void feed.finish());
  }

  close(error = new CremaError("CREMA_CLOSED", "the node closed during the watch")): void {
    this.#closed = true;
    this.#retryTimer?.cancel();
    this.#failAll(error);
  }

  #failAll(error: CremaError): void {
    this.#topics.forEach(({ feed }) => void feed.fail(error));
  }

  /** The topic of `prefix` if who joins it now is told what comes next, and nothing that was missed before. */
  #joinable(prefix: string): Topic | null {
    const topic = this.#shared.get(prefix);
    return topic?.followers.every(({ source, seen }) => source !== null || seen === null) ? topic : null;
  }

  #newTopic(prefix: string, from: Readonly<Record<number, number>>, sink: ChangeSink | null = null): Topic {
    const { ids, layout } = this.#node.shardMap();
    const { halvings = 0 } = layout;
    const topic: Topic = { prefix, feed: new WatchFeed(), sink, from, halvings, followers: [], unstarted: 0 };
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
        addFollower(topic, this.#nextId++, shard, seen, seen === null || deferred.size > 0);
    }
    if (topic.unstarted === 0) topic.feed.begin();
    return topic;
  }

  #connect(follower: Follower): void {
    const { topic } = follower;
    // An earlier shard may have ended the watch, or have absorbed this one.
    if (topic.feed.readers.size === 0 || topic.followers[follower.shard] !== follower) return;
    const machine = this.#node.shards.machine(follower.shard);
    const state = machine === undefined ? null : sourceStateOf(machine.cache);
    if (machine !== undefined && state !== null && this.#node.shards.canReadLocally(follower.shard)) {
      if (lacksChild(follower, state)) {
        this.#armRetry();
        return;
      }
      const missed = follower.seen === null ? [] : machine.cache.changesSince(follower.seen);
      if (missed === "compacted") {
        topic.feed.fail(lagged(follower));
        return;
      }
      this.#remote.delete(follower.id);
      follower.source = "local";
      this.#learnMerges(follower, state);
      for (const change of missed) this.#deliver(follower, change);
      this.#reach(follower, state);
      topic.sink?.sourceChanged?.(follower.shard, "here");
      return;
    }
    const isOther = (node: NodeId): boolean => node !== this.#node.self;
    const near = (this.#node.zoneReplicas?.(follower.shard) ?? []).filter(isOther);
    const replicas =
      near.length > 0 && follower.tries < ZONE_TRIES
        ? near
        : this.#node.replicas(follower.shard).filter(isOther);
    const node = replicas[follower.tries++ % Math.max(1, replicas.length)];
    const channel = node === undefined ? null : this.#node.channel(node);
    const writer = channel?.beginFrame(FRAME_WATCH) ?? null;
    if (channel === null || writer === null) {
      this.#armRetry();
      return;
    }
    writer.u8(OP_SUBSCRIBE);
    writer.varint(follower.id);
    writer.varint(follower.shard);
    writer.latin1(topic.prefix);
    writer.varint(follower.seen === null ? 0 : follower.seen + 1);
    writer.bool(topic.sink?.noted !== undefined);
    channel.endFrame();
    follower.source = channel;
    this.#remote.set(follower.id, follower);
  }

  #fromSource(channel: Channel, operation: number, id: number, reader: ByteReader): void {
    const tells = operation === OP_CHANGE || operation === OP_NOTE;
    if (!tells && this.#positions.answered(id, operation === OP_STARTED, reader)) {
      this.#cancel(channel, id);
      return;
    }
    const follower = this.#remote.get(id);
    if (follower?.source !== channel) {
      // The link was full when the watch ended here.
      if (tells) this.#cancel(channel, id);
      return;
    }
    if (operation === OP_STARTED) {
      const state = readSourceState(reader);
      if (lacksChild(follower, state)) {
        this.#cancel(channel, id);
        follower.source = null;
        this.#armRetry();
        return;
      }
      this.#reach(follower, state);
      follower.tries = 0;
      follower.topic.sink?.sourceChanged?.(follower.shard, "elsewhere");
    } else if (operation === OP_CHANGE) {
      this.#deliver(follower, readChange(reader));
    } else if (operation === OP_NOTE) {
      follower.topic.sink?.noted?.(reader.latin1(), reader.latin1());
    } else {
      loseSource(follower);
      const { feed } = follower.topic;
      if (!reader.bool()) this.#armRetry();
      else if (reader.remaining === 0) feed.fail(lagged(follower));
      else feed.fail(new CremaError("CREMA_NOT_ALLOWED", reader.utf8(DENIAL_BYTES_MAX)));
    }
  }

  /** `follower` has had everything up to the revision of `state`. It hands the keys that its shard has split off by then to new followers. */
  #reach(follower: Follower, state: SourceState): void {
    const { topic, shard } = follower;
    const { revision, splits } = state;
    this.#learnMerges(follower, state);
    follower.seen = Math.max(follower.seen ?? 0, revision);
    this.#inOrder(follower, revision, () => {
      const children = newChildren(follower, revision, splits).map(([child, seen]) =>
        addFollower(topic, this.#nextId++, child, seen, follower.isUnstarted),
      );
      startAt(follower, revision);
      if (children.length > 0) topic.sink?.resharded?.(shard);
      for (const child of children) this.#connect(child);
    });
    if (state.halvings > 0) for (const each of Object.values(topic.followers)) this.#completeMerges(each);
  }

  #learnMerges(follower: Follower, { revision, merges }: SourceState): void {
    if (merges.length === 0) return;
    follower.gate ??= new MergeGate();
    const earlier = follower.gate.learn(merges, follower.from ?? revision, this.#node.clock.nowMs());
    for (const merge of earlier) this.#dropChild(follower, merge);
  }

  /** Lets `parent` go on past each merge whose child has delivered all its changes. */
  #completeMerges(parent: Follower): void {
    const { topic, gate } = parent;
    for (let merge = gate?.awaited; gate !== null && merge !== undefined; merge = gate.awaited) {
      const shard = shardId(parent.shard + merge.shardCount);
      const child = topic.followers[shard];
      const seen = child === undefined ? childStart(parent, merge) : child.seen;
      const isComplete = seen === null || (seen >= merge.childRevision && child?.gate?.awaited === undefined);
      if (!isComplete) {
        if (child === undefined) this.#connect(addFollower(topic, this.#nextId++, shard, seen, false));
        return;
      }
      this.#dropChild(parent, merge);
      topic.sink?.resharded?.(parent.shard);
      gate.open();
    }
  }

  /** Ends the followers of the shards that `merge` has absorbed. Those of a later split have higher revisions. */
  #dropChild({ topic, shard }: Follower, { shardCount, childRevision }: PastMerge): void {
    if ((topic.followers[shard + shardCount]?.seen ?? 0) > childRevision) return;
    for (const follower of Object.values(topic.followers)) {
      const isAbsorbed = follower.shard % (2 * shardCount) === shard + shardCount;
      if (!isAbsorbed || (follower.seen ?? 0) > childRevision) continue;
      delete topic.followers[follower.shard];
      this.#disconnect(follower);
      markStarted(follower);
    }
  }

  #inOrder(follower: Follower, revision: number, run: () => void): void {
    if (follower.gate === null) run();
    else follower.gate.pass(revision, run);
    if (follower.gate?.isFull === true) follower.topic.feed.fail(lagged(follower));
  }

  #deliver(follower: Follower, change: Change): void {
    const { topic, shard } = follower;
    if (!isNews(follower, change)) return;
    if (change.type !== "clear" && !change.key.startsWith(topic.prefix)) return;
    this.#inOrder(follower, change.revision, () => {
      if (topic.sink !== null) topic.sink.changed(change, shard);
      else if (!isHidden(change)) topic.feed.push(watchChange(shard, change));
    });
  }

  #drop(topic: Topic): void {
    this.#topics.delete(topic.prefix, topic);
    if (this.#shared.get(topic.prefix) === topic) this.#shared.delete(topic.prefix);
    for (const follower of Object.values(topic.followers)) this.#disconnect(follower);
  }

  #disconnect({ id, source }: Follower): void {
    this.#remote.delete(id);
    if (source !== null && source !== "local") this.#cancel(source, id);
  }

  #cancel(source: Channel, id: number): void {
    const writer = source.beginFrame(FRAME_WATCH);
    if (writer === null) return; // a full link: the next change is answered by this again
    writer.u8(OP_CANCEL);
    writer.varint(id);
    source.endFrame();
  }

  #armRetry(): void {
    if (this.#retryTimer !== null || this.#closed) return;
    this.#retryTimer = this.#node.clock.setTimer(RETRY_MS, () => this.#retry());
  }

  #retry(): void {
    this.#retryTimer?.cancel();
    this.#retryTimer = null;
    const lateMs = this.#node.clock.nowMs() - MERGED_CHILD_WAIT_MS;
    this.#topics.forEach(({ followers, feed }) => {
      for (const { shard, gate } of Object.values(followers)) {
        const child =
          gate?.awaited && gate.sinceMs < lateMs ? followers[shard + gate.awaited.shardCount] : undefined;
        if (child?.source === null) feed.fail(lagged(child));
      }
      for (const follower of Object.values(followers)) if (follower.source === null) this.#connect(follower);
    });
  }
}
