/**
 * Reads the logged messages of all shards while this node has subscribers. It keeps one position per shard and one read in flight, so each
 * message is delivered once and in the order of its log, whichever replica responds.
 *
 * A child is read from the entry at which its parent has split. A parent that has merged is not read further until its child is read to the
 * end. If no replica has the messages behind a position, the subscribers are notified and all positions start anew.
 */

import { type NodeId, type ShardId, shardId } from "../../../foundation/base/ids.ts";
import type { Message } from "../../../foundation/base/message.ts";
import type { Clock } from "../../../foundation/ports/clock.ts";
import { halvingsIn, shardCountIn } from "../../../foundation/sharding/layout-version.ts";
import { childrenOf } from "../../../foundation/sharding/shard-tree.ts";
import type { LogRead, LogResponse } from "./protocol.ts";

/** A subscription waits this long for a shard without a leader. */
const START_MS = 1_000;
/** The timeout of a read that is not a long poll. It doubles with each timeout, because the link may be busy. */
const RESPONSE_MS = 1_000;
const RESPONSE_MS_MAX = 16_000;
/** A publisher waits this long until its messages are delivered. */
export const DELIVERY_MS = 500;

/** What the cluster map says about the shards. */
export interface KnownShards {
  readonly layoutVersion: number;
  /** Whether some shards may not have reached this layout yet. */
  readonly isChanging: boolean;
}

export interface FollowerDeps {
  readonly clock: Clock;
  /** Returns null until this node belongs to a cluster. */
  shards(): KnownShards | null;
  leaderOf(shard: ShardId): NodeId | null;
  replicas(shard: ShardId): readonly NodeId[];
  /** Returns false if `peer` cannot be asked now. The response may arrive before this returns. */
  send(peer: NodeId, read: LogRead): boolean;
  /** Makes `peer` respond at once to the pending long poll for `shard`. */
  hurry(peer: NodeId, shard: ShardId): void;
  deliver(message: Message): void;
  /** Called when messages of `shard` may have been lost. */
  missed(shard: ShardId): void;
}

interface PendingRead {
  readonly id: number;
  readonly cursor: Cursor;
  readonly peer: NodeId;
  /** The known leader when the read was sent. */
  readonly leader: NodeId | null;
  readonly messages: Message[];
  sentMs: number;
  isHeld: boolean;
}

class Cursor {
  readonly shard: ShardId;
  layoutVersion: number;
  isStarted = false;
  sequence = 0;
  index = 0;
  era = 0;
  read: PendingRead | null = null;
  /** The node that has answered the last read as the leader. */
  source: NodeId | null = null;
  /** The number of consecutive reads that have failed or made no progress. */
  failures = 0;
  /** The value of {@link failures} when the messages behind this position first seemed lost. */
  lostAt: number | null = null;
  timeoutMs = RESPONSE_MS;
  /** The child whose last messages must be delivered first. */
  awaitedChild: ShardId | null = null;

  constructor(shard: ShardId, layoutVersion: number) {
    this.shard = shard;
    this.layoutVersion = layoutVersion;
  }
}

interface Waiter {
  readonly index: number;
  /** The id of the last read that was sent before the waiter came. */
  readonly readId: number;
  readonly untilMs: number;
  readonly done: () => void;
}

export class LogFollower {
  readonly #deps: FollowerDeps;
  readonly #cursors = new Map<ShardId, Cursor>();
  readonly #reads = new Map<number, PendingRead>();
  readonly #waiters = new Map<ShardId, Waiter[]>();
  readonly #whenOpen: (() => void)[] = [];
  #lastId = 0;
  #startedMs = 0;
  /** The time since which subscribers are guaranteed all messages. It is null while the starting positions are being fetched. */
  #openedMs: number | null = null;

  constructor(deps: FollowerDeps) {
    this.#deps = deps;
  }

  /** Begins to follow all shards from their present positions, unless it does so already. */
  start(): void {
    if (this.#cursors.size === 0) this.#restart();
  }

  stop(): void {
    this.#cursors.clear();
    this.#reads.clear();
    for (const done of this.#whenOpen.splice(0)) done();
    for (const shard of [...this.#waiters.keys()]) this.#release(shard, () => true);
  }

  /** Calls `done` once every later message will be either delivered or reported as missed. */
  whenOpen(done: () => void): void {
    if (this.#cursors.size === 0 || this.#openedMs !== null) done();
    else this.#whenOpen.push(done);
  }

  /** Calls `done` once the messages of `shard` are delivered up to the committed `index`. It is never called after {@link DELIVERY_MS}. */
  whenDelivered(shard: ShardId, index: number, done: () => void): void {
    const cursor = this.#cursors.get(shard);
    if (this.#cursors.size === 0 || (cursor !== undefined && cursor.index >= index)) {
      done();
      return;
    }
    const waiters = this.#waiters.get(shard) ?? [];
    this.#waiters.set(shard, waiters);
    waiters.push({ index, readId: this.#lastId, untilMs: this.#deps.clock.nowMs() + DELIVERY_MS, done });
    const read = cursor?.read;
    if (read?.isHeld !== true) return;
    read.isHeld = false;
    read.sentMs = this.#deps.clock.nowMs();
    this.#deps.hurry(read.peer, shard);
  }

  /** Takes a message of the response to read `id`. It is delivered when the response is complete. */
  onMessage(id: number, message: Message): void {
    this.#reads.get(id)?.messages.push(message);
  }

  onResponse(response: LogResponse): void {
    const read = this.#reads.get(response.id);
    if (read === undefined) return;
    const { cursor } = read;
    const { outcome } = response;
    this.#cancel(cursor);
    cursor.timeoutMs = RESPONSE_MS;
    if (outcome === "leader") cursor.source = read.peer;
    if (outcome === "gap") cursor.lostAt ??= cursor.failures;
    if (outcome === "leader" && !cursor.isStarted) this.#begin(cursor, response);
    else if (outcome === "leader" || (outcome === "follower" && response.sequence > cursor.sequence))
      this.#advance(read, response);
    else this.#failed(cursor);
  }

  #readAll(): void {
    for (const cursor of [...this.#cursors.values()]) this.#read(cursor);
  }

  linkClosed(peer: NodeId): void {
    for (const read of [...this.#reads.values()]) if (read.peer === peer) this.#cancel(read.cursor);
  }

  leaderChanged(shard: ShardId): void {
    const cursor = this.#cursors.get(shard);
    if (cursor !== undefined) this.#check(cursor);
  }

  /** Repeats reads, and ends waits that have taken too long. */
  sweep(): void {
    const nowMs = this.#deps.clock.nowMs();
    for (const [shard, waiters] of this.#waiters)
      this.#keep(
        shard,
        waiters.filter(({ untilMs }) => untilMs > nowMs),
      );
    if (nowMs - this.#startedMs >= START_MS) this.#open();
    for (const cursor of [...this.#cursors.values()]) this.#check(cursor);
  }

  #restart(): void {
    const layoutVersion = this.#deps.shards()?.layoutVersion ?? 0;
    const former = new Map(this.#cursors);
    this.#cursors.clear();
    this.#reads.clear();
    this.#startedMs = this.#deps.clock.nowMs();
    this.#openedMs = null;
    for (let shard = 0; shard < shardCountIn(layoutVersion); shard++) {
      const cursor = new Cursor(shardId(shard), layoutVersion);
      cursor.sequence = former.get(cursor.shard)?.sequence ?? 0;
      cursor.era = former.get(cursor.shard)?.era ?? 0;
      this.#cursors.set(cursor.shard, cursor);
    }
    this.#readAll();
  }

  #open(): void {
    if (this.#openedMs !== null) return;
    this.#openedMs = this.#deps.clock.nowMs();
    this.#readAll();
    for (const done of this.#whenOpen.splice(0)) done();
  }

  /** Takes the first position of a shard. All shards start in the same layout, so that each split and merge is seen from both sides. */
  #begin(cursor: Cursor, { sequence, index, era, layoutVersion, quietMs }: LogResponse): void {
    const hasLayout =
      layoutVersion === 0
        ? this.#deps.shards()?.isChanging === false
        : layoutVersion === cursor.layoutVersion;
    // A deposed leader may be behind the messages that were delivered before a restart.
    if (!hasLayout || (era === cursor.era && sequence < cursor.sequence)) {
      this.#failed(cursor);
      return;
    }
    Object.assign(cursor, { isStarted: true, sequence, index, era, failures: 0 });
    if (this.#openedMs !== null && quietMs <= this.#deps.clock.nowMs() - this.#openedMs)
      this.#deps.missed(cursor.shard);
    if ([...this.#cursors.values()].every(({ isStarted }) => isStarted)) this.#open();
    this.#read(cursor);
  }

  #advance({ id, cursor, messages }: PendingRead, response: LogResponse): void {
    const { shard } = cursor;
    cursor.sequence = response.sequence;
    cursor.index = response.index;
    cursor.era = response.era;
    cursor.failures = 0;
    cursor.lostAt = null;
    for (const message of messages) this.#deps.deliver(message);
    const changesLayout = response.layoutVersion > cursor.layoutVersion;
    if (changesLayout) this.#followLayout(cursor, response.layoutVersion);
    const isAtEnd = response.outcome === "leader" && messages.length === 0 && !changesLayout;
    const isRetired = !this.#cursors.has(shard);
    this.#release(
      shard,
      ({ index, readId }) => index <= cursor.index || isRetired || (isAtEnd && readId < id),
    );
    if (changesLayout) this.#readAll();
    else this.#read(cursor);
  }

  #followLayout(cursor: Cursor, layoutVersion: number): void {
    const { shard, sequence, index } = cursor;
    const [formerCount, count] = [shardCountIn(cursor.layoutVersion), shardCountIn(layoutVersion)];
    cursor.layoutVersion = layoutVersion;
    if (shard >= count) this.#cursors.delete(shard);
    else if (count < formerCount) cursor.awaitedChild = shardId(shard + count);
    for (const child of childrenOf(shard, formerCount, count))
      this.#cursors.set(
        child,
        Object.assign(new Cursor(child, layoutVersion), { isStarted: true, sequence, index }),
      );
  }

  /** Records a failed read. The next sweep asks another replica. Messages count as lost when each replica has been asked for them. */
  #failed(cursor: Cursor): void {
    const { shard } = cursor;
    const known = this.#deps.shards();
    this.#cancel(cursor);
    cursor.failures++;
    if (known === null) return;
    const isMerged = halvingsIn(known.layoutVersion) > halvingsIn(cursor.layoutVersion) && !known.isChanging;
    if (isMerged && shard >= shardCountIn(known.layoutVersion)) cursor.lostAt ??= cursor.failures;
    const isLost = cursor.isStarted
      ? cursor.lostAt !== null && cursor.failures - cursor.lostAt > 2 * this.#deps.replicas(shard).length
      : known.layoutVersion !== cursor.layoutVersion;
    if (!isLost) return;
    if (this.#openedMs !== null) this.#deps.missed(shard);
    this.#restart();
  }

  /** Replaces a read that has timed out, or that waits at a former leader. */
  #check(cursor: Cursor): void {
    if (this.#cursors.get(cursor.shard) !== cursor) return;
    const { read } = cursor;
    if (read !== null) {
      const leader = this.#deps.leaderOf(cursor.shard);
      const isOld = this.#deps.clock.nowMs() - read.sentMs >= cursor.timeoutMs;
      if (isOld && !read.isHeld) {
        cursor.timeoutMs = Math.min(RESPONSE_MS_MAX, 2 * cursor.timeoutMs);
        this.#failed(cursor);
      } else if (leader !== read.peer && (isOld || (leader !== null && leader !== read.leader)))
        this.#cancel(cursor);
    }
    this.#read(cursor);
  }

  #read(cursor: Cursor): void {
    const { shard, source, failures } = cursor;
    if (cursor.read !== null || this.#cursors.get(shard) !== cursor) return;
    if (cursor.isStarted && this.#openedMs === null) return;
    if (cursor.awaitedChild !== null && this.#cursors.has(cursor.awaitedChild)) return;
    cursor.awaitedChild = null;
    const leader = this.#deps.leaderOf(shard);
    const peer = source ?? (failures % 2 === 0 ? leader : null) ?? this.#replicaAt(shard, failures >> 1);
    if (peer === undefined) return;
    const id = ++this.#lastId;
    const isHeld = source !== null && !this.#waiters.has(shard);
    const mode = cursor.isStarted ? (isHeld ? "wait" : "poll") : "start";
    cursor.read = { id, cursor, peer, leader, messages: [], sentMs: this.#deps.clock.nowMs(), isHeld };
    this.#reads.set(id, cursor.read);
    if (!this.#deps.send(peer, { id, shard, mode, after: cursor.sequence, era: cursor.era }))
      this.#failed(cursor);
  }

  #replicaAt(shard: ShardId, turn: number): NodeId | undefined {
    const replicas = this.#deps.replicas(shard);
    return replicas[turn % replicas.length];
  }

  #cancel(cursor: Cursor): void {
    if (cursor.read !== null) this.#reads.delete(cursor.read.id);
    cursor.read = null;
    cursor.source = null;
  }

  #release(shard: ShardId, isDone: (waiter: Waiter) => boolean): void {
    const waiters = this.#waiters.get(shard);
    if (waiters === undefined) return;
    this.#keep(
      shard,
      waiters.filter((waiter) => !isDone(waiter)),
    );
    for (const { done } of waiters.filter(isDone)) done();
  }

  #keep(shard: ShardId, waiters: Waiter[]): void {
    if (waiters.length === 0) this.#waiters.delete(shard);
    else this.#waiters.set(shard, waiters);
  }
}
